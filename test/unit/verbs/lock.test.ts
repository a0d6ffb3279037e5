import { expect, test } from '@jest/globals';
import type { Artefact, Lock } from '../../../src/artifacts/types.ts';
import { isEtcdAhead, refuseOutdatedLock } from '../../../src/verbs/guards/lock.ts';
import { contextOf } from '../phases/context.ts';

const artefact = (name: string, version: string, arch: Artefact['arch'] = 'amd64'): Artefact => ({ name, version, arch, files: [name] });

const lock: Lock = {
  version: 1,
  artifacts: [artefact('kubelet', '1.34.4'), artefact('etcd', '3.6.8')].map((locked) => ({ ...locked, source: 'release', files: {} })),
};

const refuse = (...wanted: Artefact[]): void => refuseOutdatedLock(lock, { wanted, lockPath: 'cluster.lock' });

test('a lock of other versions is refused, with those that it has', () => {
  expect(() => refuse(artefact('kubelet', '1.36.3'), artefact('etcd', '3.6.8'))).toThrow(
    expect.objectContaining({
      code: 'ARTIFACT_LOCK_OUTDATED',
      category: 'refused',
      message: 'cluster.lock is for other versions: it has kubelet 1.34.4, not 1.36.3',
    }),
  );
});

test('what it knows in no version, or for no such processor, is not its business', () => {
  expect(() =>
    refuse(artefact('metrics-server', '0.9.0'), artefact('kubelet', '1.36.3', 'arm64'), artefact('etcd', '3.6.8')),
  ).not.toThrow();
});

test('nor is the etcd of a later Kubernetes, which data of a stopped upgrade want', () => {
  const context = contextOf('  kubernetes: { version: 1.36.3 }');
  expect(['3.6.8', '3.7.4', '9.9.9'].filter((version) => isEtcdAhead(artefact('etcd', version), context))).toEqual(['3.7.4']);
});
