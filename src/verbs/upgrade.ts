import { rollback, upgrade as playbook } from '../../playbooks/upgrade.ts';
import type { Context } from '../phases/context/context.ts';
import { isReadableBy, localSnapshots } from '../view/snapshots.ts';
import { plan, type Planned } from './apply.ts';
import type { OpenCluster } from './open/cluster.ts';
import { applying, type ChangingOptions, type PlanningOptions, type Wanted } from './planning.ts';
import { carryOut, noting, type Carried, type Edit } from './run.ts';
import { takeLocalSnapshots } from './take-snapshots.ts';

type Upgrading = NonNullable<Context['upgrading']>;

export interface UpgradeOptions extends ChangingOptions {
  /** Writes the version to the cluster file when the cluster is there: `open` has it already. */
  edit: Edit;
  upgrading: Upgrading;
}

/** Takes the cluster to the version that it is opened with, be it the one before, and notes it in the cluster file. */
export async function upgrade(open: OpenCluster, { edit, upgrading, ...options }: UpgradeOptions): Promise<Carried> {
  const pipeline = noting(applying(open, { ...options, ...towards(upgrading) }), open.file, edit);
  const record: typeof pipeline.record = async (gathered) => {
    await pipeline.record?.(gathered);
    if (outdatesSnapshots(gathered.context)) await takeLocalSnapshots(open, gathered.context);
  };
  return carryOut(open, { ...pipeline, record }, { pays: true });
}

/** After a rollback, or two upgrades in a row, the newest local snapshot is of a version that the cluster cannot restore. */
export function outdatesSnapshots(context: Context): boolean {
  const [newest] = localSnapshots(context);
  return newest !== undefined && !isReadableBy(newest, context.cluster.kubernetes.version);
}

/** What that would do, looked at as well as the upgrade itself looks. */
export const planUpgrade = (open: OpenCluster, { upgrading, ...options }: PlanningOptions & { upgrading: Upgrading }): Promise<Planned> =>
  plan(open, { ...options, ...towards(upgrading) });

const towards = (upgrading: Upgrading): Wanted => ({ playbook: upgrading.back ? rollback : playbook, upgrading });
