import { remove as playbook } from '../../playbooks/remove.ts';
import { isSlipwayError, reworded } from '../base/errors.ts';
import { removeHosts } from '../config/edit.ts';
import { readDiffs } from '../engine/current.ts';
import type { Finish } from '../engine/pipeline.ts';
import { keepingSettings } from '../phases/context/keeping.ts';
import type { Removal } from '../phases/remove/removal.ts';
import { readLocalData } from './guards/local-data.ts';
import { reachFor } from './join.ts';
import type { OpenCluster } from './open/cluster.ts';
import { carryOut, noting, working, type Confirm, type VerbPipeline } from './run.ts';

export interface RemoveOptions {
  removal: Removal;
  /** See Context.deleteData. */
  deleteData?: boolean;
  confirm: Confirm;
}

/** Drains the hosts of the limit, takes them out of etcd and the API, gives them back, and takes them out of the cluster file. */
export async function remove(open: OpenCluster, { removal, deleteData, confirm }: RemoveOptions): Promise<Finish> {
  const { file, limit: names = [] } = open;
  const reach = { ...reachFor(open), ...(removal.dead ? { without: names } : {}) };
  const pipeline: VerbPipeline = {
    ...working(open),
    playbook: playbook(removal),
    gather: async () => {
      try {
        const gathered = await open.gather({ reach });
        const context = keepingSettings(gathered.context);
        return { ...gathered, context: { ...context, deleteData, localData: await readLocalData(context, open) } };
      } catch (error) {
        throw orDead(error, names);
      }
    },
    confirm: async (plan, { context }) => confirm({ plan, context, diffs: await readDiffs(plan, open.runner) }),
  };
  // An apply must not bring them back.
  const edit = (text: string): string => removeHosts(text, names);
  return carryOut(open, noting(pipeline, file, edit), { pays: true });
}

/** A host that does not answer may be gone for ever. */
function orDead(error: unknown, names: readonly string[]): unknown {
  if (!isSlipwayError(error) || error.category !== 'unreachable' || !names.includes(error.where.host ?? '')) return error;
  const { where, hint } = error;
  const dead = `if it is permanently gone: slipway remove ${where.host} --dead`;
  return reworded(error, { hint: hint === undefined ? dead : `${hint}; ${dead}` });
}
