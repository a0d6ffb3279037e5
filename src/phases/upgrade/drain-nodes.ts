import type { Host } from '../../config/cluster.ts';
import type { Phase } from '../../engine/phase.ts';
import type { Context } from '../context/context.ts';
import { nodeRollout } from '../rollout/batches.ts';

export const drainNodes: Phase<Context> = {
  id: 'drain-nodes',
  title: 'Drain nodes',
  summary: 'Drains each node before a minor upgrade of its kubelet, and uncordons it afterwards.',
  plan: (context) => nodeRollout(context).steps(),
};

function drainedByBatch(context: Context): Host[][] {
  const { batches, isDrained } = nodeRollout(context);
  return batches.map((batch) => batch.filter(isDrained)).filter((batch) => batch.length > 0);
}

export const drainedNodes = (context: Context): Host[] => drainedByBatch(context).flat();

/** The names of the drained nodes, grouped by those that are cordoned at the same time. */
export const drainedBatches = (context: Context): string[][] => drainedByBatch(context).map((batch) => batch.map(({ name }) => name));
