import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { parseCluster } from '../../../src/config/parse.ts';
import { stateDirectory } from '../../../src/pki/state.ts';
import { readNodeNames } from '../../../src/verbs/node-names.ts';
import type { OpenCluster } from '../../../src/verbs/open/cluster.ts';
import { encryptState, openAnyState } from '../../../src/verbs/open/state.ts';
import { pullState, type Pulled } from '../../../src/verbs/pull-state.ts';
import { copyState } from '../../../src/verbs/state-copies.ts';
import { shellHost, type ShellHost } from '../../helpers/shell-host.ts';
import { contextOf } from '../phases/context.ts';

const CLUSTER = `spec:
  hosts: [{ name: cp-1, address: 10.0.0.1, roles: [control-plane] }, { name: cp-2, address: 10.0.0.2, roles: [control-plane] }]
`;

describe('copies of the state directory on the hosts', () => {
  let root: string;
  let hosts: Record<string, ShellHost>;
  let identity: string;
  beforeAll(async () => {
    root = await mkdtemp(join(tmpdir(), 'slipway-copies-'));
    hosts = Object.fromEntries(['cp-1', 'cp-2'].map((name) => [name, shellHost(name, { root })]));
    identity = await generateX25519Identity();
  });
  afterAll(() => rm(root, { recursive: true }));

  /** What an operator does in a directory of their own; `make` is what a run would leave in the state directory. */
  const operator = async (name: string, text = CLUSTER) => {
    const file = join(root, name, 'cluster.yaml');
    await mkdir(join(root, name));
    await writeFile(file, text);
    const { cluster } = parseCluster(text, file);
    const passphrase = async (): Promise<string> => `${name}'s passphrase`;
    const run = async <T>(work: (open: OpenCluster) => Promise<T>): Promise<T> => {
      const state = await openAnyState(stateDirectory(file, cluster.name), { cluster: cluster.name, passphrase });
      try {
        return await work({ cluster, file, state, runner: async (host: string) => hosts[host]! } as unknown as OpenCluster);
      } finally {
        await state.close();
      }
    };
    return {
      make: (secret: string) =>
        run(async ({ state }) => {
          await state.createCa('kubernetes');
          await state.secretDocument(secret, () => secret);
        }),
      push: (...to: string[]) =>
        run(async (open) =>
          copyState(open, {
            context: { ...contextOf(), cluster },
            hosts: cluster.hosts.filter((host) => to.includes(host.name)),
            lock: { recipients: [await identityToRecipient(identity)] },
          }),
        ),
      pull: (): Promise<Pulled> =>
        run((open) =>
          pullState(
            open,
            async () => ({ identities: [identity] }),
            async ({ wasEncrypted }) => (wasEncrypted ? `${name}'s passphrase` : undefined),
          ),
        ),
      encrypt: () => encryptState(stateDirectory(file, cluster.name), { cluster: cluster.name, passphrase }),
      directory: stateDirectory(file, cluster.name),
      keeps: async (): Promise<string[]> => {
        const text = await readFile(join(stateDirectory(file, cluster.name), 'inventory.json'), 'utf8');
        return Object.keys((JSON.parse(text) as { secrets: object }).secrets);
      },
    };
  };

  test('give another operator what the first one has, and let nobody write over what somebody else has done', async () => {
    const [ann, bob] = [await operator('ann'), await operator('bob')];
    await expect(bob.pull()).rejects.toMatchObject({ code: 'STATE_NO_COPY' });
    await ann.make('first');
    await writeFile(join(root, 'ann', 'cluster.lock'), '{}\n');
    await ann.push('cp-1', 'cp-2');
    expect(await bob.pull()).toBe('written');
    expect(await bob.keeps()).toEqual(['first']);
    expect(await bob.pull()).toBe('same');

    await bob.make('second');
    expect(await bob.pull()).toBe('older');
    // The other host is down, and has the copy of before afterwards.
    await bob.push('cp-1');
    await expect(ann.push('cp-1')).rejects.toMatchObject({ code: 'STATE_COPY_NEWER' });
    expect(await ann.pull()).toBe('written');
    expect(await ann.keeps()).toEqual(['first', 'second']);
    await ann.make('third');
    await ann.push('cp-1', 'cp-2');

    await bob.make('fourth');
    await expect(bob.pull()).rejects.toMatchObject({ code: 'STATE_DIVERGED' });
    expect(await bob.keeps()).toEqual(['first', 'fourth', 'second']);
  });

  test('of an encrypted directory are pulled encrypted, with the passphrase of the second operator', async () => {
    hosts = { 'cp-1': shellHost('cp-1', { root: join(root, 'encrypted') }) };
    const [kim, lee] = [await operator('kim'), await operator('lee')];
    await kim.make('first');
    await writeFile(join(root, 'kim', 'cluster.lock'), '{}\n');
    await kim.encrypt();
    await kim.push('cp-1');
    expect(await lee.pull()).toBe('written');
    const files = await readdir(lee.directory, { recursive: true });
    expect(files.filter((name) => /key|first/.test(name)).sort()).toEqual([
      'authorities/kubernetes.1.key.age',
      'key.age',
      'secrets/first.1.age',
    ]);
    expect(await lee.pull()).toBe('same');
  }, 60_000);

  test('say which nodes the hosts without a name are', async () => {
    hosts = { 'cp-1': shellHost('cp-1', { root: join(root, 'named') }) };
    const [eve, max] = [await operator('eve'), await operator('max')];
    for (const name of ['w-1', 'w-2']) {
      await eve.make(name);
      await writeFile(join(root, 'eve', 'cluster.lock'), '{}\n');
      await writeFile(join(eve.directory, 'names.json'), JSON.stringify({ 'node.example.com': name }));
      await eve.push('cp-1');
      await max.pull();
      expect(await readNodeNames(max.directory)).toEqual({ 'node.example.com': name });
    }
  });

  test('are pulled whatever version the cluster file has by now, and leave its lock alone; not so for another cluster', async () => {
    hosts = Object.fromEntries(['cp-1', 'cp-2'].map((name) => [name, shellHost(name, { root: join(root, 'upgraded') })]));
    const before = await operator('before', `${CLUSTER}  kubernetes: { version: 1.36.3 }\n`);
    await before.make('first');
    await writeFile(join(root, 'before', 'cluster.lock'), 'old\n');
    await before.push('cp-1');

    const after = await operator('after', `${CLUSTER}  kubernetes: { version: 1.37.2 }\n`);
    await writeFile(join(root, 'after', 'cluster.lock'), 'new\n');
    expect(await after.pull()).toBe('written');
    expect([await after.keeps(), await readFile(join(root, 'after', 'cluster.lock'), 'utf8')]).toEqual([['first'], 'new\n']);
    const other = await operator('other', `metadata: { name: other }\n${CLUSTER}`);
    await expect(other.pull()).rejects.toMatchObject({ code: 'BACKUP_FOREIGN' });
  });
});
