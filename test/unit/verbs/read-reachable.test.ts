import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Writable } from 'node:stream';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { sha256Of } from '../../../src/base/digest.ts';
import { SlipwayError } from '../../../src/base/errors.ts';
import { parseCluster } from '../../../src/config/parse.ts';
import { gather, type GatherOptions } from '../../../src/phases/context/gather.ts';
import { openState, stateDirectory, type State } from '../../../src/pki/state.ts';
import { providers } from '../../../src/providers/index.ts';
import { backup } from '../../../src/verbs/backup.ts';
import type { OpenCluster, Whom } from '../../../src/verbs/open/cluster.ts';
import { pushState } from '../../../src/verbs/state-copies.ts';
import { MEMBERS_PROBE } from '../../../src/view/members.ts';

const lock = { recipients: ['age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj'] };

describe.each(['10.0.0.11', 'first.example.com'])('where %s, a control plane without a name in the file, is down', (first) => {
  const text = `spec:
  hosts:
    - { address: ${first}, roles: [control-plane] }
    - { address: 10.0.0.12, roles: [control-plane] }
    - { address: 10.0.0.13, roles: [control-plane] }
    - { address: 10.0.0.21, roles: [worker] }
`;
  const { cluster } = parseCluster(text, 'cluster.yaml');
  let directory: string;
  let state: State;
  let events: object[];
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'slipway-answering-'));
    for (const name of ['cluster.yaml', 'cluster.lock']) await writeFile(join(directory, name), text);
    state = await openState(stateDirectory(join(directory, 'cluster.yaml'), cluster.name), { cluster: cluster.name });
    await state.createCa('kubernetes');
    events = [];
  });
  afterEach(async () => {
    await state.close();
    await rm(directory, { recursive: true });
  });

  function opened({ down = [first], traces = '' } = {}): OpenCluster {
    const emit = (event: object): void => void events.push(event);
    const read = async ({ address }: { address: string }): Promise<object> => {
      if (down.includes(address)) throw new SlipwayError('no answer', { code: 'REMOTE_UNREACHABLE', category: 'unreachable' });
      const facts = (await readFile(join(import.meta.dirname, '../../fixtures/facts/bookworm.txt'), 'utf8'))
        .replace('hostname:cp-1', `hostname:host-${address.slice(-2)}`)
        .replace('@facts cluster\n', `@facts cluster\n${traces}`);
      return { run: async () => ({ stdout: `${facts}=====state=====\n=====stamp=====\n` }) };
    };
    const run = async (_: string, { stdout }: { stdout?: Writable }): Promise<object> => {
      stdout?.write(`1 1 1 2 ${sha256Of('db')}  -\ndb`);
      return { code: 0, stderr: '' };
    };
    const store = { known: async () => [] };
    return {
      ...{ cluster, state, emit, file: join(directory, 'cluster.yaml'), runner: async () => ({ run }) },
      gather: async (whom: Whom) => {
        const options = { ...whom, cluster, providers, state, emit, store, runner: read, render: () => '', now: 0 };
        const { context } = await gather(options as unknown as GatherOptions);
        const etcd = { probes: { [MEMBERS_PROBE.name]: 'data' }, units: { 'etcd.service': { active: 'active' } } };
        const states = Object.fromEntries(Object.entries(context.states).map(([name, found]) => [name, { ...found, ...etcd }]));
        return { context: { ...context, states } };
      },
    } as unknown as OpenCluster;
  }
  const backUp = (open: OpenCluster): Promise<object> => backup(open, { output: join(directory, 'all.backup'), lock });

  test('a backup is taken on another one, and says who was left out', async () => {
    await backUp(opened());
    expect(events).toContainEqual({ code: 'warning', host: first, message: 'skipped: no answer' });
    expect(events).toContainEqual(expect.objectContaining({ detail: expect.stringContaining('snapshot on host-12') }));
  });

  test('the state directory is pushed to the others', async () => {
    expect(await pushState(opened(), lock)).toEqual(['host-12', 'host-13']);
  });

  test('a push fails when only a worker answers', async () => {
    await expect(pushState(opened({ down: [first, '10.0.0.12', '10.0.0.13'] }), lock)).rejects.toMatchObject({
      code: 'REMOTE_UNREACHABLE',
    });
  });

  test('both refuse the hosts of another cluster', async () => {
    const open = opened({ traces: `id ${'a'.repeat(32)}\n` });
    await expect(backUp(open)).rejects.toMatchObject({ code: 'CLUSTER_FOREIGN' });
    await expect(pushState(open, lock)).rejects.toMatchObject({ code: 'CLUSTER_FOREIGN' });
  });
});
