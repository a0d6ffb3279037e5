import { renew as renewPlaybook } from '../../playbooks/renew.ts';
import { repair as playbook } from '../../playbooks/repair.ts';
import type { Finish, Gathered } from '../engine/pipeline.ts';
import type { Context } from '../phases/context/context.ts';
import { asInstalled } from '../phases/context/as-installed.ts';
import { plan, type Planned } from './apply.ts';
import { namedCertificates } from './certificates.ts';
import { driftOf } from './drift.ts';
import type { OpenCluster } from './open/cluster.ts';
import { applying, type ChangingOptions, type PlanningOptions, type Wanted } from './planning.ts';
import { carryOut } from './run.ts';

/** `pending`: the number of further steps that apply would run. */
export interface Repaired {
  finish: Finish;
  pending: number;
}

interface Names {
  /** See namedCertificates. */
  names: readonly string[];
}

/** Repairs drift on the hosts, and changes nothing else. */
export const repair = (open: OpenCluster, options: ChangingOptions & Pick<Wanted, 'intent' | 'playbook'>): Promise<Repaired> =>
  runRepair(open, { playbook, intent: { verb: 'repair' }, ...options, ...keepInstalledSettings });

/** Reissues certificates, and also repairs drift. */
export const renew = (open: OpenCluster, { names, ...options }: ChangingOptions & Names): Promise<Repaired> =>
  runRepair(open, { ...options, ...renewing(names) });

/** What renew would do. */
export const planRenewal = (open: OpenCluster, { names, ...options }: PlanningOptions & Names): Promise<Planned> =>
  plan(open, { ...options, ...renewing(names) });

const renewing = (names: readonly string[]): Wanted => ({
  ...keepInstalledSettings,
  playbook: renewPlaybook,
  retain(context) {
    // The names can only be resolved to certificates once the hosts' facts are known.
    const installed = asInstalled(context);
    return { ...installed, intent: { verb: 'renew', certificates: namedCertificates(installed, names) } };
  },
});

/** Pending changes of the cluster file are left to apply, and so is any outage that they cause. */
const keepInstalledSettings: Wanted = { acceptOutage: true, retain: asInstalled };

async function runRepair(open: OpenCluster, options: ChangingOptions & Wanted): Promise<Repaired> {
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
    { completesPending: false },
  );
  return { finish, pending };
}
