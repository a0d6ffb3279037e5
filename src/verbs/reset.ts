import { reset as playbook } from '../../playbooks/reset.ts';
import { runPipeline, type Finish } from '../engine/pipeline.ts';
import type { OpenCluster, Whom } from './open/cluster.ts';
import { working, type Confirm } from './run.ts';

export interface ResetOptions {
  confirm: Confirm;
  /** The id of the cluster on the hosts, where its state directory is lost. */
  accepted?: string | undefined;
}

/** Gives hosts back as they were found. */
export async function reset(open: OpenCluster, { confirm, accepted }: ResetOptions): Promise<Finish> {
  // What belongs to another cluster is not ours to undo, unless its id is typed: its state directory may be lost.
  const whom: Whom = { reach: { beside: 'servers' }, strangers: { undoing: true, accepted } };
  return runPipeline({
    ...working(open),
    playbook,
    gather: () => open.gather(whom),
    confirm: (plan, { context }) => confirm({ plan, context, diffs: {} }),
  });
}
