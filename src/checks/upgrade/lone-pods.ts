import { VERIFY_NAMESPACE_PREFIX } from '../../components/topology.ts';
import { evictablePods } from '../../view/workloads.ts';
import { finding, type UpgradeCheck } from './rehearsal.ts';

/** A drain evicts no pod that nothing would recreate. */
export const lonePods: UpgradeCheck = {
  id: 'lone-pods',
  title: 'Every pod to be evicted has a controller',
  ofDrains: true,
  run: async ({ drained, kube }) =>
    (await evictablePods(kube)).flatMap(({ name, node, hasController, isTerminating }) => {
      // A verification that has just ended takes a moment to delete its pods.
      if (hasController || isTerminating || !drained.includes(node) || name.startsWith(VERIFY_NAMESPACE_PREFIX)) return [];
      return finding(
        'error',
        `the pod ${name} on ${node} has no controller: it will not be recreated on another node`,
        'delete it, or have a Deployment run it',
      );
    }),
};
