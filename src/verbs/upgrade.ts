import { rollback, upgrade as playbook } from '../../playbooks/upgrade.ts';
import type { Context } from '../phases/context/context.ts';
import type { Upgrade } from '../phases/context/intent.ts';
import { isReadableBy, localSnapshots } from '../view/snapshots.ts';
import { plan, type Planned } from './apply.ts';
import type { OpenCluster } from './open/cluster.ts';
import { applying, type ChangingOptions, type PlanningOptions, type Wanted } from './planning.ts';
import { carryOut, noting, type Carried, type Edit } from './run.ts';
import { takeLocalSnapshots } from './take-snapshots.ts';

export interface UpgradeOptions extends ChangingOptions {
  /** Writes the version to the cluster file after the upgrade. `open` already has the new version. */
  edit: Edit;
  upgrading: Upgrade;
}

/** Upgrades or rolls back the cluster to the version in `open`, and records that version in the cluster file. */
export async function upgrade(open: OpenCluster, { edit, upgrading, ...options }: UpgradeOptions): Promise<Carried> {
  const pipeline = noting(applying(open, { ...options, ...towards(upgrading) }), open.file, edit);
  const record: typeof pipeline.record = async (gathered) => {
    await pipeline.record?.(gathered);
    if (outdatesSnapshots(gathered.context)) await takeLocalSnapshots(open, gathered.context);
  };
  return carryOut(open, { ...pipeline, record }, { completesPending: true });
}

/** After a rollback, or two upgrades in a row, the newest local snapshot is of a version that the cluster cannot restore. */
export function outdatesSnapshots(context: Context): boolean {
  const [newest] = localSnapshots(context);
  return newest !== undefined && !isReadableBy(newest, context.cluster.kubernetes.version);
}

/** Plans an upgrade, with the same checks as the upgrade itself. */
export const planUpgrade = (open: OpenCluster, { upgrading, ...options }: PlanningOptions & { upgrading: Upgrade }): Promise<Planned> =>
  plan(open, { ...options, ...towards(upgrading) });

const towards = (upgrading: Upgrade): Wanted => ({
  playbook: upgrading.back ? rollback : playbook,
  intent: { verb: 'upgrade', upgrade: upgrading },
});
