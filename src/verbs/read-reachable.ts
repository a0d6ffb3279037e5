import type { Context } from '../phases/context/context.ts';
import { skippedHostWarning } from '../phases/context/gather.ts';
import { identityProblem } from '../checks/guards/identity.ts';
import type { OpenCluster } from './open/cluster.ts';

/**
 * Reads the reachable hosts for a verb that plans nothing, and so needs no name or address of a host that is down. The verb does rely on
 * the local keys being this cluster's, so this throws what identityProblem finds.
 */
export async function readReachable({ gather, state, emit }: Pick<OpenCluster, 'gather' | 'state' | 'emit'>): Promise<Context> {
  const { context } = await gather({ without: 'telling' });
  const problem = identityProblem(context, { directory: state.directory });
  if (problem) throw problem;
  for (const { host, error } of context.unread ?? []) emit(skippedHostWarning(host, error));
  return context;
}
