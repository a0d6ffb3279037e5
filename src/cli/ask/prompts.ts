import { hide } from '../../base/secrets.ts';
import type { Prompts, SecretQuestion } from '../../remote/target.ts';
import type { GlobalOptions } from '../commands/options.ts';
import type { Io } from '../io.ts';
import { ask, askSecret } from './ask.ts';

/** For runs without a person: what a CI system keeps as its secrets. */
const variables = {
  password: 'SLIPWAY_SSH_PASSWORD',
  'jump-password': 'SLIPWAY_JUMP_PASSWORD',
  // What a login asks besides is good once, or is not known beforehand.
  answer: undefined,
  passphrase: 'SLIPWAY_KEY_PASSPHRASE',
  'sudo-password': 'SLIPWAY_SUDO_PASSWORD',
} as const;

/** What the environment says to a question of this kind. */
export function secretFromEnvironment({ secrets }: Io, kind: SecretQuestion['kind']): string | undefined {
  const variable = variables[kind];
  return (variable && secrets[variable]) || undefined;
}

/** Answers the questions of connections from a terminal, which is `settle`d first, or not at all. Host keys are only ever confirmed by a person. */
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
