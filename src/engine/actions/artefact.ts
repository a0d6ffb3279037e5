import { sh, type Shell } from '../../base/quote.ts';
import type { ArtefactAction } from '../step.ts';
import type { Kind } from './action.ts';

/** Bytes that arrived as a compressed tar. Its size and digest come from the archive that is sent: see receive. */
export const artefact: Kind<ArtefactAction> = {
  reason({ name, version, digest }, state) {
    const found = state.artefacts[`${name}/${version}`];
    if (digest === undefined) return 'digest known after fetch';
    if (found === undefined) return 'missing or changed';
    return found === digest ? undefined : 'not the locked content';
  },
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
}

/** Receives one archive from standard input. `report`: how the outcome is told, as index, id and digest of the step. */
export function receive({ name, version, size, sha256, digest, compression }: Delivery, report: readonly (string | number)[]): Shell {
  return sh`s_receive ${report} ${name} ${version} ${size} ${sha256} ${digest} ${compression}\n`;
}
