import semver from 'semver';
import { registeredNodes } from '../../view/nodes.ts';
import { versionsRunning } from '../../view/upgrades.ts';
import { finding, type UpgradeCheck } from './rehearsal.ts';

/** Whoever begins with a node that is away finds out late whether the new version was to blame. An upgrade that was stopped, and a way back, may be the cure. */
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
