import { hide } from '../../base/secrets.ts';
import type { Prompts, SecretQuestion } from '../../remote/target.ts';
import type { GlobalOptions } from '../commands/options.ts';
import type { Io } from '../io.ts';
import { ask, askSecret } from './ask.ts';

/** The environment variables that supply secrets to unattended runs, such as CI jobs. */
const variables = {
  password: 'SLIPWAY_SSH_PASSWORD',
  'jump-password': 'SLIPWAY_JUMP_PASSWORD',
  // Other login prompts ask for one-time codes, or are not known in advance.
  answer: undefined,
  passphrase: 'SLIPWAY_KEY_PASSPHRASE',
  'sudo-password': 'SLIPWAY_SUDO_PASSWORD',
} as const;

/** The secret of this kind from the environment, if it is set. */
export function secretFromEnvironment({ secrets }: Io, kind: SecretQuestion['kind']): string | undefined {
  const variable = variables[kind];
  return (variable && secrets[variable]) || undefined;
}

/**
 * Handles the prompts of SSH connections. It calls `settle` to pause the progress display before it prompts, and gives no answer if it
 * cannot prompt. Host keys can only be confirmed interactively.
 */
export function prompts(
  io: Io,
  { options, settle = async () => {} }: { options: Pick<GlobalOptions, 'input' | 'yes'>; settle?: () => Promise<void> },
): Prompts {
  const askable = io.interactive && options.input;
  return {
    async secret({ kind, subject, host }) {
      const given = io.confided?.({ kind, subject, host }) ?? secretFromEnvironment(io, kind);
      if (given) {
        hide(given);
        return given;
      }
      if (!askable) return undefined;
      await settle();
      return askSecret(io, `${kind.replace('-', ' ')} for ${subject} (${host})`);
    },
    async sameForAll({ kind, user }) {
      if (!askable || io.confided !== undefined || io.secrets[variables[kind]]) return false;
      await settle();
      return ask(io, `The same ${kind.replace('-', ' ')} for all hosts of ${user}?`);
    },
    async hostKey({ host, address, type, fingerprint }) {
      if (!askable || options.yes) return false;
      await settle();
      io.stderr.write(`${host} (${address}) is not known yet. Its ${type} key is ${fingerprint}\n`);
      return ask(io, 'Is that its key?');
    },
  };
}
