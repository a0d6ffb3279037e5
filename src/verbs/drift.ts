import { makePlan, type Plan } from '../engine/plan.ts';
import type { Gathered } from '../engine/pipeline.ts';
import { OPERATOR } from '../engine/step.ts';
import { apply } from '../../playbooks/apply.ts';
import { repair } from '../../playbooks/repair.ts';
import type { Context } from '../phases/context/context.ts';
import { isRestore, type Intent } from '../phases/context/intent.ts';
import { asInstalled } from '../phases/context/as-installed.ts';
import { withInstalledVersions } from '../phases/context/versions.ts';
import { isIndispensable } from '../phases/context/gather.ts';

export interface Drift {
  host: string;
  /** Step id, as in a plan. */
  step: string;
  /** What has changed since Slipway configured it. */
  found: string;
  /** What `slipway repair` does about it. */
  repair: string;
}

export interface Comparison {
  drift: Drift[];
  /** The number of further steps that apply would run. Undefined if nothing could be compared. */
  pending: number | undefined;
  /** Hosts that could not be checked for drift. */
  notCompared: string[];
}

export const nothingCompared = ({ cluster }: Context): Comparison => ({
  drift: [],
  pending: undefined,
  notCompared: cluster.hosts.map(({ name }) => name),
});

/** The changes made outside Slipway on the hosts that were read. */
export function driftOf({ context: read, states }: Gathered<Context>): Comparison {
  // A different version is not drift: upgrade handles it.
  const context = withInstalledVersions({ ...read, ...read.asked });
  const { cluster, unread = [] } = context;
  // Without that host's address, the files that name it cannot be rendered.
  if (unread.some(({ host }) => isIndispensable(cluster, host))) return nothingCompared(context);
  const judged = ({ steps }: Plan): Plan['steps'] => steps.filter(({ host, accompanies }) => host !== OPERATOR && !accompanies);
  const intent = (driftOnly: boolean): Intent =>
    isRestore(context) ? { verb: 'restore', driftOnly } : { verb: driftOnly ? 'repair' : 'apply' };
  const drift = judged(makePlan(repair, { ...asInstalled(context), intent: intent(true) }, states));
  const repaired = new Set(drift.map(({ id }) => id));
  return {
    drift: drift.map(({ host, id, summary, reason }) => ({ host, step: id, found: reason, repair: summary })),
    pending: judged(makePlan(apply, { ...context, intent: intent(false) }, states)).filter(({ id }) => !repaired.has(id)).length,
    notCompared: unread.map(({ host }) => host.name),
  };
}
