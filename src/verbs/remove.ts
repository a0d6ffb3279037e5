import { remove as playbook } from '../../playbooks/remove.ts';
import { isSlipwayError, SlipwayError } from '../base/errors.ts';
import { removeHost } from '../config/edit.ts';
import { readClusterFile } from '../config/load.ts';
import { writeClusterFile } from '../config/replace.ts';
import type { Finish } from '../engine/pipeline.ts';
import type { Removal } from '../phases/remove/removal.ts';
import { reachFor } from './join.ts';
import type { OpenCluster } from './open/cluster.ts';
import { refuseUnwritable } from './own-files.ts';
import { carryOut, working, type Confirm, type VerbPipeline } from './run.ts';

export interface RemoveOptions {
  removal: Removal;
  confirm: Confirm;
}

/** Drains the hosts of the limit, takes them out of etcd and the API, gives them back, and takes them out of the cluster file. */
export async function remove(open: OpenCluster, { removal, confirm }: RemoveOptions): Promise<Finish> {
  const { file, limit: names = [] } = open;
  const reach = { ...reachFor(open), ...(removal.dead ? { without: names } : {}) };
  const pipeline: VerbPipeline = {
    ...working(open),
    playbook: playbook(removal),
    gather: async () => {
      try {
        return await open.gather({ reach });
      } catch (error) {
        throw orDead(error, names);
      }
    },
    confirm: async (plan, { context }) => {
      await refuseUnwritable(file);
      return confirm({ plan, context, diffs: {} });
    },
    // An apply must not bring them back.
    record: async () => writeClusterFile(file, names.reduce(removeHost, await readClusterFile(file))),
  };
  return carryOut(open, pipeline, { pays: true });
}

/** A host that does not answer may be gone for ever. */
function orDead(error: unknown, names: readonly string[]): unknown {
  if (!isSlipwayError(error) || error.category !== 'unreachable' || !names.includes(error.where.host ?? '')) return error;
  const { message, code, category, where, evidence, hint } = error;
  const dead = `when it is gone for ever: slipway remove ${where.host} --dead`;
  return new SlipwayError(message, { code, category, where, evidence, cause: error, hint: hint === undefined ? dead : `${hint}; ${dead}` });
}
