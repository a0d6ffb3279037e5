import { VERIFY_NAMESPACE_PREFIX } from '../../components/topology.ts';
import { MOVING_PODS, movingPods } from '../../view/moving-pods.ts';
import { finding, type UpgradeCheck } from './rehearsal.ts';

/** `kubectl drain` deletes no pod that nobody would start again. */
export const lonePods: UpgradeCheck = {
  id: 'lone-pods',
  title: 'Every pod to be evicted has a controller',
  probe: MOVING_PODS,
  ofDrains: true,
  run: ({ told }) =>
    movingPods(told).alone.flatMap(({ pod, node }) => {
      // A verification that has just ended takes a moment to delete its own.
      if (pod.startsWith(VERIFY_NAMESPACE_PREFIX)) return [];
      return finding(
        'error',
        `the pod ${pod} on ${node} has no controller: it will not be recreated on another node`,
        'delete it, or have a Deployment run it',
      );
    }),
};
