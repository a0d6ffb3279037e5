import { sh, type Shell } from '../../base/quote.ts';
import { deliveredAt } from '../state.ts';
import type { ArtefactAction } from '../step.ts';
import type { Kind } from './action.ts';

/** Bytes that arrived as a compressed tar, or as one compressed file. Its size and digest come from the archive that is sent: see receive. */
export const artefact: Kind<ArtefactAction> = {
  reason({ name, version, digest }, state) {
    const found = state.artefacts[`${name}/${version}`];
    if (digest === undefined) return 'digest known after fetch';
    if (found === undefined) return 'missing or changed';
    return found === digest ? undefined : 'content differs from cluster.lock';
  },
  claims: (action) => [deliveredAt(action)],
  shell: () => {
    throw new Error('artefacts are received by a script of their own');
  },
};

export interface Delivery {
  name: string;
  version: string;
  /** Content digest of the unpacked files. */
  digest: string;
  /** Of the archive. */
  size: number;
  sha256: string;
  compression: 'zstd' | 'gzip';
  /** The one file that the archive is, where it is no tar: its octal mode, and the digest of its own bytes. */
  bare?: { name: string; mode: string; sha256: string } | undefined;
}

/** Receives one archive from standard input. `report`: how the outcome is told, as index, id and digest of the step. */
export function receive({ name, version, size, sha256, digest, compression, bare }: Delivery, report: readonly (string | number)[]): Shell {
  const file = bare === undefined ? [] : [bare.name, bare.mode, bare.sha256];
  return sh`s_receive ${report} ${name} ${version} ${size} ${sha256} ${digest} ${[compression, ...file]}\n`;
}
