import { sh } from '../../base/quote.ts';
import { scriptOf } from '../../base/scripts.ts';
import { RUN } from '../state.ts';
import type { PackageAction } from '../step.ts';
import type { Kind } from './action.ts';

/** The prefix of output lines that say what the package manager is waiting for. */
export const WAITS = 'waits for ';

export const packages: Kind<PackageAction> = {
  reason({ provides }, state) {
    const absent = provides.filter((command) => !state.commands.includes(command));
    return absent.length === 0 ? undefined : `${absent.join(', ')} not installed`;
  },
  functions: () => scriptOf('engine/package', { RUN, WAITS }),
  shell: ({ names, install }) => `s_packages() {\n${install}\n}\n${sh`s_install ${names}`}\n`,
};
