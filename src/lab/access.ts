import { SlipwayError } from '../base/errors.ts';
import { parseNetwork } from '../config/addresses.ts';
import type { LabRecord } from './record.ts';

/** The lab with the requested outbound access; omitted settings are unchanged. Throws OPTION_INVALID (usage) for an offline lab. */
export function withAccess(lab: LabRecord, { allow, mirrorOnly }: Pick<LabRecord, 'allow' | 'mirrorOnly'>): LabRecord {
  const access = { ...(allow !== undefined && { allow }), ...(mirrorOnly !== undefined && { mirrorOnly }) };
  if (!lab.offline || Object.keys(access).length === 0) return { ...lab, ...access };
  throw new SlipwayError(`lab "${lab.name}" is offline, so --allow and --mirror-only cannot apply to it`, {
    code: 'OPTION_INVALID',
    category: 'usage',
    hint: 'Drop these options, or make a lab without --offline.',
  });
}

/** Throws OPTION_INVALID (usage). */
export function checkNetwork(network: string): void {
  if (parseNetwork(network) !== undefined) return;
  throw new SlipwayError(`--allow ${network} is not an IPv4 network in CIDR notation`, {
    code: 'OPTION_INVALID',
    category: 'usage',
    hint: 'Write a network such as 192.168.1.0/24, or one address as 192.168.1.10/32.',
  });
}
