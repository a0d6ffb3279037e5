import { bug, isSlipwayError, messageOf, SlipwayError } from '../../base/errors.ts';
import type { Cluster, Host } from '../../config/cluster.ts';
import type { Facts } from '../../facts/facts.ts';
import { isClockLine, parseFacts } from '../../facts/parse.ts';
import { factsScript } from '../../facts/script.ts';
import { connectThrough } from '../../remote/connect.ts';
import { createHops, type Hops } from '../../remote/hops.ts';
import type { Runner } from '../../remote/runner.ts';
import type { HostKeyQuestion, Prompts, SecretQuestion } from '../../remote/target.ts';
import { targetsOf } from '../../verbs/open/targets.ts';

/** The result of checking one host. */
export type ProbeResult =
  /** `user` is the login that succeeded. */
  | { kind: 'facts'; facts: Facts; user?: string }
  /** The host key is not in known_hosts. Nothing was sent to the host. */
  | { kind: 'unknown-key'; question: HostKeyQuestion }
  /** `wanted` is the prompt for which the right password, passphrase or answer might fix the error. */
  | { kind: 'error'; error: SlipwayError; wanted?: SecretQuestion | undefined };

export interface ProbeRequest {
  /** The cluster as far as it is known. */
  cluster: Cluster;
  /** Names of the hosts to check. */
  hosts: readonly string[];
  /** Host keys that the user has confirmed, as returned by keyId. */
  accepted: ReadonlySet<string>;
  /** The secret already given for this question. The probe never prompts, because other questions are on the screen. */
  secret(question: SecretQuestion): string | undefined;
  signal: AbortSignal;
}

/** Checks hosts and reports each result as it arrives. Resolves when all are done, and rejects only if interrupted (ABORTED). */
export type Probe = (request: ProbeRequest, onResult: (host: string, result: ProbeResult) => void) => Promise<void>;

/** Identifies a host key at one address. Confirming it does not confirm the same key at another address. */
export function keyId({ address, type, fingerprint }: HostKeyQuestion): string {
  return `${address} ${type} ${fingerprint}`;
}

const AT_ONCE = 32;
/** A route to any peer shows which network the nodes share. Querying all peers would be O(hosts) on every host. */
const PEERS = 3;

/** Logs in to the hosts, reads their facts, and disconnects. */
export const sshProbe: Probe = async (request, onResult) => {
  const waiting = request.cluster.hosts.filter(({ name }) => request.hosts.includes(name));
  const shared = { ...helpDesk(request), hops: createHops() };
  const work = async (): Promise<void> => {
    for (let host = waiting.shift(); host !== undefined; host = waiting.shift()) onResult(host.name, await look(host, request, shared));
  };
  await Promise.all(Array.from({ length: Math.min(AT_ONCE, waiting.length) }, work)).finally(() => shared.hops.close());
};

/** Answers the prompts of all connections in one probe. They share it, so that a passphrase is requested only once. */
interface HelpDesk {
  prompts: Prompts;
  /** Unconfirmed host keys, by cluster host or jump host. */
  unknownKeys: Map<string, HostKeyQuestion>;
  /** Every secret that was requested, whether or not it was available. */
  asked: SecretQuestion[];
}

function helpDesk({ accepted, secret }: ProbeRequest): HelpDesk {
  const unknownKeys = new Map<string, HostKeyQuestion>();
  const asked: SecretQuestion[] = [];
  return {
    unknownKeys,
    asked,
    prompts: {
      secret: async (question) => {
        asked.push(question);
        return secret(question);
      },
      hostKey: async (question) => {
        const isGood = accepted.has(keyId(question));
        if (!isGood) unknownKeys.set(question.host, question);
        return isGood;
      },
    },
  };
}

const NEEDS_SECRET = ['AUTH_REFUSED', 'KEY_PASSPHRASE_NEEDED', 'KEY_PASSPHRASE_WRONG', 'SUDO_PASSWORD_NEEDED', 'SUDO_PASSWORD_WRONG'];

/** The prompt whose answer could fix the error. Also matches by key file, because only the first host asks for its passphrase. */
function wantedFor({ code, where }: SlipwayError, host: string, asked: readonly SecretQuestion[]): SecretQuestion | undefined {
  if (!NEEDS_SECRET.includes(code)) return undefined;
  return asked.findLast((question) => question.host === (where.host ?? host) || question.subject === where.file);
}

async function look(
  host: Host,
  request: ProbeRequest,
  { prompts, unknownKeys, asked, hops }: HelpDesk & { hops: Hops },
): Promise<ProbeResult> {
  try {
    const [target] = await targetsOf({ ...request.cluster, hosts: [host] });
    if (target === undefined) throw bug(`no way to reach ${host.name}`);
    const { runner } = await connectThrough(target, hops, { prompts, signal: request.signal });
    try {
      return { kind: 'facts', facts: await readFacts(host.name, runner, request), user: target.user };
    } finally {
      await runner.close();
    }
  } catch (error) {
    if (!isSlipwayError(error) || error.code === 'ABORTED') throw error;
    const question = error.code === 'HOST_KEY_UNKNOWN' ? unknownKeys.get(error.where.host ?? host.name) : undefined;
    if (question !== undefined) return { kind: 'unknown-key', question };
    return { kind: 'error', error, wanted: wantedFor(error, host.name, asked) };
  }
}

async function readFacts(name: string, runner: Runner, { cluster, signal }: ProbeRequest): Promise<Facts> {
  const peers = cluster.hosts
    .filter((other) => other.name !== name)
    .map((other) => other.privateAddress ?? other.address)
    .slice(0, PEERS);
  let clock = Date.now();
  const result = await runner.run(factsScript({ peers }), {
    signal,
    onLine: (line) => {
      if (isClockLine(line)) clock = Date.now();
    },
  });
  try {
    return parseFacts(result.stdout, clock, name);
  } catch (error) {
    if (isSlipwayError(error) && error.category === 'refused') throw error;
    throw new SlipwayError(`the facts of ${name} cannot be read: ${messageOf(error)}`, {
      code: 'FACTS_INCOMPLETE',
      category: 'failed',
      where: { host: name },
      evidence: result.stderr.slice(-2000),
      cause: error,
    });
  }
}
