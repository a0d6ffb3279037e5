import type { Context } from '../phases/context/context.ts';
import { leftOutWarning } from '../phases/context/gather.ts';
import { identityProblem } from './guards/identity.ts';
import type { OpenCluster } from './open/cluster.ts';

/**
 * Reads the hosts for a verb that plans nothing, and so needs neither name nor address of one that is down, but that takes the keys for the cluster's.
 * Throws what identityProblem finds.
 */
export async function readAnswering({ gather, state, emit }: Pick<OpenCluster, 'gather' | 'state' | 'emit'>): Promise<Context> {
  const { context } = await gather({ without: 'telling' });
  const problem = identityProblem(context, { directory: state.directory });
  if (problem) throw problem;
  for (const { host, error } of context.unread ?? []) emit(leftOutWarning(host, error));
  return context;
}
