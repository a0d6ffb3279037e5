import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Writable } from 'node:stream';
import { describe, expect, test } from '@jest/globals';
import type { Artifact } from '../../../src/artifacts/types.ts';
import { sha256Of } from '../../../src/base/digest.ts';
import { gather, type GatherOptions } from '../../../src/phases/context/gather.ts';
import { providers } from '../../../src/providers/index.ts';
import { backup } from '../../../src/verbs/backup.ts';
import type { OpenCluster } from '../../../src/verbs/open/cluster.ts';
import { RUNNING_PROBE } from '../../../src/view/running.ts';
import { going } from '../phases/going.ts';

const KEY = 'age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj';

describe('after a rollback, which leaves etcd at the newer minor,', () => {
  const context = going('1.37.2', '1.36.3');

  test('a backup tells the etcd that runs', async () => {
    expect(context.states['cp-1']!.probes[RUNNING_PROBE.name]).toContain('runs etcd 3.7.5');
    const directory = await mkdtemp(join(tmpdir(), 'slipway-backup-'));
    const run = async (_: string, { stdout }: { stdout: Writable }): Promise<object> => {
      stdout.write(`1 1 1 2 ${sha256Of('db')}  -\ndb`);
      return { code: 0, stderr: '' };
    };
    const open = {
      file: join(directory, 'cluster.yaml'),
      state: { directory: '/nowhere', files: async () => new Map() },
      gather: async () => ({ context }),
      runner: async () => ({ run }),
      emit: () => {},
    } as unknown as OpenCluster;
    try {
      for (const name of ['cluster.yaml', 'cluster.lock']) await writeFile(join(directory, name), name);
      expect(await backup(open, { output: join(directory, 'all.backup'), lock: { recipients: [KEY] } })).toMatchObject({ etcd: '3.7.5' });
    } finally {
      await rm(directory, { recursive: true });
    }
  });

  test.each([
    ['3.7.5', '3.7.5'],
    ['3.6.0', context.versions.etcd],
  ])('a fresh host that is to get the data of etcd %s gets %s, as it is locked', async (restoredEtcd, version) => {
    const facts = await readFile(join(import.meta.dirname, '../../fixtures/facts/bookworm.txt'), 'utf8');
    const { context: found } = await gather({
      providers,
      ...{ cluster: { ...context.cluster, hosts: context.cluster.hosts.slice(0, 1) }, restoredEtcd, emit: () => {} },
      runner: async () => ({ run: async () => ({ stdout: `${facts}=====state=====\n=====stamp=====\n` }) }),
      store: { known: async (artifacts: readonly Artifact[]) => artifacts },
      state: { inventory: () => ({ authorities: {}, secrets: {} }) },
    } as unknown as GatherOptions);
    expect(found.hostVersions!['cp-1']!.etcd).toBe(version);
    expect(found.lock.artifacts).toContainEqual(expect.objectContaining({ name: 'etcd', version }));
  });
});
