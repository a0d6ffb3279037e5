import type { OpenCluster } from './open/cluster.ts';
import { planDocument, planScope, type PlanScope, type PlanToWrite } from './plan-document.ts';
import { applying, proposalOf, type ChangingOptions, type PlanningOptions, type Wanted } from './planning.ts';
import { carryOut, type Carried, type Proposal } from './run.ts';
import { refuseForeignPlan, refuseOtherPlan, type SavedPlan } from './saved-plan.ts';

export interface ApplyOptions extends ChangingOptions, Pick<Wanted, 'intent' | 'playbook'> {
  /** A saved plan: the run is refused if the current plan differs. */
  saved?: SavedPlan | undefined;
  /** The id of another cluster whose hosts may also be changed. */
  accepted?: string | undefined;
}

/** Brings the hosts to the state that the cluster file describes. */
export async function apply(open: OpenCluster, options: ApplyOptions): Promise<Carried> {
  const { saved, accepted } = options;
  const scope = scopeOf(open, options);
  if (saved) refuseForeignPlan(saved, { cluster: open.cluster.name, file: open.file });
  const pipeline = applying(open, { ...options, whom: { strangers: { accepted } } });
  return carryOut(open, { ...pipeline, accept: (plan) => saved && refuseOtherPlan(saved, plan, scope) }, { completesPending: true });
}

/** A plan and its serializable document. */
export type Planned = Omit<Proposal, 'context'> & { document: PlanToWrite };

/** Plans apply, or a verb with a similar playbook, without running it. */
export async function plan(open: OpenCluster, options: Wanted): Promise<Planned> {
  const { plan: made, diffs } = await proposalOf(open, options);
  return { plan: made, diffs, document: planDocument(made, { cluster: open.cluster.name, diffs, scope: scopeOf(open, options) }) };
}

const scopeOf = ({ cluster, limit = [] }: OpenCluster, { skipPhase = [], deleteData = false }: PlanningOptions): PlanScope =>
  planScope(cluster, { limit, skipPhase, deleteData });
