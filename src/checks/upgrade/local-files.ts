import { several } from '../../base/words.ts';
import type { Kube } from '../../kube/client.ts';
import { resources } from '../../kube/resources.ts';
import { volumeSchema } from '../../view/local-data.ts';
import { evictablePods, type EvictablePod } from '../../view/workloads.ts';
import { finding, type UpgradeCheck } from './rehearsal.ts';

/** Data on a node's disk does not move with its pod. */
export const localFiles: UpgradeCheck = {
  id: 'local-files',
  title: 'Pods to be evicted have no local data',
  ofDrains: true,
  async run({ drained, kube }) {
    const [pods, claims] = await Promise.all([evictablePods(kube), localClaims(kube)]);
    // Cluster services in kube-system store nothing of value.
    const moving = pods.filter(({ node, metadata }) => drained.includes(node) && metadata.namespace !== 'kube-system');
    const empty = moving.filter(hasEmptyDirOnDisk).map(({ name }) => name);
    const bound = moving.filter((pod) => claimsOf(pod).some((claim) => claims.has(claim))).map(({ name }) => name);
    return [
      ...(empty.length === 0
        ? []
        : [
            finding(
              'warning',
              `data in emptyDir volumes is lost when its pod moves: ${several(empty, 'pods')}`,
              'store data that must be kept in a persistent volume',
            ),
          ]),
      ...(bound.length === 0
        ? []
        : [
            finding(
              'warning',
              `volumes on the disk of a node do not move: ${several(bound, 'pods')} ${bound.length === 1 ? 'has to wait for its node' : 'have to wait for their nodes'}`,
              'run more than one of them, on different nodes',
            ),
          ]),
    ];
  },
};

const hasEmptyDirOnDisk = ({ volumes }: EvictablePod): boolean => volumes.some(({ emptyDir }) => emptyDir && !emptyDir.medium);

const claimsOf = ({ metadata, volumes }: EvictablePod): string[] =>
  volumes.flatMap(({ persistentVolumeClaim: claim }) => (claim ? [`${metadata.namespace}/${claim.claimName}`] : []));

/** `NAMESPACE/NAME` of the claims whose volumes are on the disk of a node. */
async function localClaims(kube: Kube): Promise<Set<string>> {
  const volumes = await kube.list(resources.persistentVolumes, volumeSchema);
  return new Set(
    volumes.flatMap(({ spec: { local, hostPath, claimRef } }) =>
      (local ?? hostPath) && claimRef ? [`${claimRef.namespace}/${claimRef.name}`] : [],
    ),
  );
}
