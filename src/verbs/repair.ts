import { renew as renewPlaybook } from '../../playbooks/renew.ts';
import { repair as playbook } from '../../playbooks/repair.ts';
import type { Finish, Gathered } from '../engine/pipeline.ts';
import type { Context } from '../phases/context/context.ts';
import { keepingWhatIsThere } from '../phases/context/keeping.ts';
import { plan, type Planned } from './apply.ts';
import { driftOf } from './drift.ts';
import type { OpenCluster } from './open/cluster.ts';
import { applying, type ChangingOptions, type PlanningOptions, type Wanted } from './planning.ts';
import { carryOut } from './run.ts';

/** `pending`: how many steps the cluster file wants besides. */
export interface Mended {
  finish: Finish;
  pending: number;
}

interface Names {
  /** See namedCertificates. */
  names: readonly string[];
}

/** Mends what somebody changed on the hosts, and nothing else. */
export const repair = (open: OpenCluster, options: ChangingOptions & Pick<Wanted, 'restoring' | 'playbook'>): Promise<Mended> =>
  mend(open, { playbook, ...options, ...leavingTheRest });

/** Issues certificates anew, and mends what else is not as it was left. */
export const renew = (open: OpenCluster, { names, ...options }: ChangingOptions & Names): Promise<Mended> =>
  mend(open, { ...options, ...renewing(names) });

/** What renew would do. */
export const planRenewal = (open: OpenCluster, { names, ...options }: PlanningOptions & Names): Promise<Planned> =>
  plan(open, { ...options, ...renewing(names) });

const renewing = (names: readonly string[]): Wanted => ({ ...leavingTheRest, playbook: renewPlaybook, renewing: names });

/** What the file wants otherwise is left to apply, and so is its outage. */
const leavingTheRest: Wanted = { acceptOutage: true, keeping: keepingWhatIsThere, keepsSpecifications: true };

async function mend(open: OpenCluster, options: ChangingOptions & Wanted): Promise<Mended> {
  const pipeline = applying(open, options);
  let read: Gathered<Context>;
  let pending = 0;
  const finish = await carryOut(
    open,
    {
      ...pipeline,
      gather: async () => (read = await pipeline.gather()),
      accept: () => void (pending = driftOf(read).pending ?? 0),
    },
    { pays: false },
  );
  return { finish, pending };
}
