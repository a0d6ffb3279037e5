import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import type { Artifact, Lock } from '../../../src/artifacts/types.ts';
import { compareLock, isKeptEtcd, refuseOutdatedLock } from '../../../src/checks/guards/lock.ts';
import type { OpenCluster } from '../../../src/verbs/open/cluster.ts';
import { contextOf } from '../phases/context.ts';

const artifact = (name: string, version: string, arch: Artifact['arch'] = 'amd64'): Artifact => ({ name, version, arch, files: [name] });

const lock: Lock = {
  version: 1,
  artifacts: [artifact('kubelet', '1.34.4'), artifact('etcd', '3.6.8')].map((locked) => ({ ...locked, source: 'release', files: {} })),
};

const refuse = (...wanted: Artifact[]): void => refuseOutdatedLock(lock, { wanted, lockPath: 'cluster.lock' });

test('a lock of other versions is refused, with those that it has', () => {
  expect(() => refuse(artifact('kubelet', '1.36.3'), artifact('etcd', '3.6.8'))).toThrow(
    expect.objectContaining({
      code: 'ARTIFACT_LOCK_OUTDATED',
      category: 'refused',
      message: 'cluster.lock is for other versions: it has kubelet 1.34.4, not 1.36.3',
    }),
  );
});

test('so is a run that would install others, unless it is an upgrade', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'slipway-lock-'));
  const artifacts = lock.artifacts.map((locked) => ({ ...locked, files: { [locked.name]: '0'.repeat(64) } }));
  await writeFile(join(directory, 'cluster.lock'), JSON.stringify({ ...lock, artifacts }));
  const store = { compare: async () => [] } as unknown as OpenCluster['store'];
  const open = { file: join(directory, 'cluster.yaml'), store };
  await expect(compareLock(contextOf(), open)).rejects.toMatchObject({ code: 'ARTIFACT_LOCK_OUTDATED' });
  await expect(compareLock({ ...contextOf(), intent: { verb: 'upgrade', upgrade: { force: false, timeout: 1 } } }, open)).resolves.toEqual(
    [],
  );
  await rm(directory, { recursive: true });
});

test('what it knows in no version, or for no such processor, is not its business', () => {
  expect(() =>
    refuse(artifact('metrics-server', '0.9.0'), artifact('kubelet', '1.36.3', 'arm64'), artifact('etcd', '3.6.8')),
  ).not.toThrow();
});

test('nor is the etcd of a later Kubernetes, which data of a stopped upgrade want, or another patch that runs', () => {
  const context = contextOf('  kubernetes: { version: 1.36.3 }');
  const versions = ['3.5.9', '3.6.8', context.versions.etcd, '3.7.4', '3.7.5', '3.7.99', '9.9.9'];
  expect(versions.filter((version) => isKeptEtcd(artifact('etcd', version), context))).toEqual(['3.6.8', '3.7.4', '3.7.5', '3.7.99']);
});
