import * as z from 'zod';
import { SlipwayError } from '../base/errors.ts';
import { parseJson } from '../base/json.ts';
import { quote, sh, type Shell } from '../base/quote.ts';
import { ETCDCTL, etcdctlAt } from '../components/etcd.ts';
import type { Runner, RunResult } from '../remote/runner.ts';
import { readAnswer } from './answer.ts';

/** A member as etcd itself lists it. */
export interface Member {
  /** Hexadecimal, as etcdctl takes it. */
  id: string;
  /** Empty until it has started for the first time. */
  name: string;
  peerUrl: string;
  started: boolean;
  learner: boolean;
}

/** etcd through etcdctl on one host. Methods throw ETCD_REQUEST_FAILED, ANSWER_INVALID, or what the Runner throws. */
export interface Etcd {
  members(): Promise<Member[]>;
  /** The client URL of the leader. Undefined if no reachable member is the leader. */
  leaderUrl(): Promise<string | undefined>;
  addLearner(name: string, peerUrl: string): Promise<void>;
  promote(id: string): Promise<void>;
  setPeerUrl(id: string, peerUrl: string): Promise<void>;
  /** A missing member counts as removed. */
  remove(id: string): Promise<void>;
  /** Fails unless this client is connected to the leader. */
  moveLeader(id: string): Promise<void>;
  /** The keys in a directory such as `/registry/secrets/` whose values begin with this text. */
  keysWithValuePrefix(directory: string, valuePrefix: string): Promise<string[]>;
  /** A client for one member, with the certificate of this host's API server. */
  at(clientUrl: string): Etcd;
}

/** Member ids have 64 bits, which JSON.parse would round. */
const withHexIds = (json: string): string =>
  json.replaceAll(/"(ID|member_id|leader)":(\d{1,20})\b/g, (_, field: string, id: string) => `"${field}":"${BigInt(id).toString(16)}"`);

const memberId = z.string().regex(/^[\da-f]{1,16}$/);

const memberSchema = z
  .object({ ID: memberId, name: z.string().default(''), peerURLs: z.array(z.string()).min(1), isLearner: z.boolean().default(false) })
  .transform(({ ID, name, peerURLs, isLearner }): Member => ({
    id: ID,
    name,
    peerUrl: peerURLs[0]!,
    started: name !== '',
    learner: isLearner,
  }));

const memberListSchema = z.object({ members: z.array(memberSchema) }).transform(({ members }) => members);

const statusSchema = z.array(
  z.object({ Endpoint: z.url(), Status: z.object({ header: z.object({ member_id: memberId }), leader: memberId.optional() }) }),
);

const base64 = z.base64().transform((text) => Buffer.from(text, 'base64').toString());
const rangeSchema = z.object({
  kvs: z.array(z.object({ key: base64, value: base64.default('') })).default([]),
  more: z.boolean().default(false),
});

/** Parses the output of `etcdctl member list -w json`. Undefined if it is something else. */
export const parseMembers = (json: string): Member[] | undefined => parseJson(withHexIds(json), memberListSchema);

const REQUEST_SECONDS = 10;
const RANGE_SECONDS = 300;
/** etcd holds a whole response in memory, and sends none above 2 GiB. */
const RANGE_SIZE = 100;

/** `etcdctl`: the command with its endpoints and certificate; by default those of the host's API server. */
export function etcdOn(runner: Runner, etcdctl: Shell = ETCDCTL): Etcd {
  const { host } = runner;

  const command = (words: readonly string[], seconds = REQUEST_SECONDS): Shell =>
    `${etcdctl} ${sh`--command-timeout=${seconds}s ${words}`}`;

  const failure = (request: string, { stderr }: RunResult): SlipwayError =>
    new SlipwayError(`etcd could not ${request}`, {
      code: 'ETCD_REQUEST_FAILED',
      category: 'failed',
      where: { host },
      evidence: stderr.trim().slice(-4000),
      hint: 'check the etcd members with slipway status, then run the command again',
    });

  async function send(request: string, words: readonly string[]): Promise<string> {
    const result = await runner.run(command(words));
    if (result.code !== 0) throw failure(request, result);
    return result.stdout;
  }

  const members = async (): Promise<Member[]> =>
    readAnswer(host, withHexIds(await send('list its members', ['member', 'list', '--write-out=json'])), memberListSchema);

  /** Only the first bytes of each value leave the host. */
  async function range(from: string, to: string, bytes: number): Promise<z.infer<typeof rangeSchema>> {
    const get = command(['get', '--write-out=json', `--limit=${RANGE_SIZE}`, from, to], RANGE_SECONDS);
    const truncate = `s/("value":"[^"]{${4 * Math.ceil(bytes / 3)}})[^"]*/\\1/g`;
    const result = await runner.run(`${get} | sed -E ${quote(truncate)}`, { timeoutMs: 2000 * RANGE_SECONDS });
    if (result.stdout === '') throw failure('list its keys', result);
    return readAnswer(host, result.stdout, rangeSchema);
  }

  return {
    members,
    at: (clientUrl) => etcdOn(runner, etcdctlAt(quote(clientUrl))),

    async leaderUrl() {
      // If one member is unreachable, etcdctl fails after it has printed the others.
      const result = await runner.run(command(['--dial-timeout=2s', 'endpoint', 'status', '--cluster', '--write-out=json'], 4));
      if (result.stdout === '') throw failure('report its leader', result);
      const statuses = readAnswer(host, withHexIds(result.stdout), statusSchema.nullable());
      return statuses?.find(({ Status }) => Status.leader === Status.header.member_id)?.Endpoint;
    },

    async addLearner(name, peerUrl) {
      await send(`add ${name} as a learner`, ['member', 'add', name, '--learner', `--peer-urls=${peerUrl}`]);
    },

    async promote(id) {
      await send(`promote the member ${id}`, ['member', 'promote', id]);
    },

    async setPeerUrl(id, peerUrl) {
      await send(`update the member ${id}`, ['member', 'update', id, `--peer-urls=${peerUrl}`]);
    },

    async remove(id) {
      if ((await members()).some((member) => member.id === id)) await send(`remove the member ${id}`, ['member', 'remove', id]);
    },

    async moveLeader(id) {
      await send(`transfer leadership to the member ${id}`, ['move-leader', id]);
    },

    async keysWithValuePrefix(directory, valuePrefix) {
      // "0" is the character after "/".
      const end = `${directory.slice(0, -1)}0`;
      // Each page begins with the last key of the previous one: a command line cannot hold the NUL byte that would skip it.
      const keys = new Set<string>();
      for (let from: string | undefined = directory; from !== undefined;) {
        const { kvs, more } = await range(from, end, Buffer.byteLength(valuePrefix));
        for (const { key, value } of kvs) if (value.startsWith(valuePrefix)) keys.add(key);
        from = more ? kvs.at(-1)?.key : undefined;
      }
      return [...keys];
    },
  };
}
