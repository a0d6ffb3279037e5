import { createConnection } from 'node:net';
import { homedir } from 'node:os';
import { join } from 'node:path';
import ssh2, { type ParsedKey, type SignCallback, type SigningRequestOptions } from 'ssh2';
import { isSlipwayError, messageOf, type SlipwayError } from '../base/errors.ts';
import type { Asker } from './asker.ts';
import { remoteError } from './errors.ts';
import { keyType } from './known-hosts.ts';
import { keyFileIdentity, parseKey, type Identity } from './key-file.ts';
import { offersDefaultKeys, type Target } from './target.ts';

export interface Identities {
  /** One for each key, in order; a passphrase is asked for only when the server has accepted the key. */
  agents: readonly InstanceType<typeof ssh2.BaseAgent>[];
  /** Names of the keys that are offered, for the message when none is accepted. */
  offered: readonly string[];
  /** OpenSSH certificates that were found and skipped, because ssh2 cannot use them. */
  certificates: readonly string[];
  /** Key files and an agent that cannot be used, each with the reason. */
  problems: readonly string[];
  /** Why signing failed, if it did. This is more informative than the server's refusal. */
  failure(): SlipwayError | undefined;
}

const usualFiles = ['id_ed25519', 'id_ecdsa', 'id_rsa'];

/** What a login needs from its run. */
export interface LoginOptions {
  asker: Asker;
  warn: (message: string) => void;
  signal: AbortSignal | undefined;
}

export async function identities(target: Target, options: LoginOptions): Promise<Identities> {
  const { asker } = options;
  const certificates: string[] = [...(target.certificates ?? [])];
  const ofAgent: string[] = [];
  const warn = (message: string): void => {
    ofAgent.push(message);
    options.warn(message);
  };
  const agentKeys = await keysOfAgent(target, { ...options, warn });
  const problems: SlipwayError[] = [];
  const keysOfFiles = async (paths: readonly string[], explicit: boolean): Promise<Identity[]> => {
    const files: Identity[] = [];
    for (const path of paths) {
      const identity = await keyFileIdentity(path, { target, asker, explicit, certificates }).catch((error: unknown) => {
        // ssh_config often names files that this machine lacks. That is an error only when there is no other key to offer.
        if (!isSlipwayError(error) || error.code !== 'KEY_UNUSABLE') throw error;
        problems.push(error);
        return undefined;
      });
      if (identity !== undefined) files.push(agentKeys.find((key) => key.publicKey.equals(identity.publicKey)) ?? identity);
    }
    return files;
  };
  const usual = offersDefaultKeys(target) ? usualFiles.map((name) => join(homedir(), '.ssh', name)) : [];
  const all = [
    ...(await keysOfFiles(target.identityFiles, true)),
    ...(target.agent ? agentKeys : []),
    ...(await keysOfFiles(usual, false)),
  ];
  const offered = all.filter((one, index) => all.findIndex((other) => other.publicKey.equals(one.publicKey)) === index);
  if (offered.length === 0 && problems[0] !== undefined) throw problems[0];

  let failure: SlipwayError | undefined;
  const agentOf = (identity: Identity): Identities['agents'][number] =>
    new (class extends ssh2.BaseAgent {
      getIdentities(callback: (error?: Error | null, keys?: (Buffer | ParsedKey)[]) => void): void {
        callback(null, [identity.publicKey]);
      }

      override sign(...[, data, how, callback]: SignArguments): void {
        const done = typeof how === 'function' ? how : callback!;
        identity.sign(data, typeof how === 'function' ? {} : how).then(
          (signature) => done(null, signature),
          (error: unknown) => {
            failure ??= signFailure(target, identity.name, error);
            done(failure);
          },
        );
      }
    })();
  return {
    agents: offered.map(agentOf),
    offered: offered.map(({ name }) => name),
    certificates,
    problems: [...ofAgent, ...problems.map(messageOf)],
    failure: () => failure,
  };
}

type SignArguments = [
  key: ParsedKey | Buffer | string,
  data: Buffer,
  options: SigningRequestOptions | SignCallback,
  callback?: SignCallback,
];

function signFailure(target: Target, name: string, error: unknown): SlipwayError {
  if (typeof error === 'object' && error !== null && 'category' in error) return error as SlipwayError;
  return remoteError(target.name, 'AUTH_REFUSED', {
    message: `cannot sign with ${name} for ${target.user}@${target.name}: ${messageOf(error)}`,
    cause: error,
  });
}

/** Lists the agent's keys. ssh2 silently omits those that it cannot parse: certificates and FIDO keys. */
async function keysOfAgent(target: Target, { asker, ...run }: LoginOptions): Promise<Identity[]> {
  const socket = target.agentSocket ?? process.env['SSH_AUTH_SOCK'];
  if (socket === undefined || socket === '' || socket === 'none') return [];
  const agent = ssh2.createAgent(socket);
  // Some agents first ask the user to unlock them.
  const keys = await asker.waitFor(() => listed(socket, { ...run, patienceMs: target.connectTimeoutMs }));
  return keys.flatMap((key) => {
    const blob = Buffer.isBuffer(key) ? key : key.getPublicSSH();
    const type = keyType(blob);
    const comment = 'comment' in key && key.comment ? ` (${key.comment})` : '';
    if (parseKey(blob) instanceof Error) return [];
    return [
      {
        name: `agent key ${type}${comment}`,
        publicKey: blob,
        sign: (data: Buffer, options: SigningRequestOptions) => asker.waitFor(() => signWithAgent(agent, blob, { data, options })),
      },
    ];
  });
}

/** An unresponsive agent, such as one forwarded from a sleeping machine, is not an error: the key files may be enough. */
function listed(
  socket: string,
  { patienceMs, warn, signal }: Omit<LoginOptions, 'asker'> & { patienceMs: number },
): Promise<(ParsedKey | Buffer)[]> {
  const agent = ssh2.createAgent(socket);
  // ssh2 has no timeout of its own here.
  agent.getStream = (use) => {
    const stream = createConnection({ path: socket, timeout: patienceMs, ...(signal && { signal }) });
    stream.once('timeout', () => {
      warn(`the SSH agent at ${socket} did not answer within ${patienceMs / 1000} s, and was skipped`);
      stream.destroy();
    });
    use(null, stream);
  };
  return new Promise((resolve) => {
    agent.getIdentities((error, list) => resolve(error || list === undefined ? [] : (list as (ParsedKey | Buffer)[])));
  });
}

function signWithAgent(
  agent: ReturnType<typeof ssh2.createAgent>,
  key: Buffer,
  { data, options }: { data: Buffer; options: SigningRequestOptions },
): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    agent.sign(key, data, options, (error, signature) =>
      error || signature === undefined ? reject(error ?? new Error('the agent did not sign')) : resolve(signature),
    );
  });
}
