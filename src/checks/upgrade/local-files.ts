import { several } from '../../base/words.ts';
import { MOVING_PODS, movingPods } from '../../view/moving-pods.ts';
import { finding, type UpgradeCheck } from './rehearsal.ts';

/** What pods have on the disk of their node does not move with them. */
export const localFiles: UpgradeCheck = {
  id: 'local-files',
  title: 'Pods to be evicted have no local data',
  probe: MOVING_PODS,
  ofDrains: true,
  run({ told }) {
    const { empty, bound } = movingPods(told);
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
