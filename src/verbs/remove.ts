import { remove as playbook } from '../../playbooks/remove.ts';
import { isSlipwayError, reworded } from '../base/errors.ts';
import { removeHosts } from '../config/edit.ts';
import { readDiffs } from '../engine/current.ts';
import type { Finish } from '../engine/pipeline.ts';
import { withInstalledSettings } from '../phases/context/as-installed.ts';
import type { Removal } from '../phases/remove/removal.ts';
import { readLocalData } from '../checks/guards/local-data.ts';
import { reachFor } from './join.ts';
import type { OpenCluster } from './open/cluster.ts';
import { carryOut, noting, working, type Confirm, type VerbPipeline } from './run.ts';

export interface RemoveOptions {
  removal: Removal;
  /** See Context.deleteData. */
  deleteData?: boolean;
  confirm: Confirm;
}

/** Drains the hosts of the limit, removes them from etcd and the API, resets them, and removes them from the cluster file. */
export async function remove(open: OpenCluster, { removal, deleteData, confirm }: RemoveOptions): Promise<Finish> {
  const { file, limit: names = [] } = open;
  const reach = { ...reachFor(open), ...(removal.dead ? { without: names } : {}) };
  const pipeline: VerbPipeline = {
    ...working(open),
    playbook: playbook(removal),
    gather: async () => {
      try {
        const gathered = await open.gather({ reach });
        const context = withInstalledSettings(gathered.context);
        const intent = { verb: 'remove', localData: await readLocalData(context, open) } as const;
        return { ...gathered, context: { ...context, deleteData, intent } };
      } catch (error) {
        throw orDead(error, names);
      }
    },
    confirm: async (plan, { context }) => confirm({ plan, context, diffs: await readDiffs(plan, open.runner) }),
  };
  // Otherwise the next apply would add them again.
  const edit = (text: string): string => removeHosts(text, names);
  return carryOut(open, noting(pipeline, file, edit), { completesPending: true });
}

/** Adds a hint about --dead, because an unreachable host may be permanently gone. */
function orDead(error: unknown, names: readonly string[]): unknown {
  if (!isSlipwayError(error) || error.category !== 'unreachable' || !names.includes(error.where.host ?? '')) return error;
  const { where, hint } = error;
  const dead = `if it is permanently gone: slipway remove ${where.host} --dead`;
  return reworded(error, { hint: hint === undefined ? dead : `${hint}; ${dead}` });
}
