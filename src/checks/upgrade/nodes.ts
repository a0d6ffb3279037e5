import semver from 'semver';
import { registeredNodes } from '../../view/nodes.ts';
import { versionsRunning } from '../../view/upgrades.ts';
import { finding, type UpgradeCheck } from './rehearsal.ts';

/**
 * If a node is already down, it is hard to tell later whether the new version is to blame. Resuming or rolling back an upgrade is exempt,
 * because it may be the fix.
 */
export const nodes: UpgradeCheck = {
  id: 'nodes',
  title: 'Every node is Ready before the upgrade',
  run({ to, planned, ...observed }) {
    if (!versionsRunning(observed).every((version) => semver.lt(version, to))) return [];
    return planned.flatMap(({ name }) => {
      const node = registeredNodes(observed)?.get(name);
      if (node === undefined || node.ready === 'True') return [];
      return [
        {
          ...finding(
            'error',
            `the node is not ready${node.why === '' ? '' : `: ${node.why}`}`,
            'slipway verify shows the cause, and slipway repair fixes what was stopped or changed, at the current version',
          ),
          hosts: [name],
        },
      ];
    });
  },
};
