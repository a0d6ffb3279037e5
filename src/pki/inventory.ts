import * as z from 'zod';
import { SlipwayError, messageOf } from '../base/errors.ts';
import { formats, refuseNewer, versionIn } from '../formats/versions.ts';
import { authorities, type Inventory } from './types.ts';

const sha256Hex = z.string().regex(/^[0-9a-f]{64}$/);
const generation = z.int().min(1);
const time = z.number();

const other = { since: time, settled: time.optional(), dropped: z.boolean().optional() };
const authority = z.object({
  generation,
  certificateSha256: sha256Hex,
  keySha256: sha256Hex.optional(),
  bridgeSha256: sha256Hex.optional(),
  recovered: z.literal(true).optional(),
  ca: z.object({ name: z.string(), sha256: sha256Hex }).optional(),
  notAfter: time,
});
const secret = z.object({ generation, sha256: sha256Hex, oldestSince: time.optional() });

const document = z.object({
  version: z.literal(formats.state.version),
  cluster: z.string(),
  authorities: z.partialRecord(
    z.enum(authorities),
    authority.extend({
      other: authority.extend(other).optional(),
      trust: z.object({ generation, sha256: sha256Hex, before: sha256Hex }).optional(),
    }),
  ),
  certificates: z.record(
    z.string(),
    z.object({
      spec: sha256Hex,
      issuedFor: z.record(z.string(), z.string()).optional(),
      generation,
      certificateSha256: sha256Hex,
      keySha256: sha256Hex,
      notAfter: time,
      endedSha256: sha256Hex.optional(),
    }),
  ),
  secrets: z.record(z.string(), secret.extend({ other: secret.extend(other).optional() })),
  requests: z
    .record(
      z.string(),
      z.object({
        generation,
        authority: z.enum(authorities),
        spec: sha256Hex,
        requestSha256: sha256Hex,
        keySha256: sha256Hex,
        certificateSha256: sha256Hex.optional(),
        notAfter: time.optional(),
      }),
    )
    .optional(),
});

/** Sorts the keys, so that equal inventories produce identical files. */
export function formatInventory(cluster: string, inventory: Inventory): string {
  return `${JSON.stringify({ version: formats.state.version, cluster, ...inventory }, (_, value: unknown) => sorted(value), 2)}\n`;
}

/** Throws STATE_DAMAGED, STATE_TOO_NEW, and STATE_OF_ANOTHER_CLUSTER. */
export function parseInventory(text: string, options: { cluster: string; file: string }): Inventory {
  const where = { file: options.file };
  const value = (() => {
    try {
      return JSON.parse(text) as unknown;
    } catch (cause) {
      throw damaged(messageOf(cause), options.file, cause);
    }
  })();
  refuseNewer(formats.state, versionIn(value), where);
  const result = document.safeParse(value);
  if (!result.success) throw damaged(z.prettifyError(result.error), options.file, result.error);
  if (result.data.cluster !== options.cluster) {
    throw new SlipwayError(`The state directory belongs to the cluster ${result.data.cluster}, not ${options.cluster}`, {
      code: 'STATE_OF_ANOTHER_CLUSTER',
      category: 'refused',
      where,
      hint: 'A cluster cannot be renamed: put the old name back into the cluster file, or move the directory away to start a new cluster.',
    });
  }
  const { authorities: issuers, certificates, secrets, requests } = result.data;
  return { authorities: issuers, certificates, secrets, ...(requests && { requests }) } as Inventory;
}

export function damaged(what: string, file: string, cause?: unknown): SlipwayError {
  return new SlipwayError(`The state directory is damaged: ${what}`, {
    code: 'STATE_DAMAGED',
    category: 'refused',
    where: { file },
    cause,
    hint: 'Restore the whole directory from a copy. If there is none, move the directory away and run slipway state recover.',
  });
}

function sorted(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}
