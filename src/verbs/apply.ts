import type { OpenCluster } from './open/cluster.ts';
import { planDocument, planScope, type PlanScope, type PlanToWrite } from './plan-document.ts';
import { applying, proposalOf, type ChangingOptions, type PlanningOptions, type Wanted } from './planning.ts';
import { carryOut, type Carried, type Proposal } from './run.ts';
import { refuseForeignPlan, refuseOtherPlan, type SavedPlan } from './saved-plan.ts';

export interface ApplyOptions extends ChangingOptions, Pick<Wanted, 'restoring' | 'playbook'> {
  /** The only plan that may be carried out. */
  saved?: SavedPlan | undefined;
  /** The id of another cluster whose hosts may be changed, too. */
  accepted?: string | undefined;
}

/** Makes the hosts what the cluster file says. */
export async function apply(open: OpenCluster, options: ApplyOptions): Promise<Carried> {
  const { saved, accepted } = options;
  const scope = scopeOf(open, options);
  if (saved) refuseForeignPlan(saved, { cluster: open.cluster.name, file: open.file });
  const pipeline = applying(open, { ...options, whom: { strangers: { accepted } } });
  return carryOut(open, { ...pipeline, accept: (plan) => saved && refuseOtherPlan(saved, plan, scope) }, { pays: true });
}

/** A plan, with the same as a document. */
export type Planned = Omit<Proposal, 'context'> & { document: PlanToWrite };

/** What apply would do, or a verb with a playbook like its own. */
export async function plan(open: OpenCluster, options: Wanted): Promise<Planned> {
  const { plan: made, diffs } = await proposalOf(open, options);
  return { plan: made, diffs, document: planDocument(made, { cluster: open.cluster.name, diffs, scope: scopeOf(open, options) }) };
}

const scopeOf = ({ cluster, limit = [] }: OpenCluster, { skipPhase = [], deleteData = false }: PlanningOptions): PlanScope =>
  planScope(cluster, { limit, skipPhase, deleteData });
