import { healthyMembers, knownMembers, MEMBER_HEALTH } from '../../view/members.ts';
import { finding, type UpgradeCheck } from './rehearsal.ts';

/** Members restart one at a time, so a member that is already down may cost the quorum. */
export const members: UpgradeCheck = {
  id: 'members',
  title: 'Every etcd member is healthy',
  probe: MEMBER_HEALTH,
  run({ told, ...observed }) {
    const known = knownMembers(observed);
    if (known === undefined) return [];
    const healthy = healthyMembers(known, told.join('\n'));
    return known.members
      .filter(({ name, started }) => started && !healthy.has(name))
      .map(({ name }) =>
        finding(
          'error',
          `etcd member ${name} is not healthy`,
          'slipway verify shows the cause, and slipway repair fixes what was stopped or changed',
        ),
      );
  },
};
