import { rollback, upgrade as playbook } from '../../playbooks/upgrade.ts';
import type { Context } from '../phases/context/context.ts';
import { plan, type Planned } from './apply.ts';
import type { OpenCluster } from './open/cluster.ts';
import { applying, type ChangingOptions, type PlanningOptions, type Wanted } from './planning.ts';
import { carryOut, noting, type Carried, type Edit } from './run.ts';

type Upgrading = NonNullable<Context['upgrading']>;

export interface UpgradeOptions extends ChangingOptions {
  /** Writes the version to the cluster file when the cluster is there: `open` has it already. */
  edit: Edit;
  upgrading: Upgrading;
}

/** Takes the cluster to the version that it is opened with, be it the one before, and notes it in the cluster file. */
export async function upgrade(open: OpenCluster, { edit, upgrading, ...options }: UpgradeOptions): Promise<Carried> {
  const pipeline = applying(open, { ...options, ...towards(upgrading) });
  return carryOut(open, noting(pipeline, open.file, edit), { pays: true });
}

/** What that would do, looked at as well as the upgrade itself looks. */
export const planUpgrade = (open: OpenCluster, { upgrading, ...options }: PlanningOptions & { upgrading: Upgrading }): Promise<Planned> =>
  plan(open, { ...options, ...towards(upgrading) });

const towards = (upgrading: Upgrading): Wanted => ({ playbook: upgrading.back ? rollback : playbook, upgrading });
