import { healthyMembers, knownMembers, MEMBER_HEALTH } from '../../view/members.ts';
import { finding, type UpgradeCheck } from './rehearsal.ts';

/** Each member is away for a moment in its turn: another one that is away already may be one too many. */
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
