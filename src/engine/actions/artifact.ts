import { sh, type Shell } from '../../base/quote.ts';
import { deliveredAt } from '../state.ts';
import type { ArtifactAction } from '../step.ts';
import type { Kind } from './action.ts';

/** An artifact, delivered as a compressed tar or a single compressed file. Size and digest come from the archive: see `receive`. */
export const artifact: Kind<ArtifactAction> = {
  reason({ name, version, digest }, state) {
    const found = state.artifacts[`${name}/${version}`];
    if (digest === undefined) return 'digest known after fetch';
    if (found === undefined) return 'missing or changed';
    return found === digest ? undefined : 'content differs from cluster.lock';
  },
  claims: (action) => [deliveredAt(action)],
  shell: () => {
    throw new Error('artifacts are received by a script of their own');
  },
};

export interface Delivery {
  name: string;
  version: string;
  /** Content digest of the unpacked files. */
  digest: string;
  /** Size of the archive. */
  size: number;
  sha256: string;
  compression: 'zstd' | 'gzip';
  /** Set when the archive is a single file instead of a tar: its name, octal mode and uncompressed digest. */
  bare?: { name: string; mode: string; sha256: string } | undefined;
}

/** Receives one archive from standard input. `report` is the step's index, id and digest, used to report the outcome. */
export function receive({ name, version, size, sha256, digest, compression, bare }: Delivery, report: readonly (string | number)[]): Shell {
  const file = bare === undefined ? [] : [bare.name, bare.mode, bare.sha256];
  return sh`s_receive ${report} ${name} ${version} ${size} ${sha256} ${digest} ${[compression, ...file]}\n`;
}
