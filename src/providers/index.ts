import { interleave } from '../base/interleave.ts';
import { allVerifyChecks } from '../checks/verify/index.ts';
import type { AnyCheck } from '../checks/verify/verify.ts';
import { isChosen, type Setup } from '../components/provider.ts';
import type { Cluster } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import type { Context } from '../phases/context/context.ts';
import { externalEndpoint } from './endpoint/external/index.ts';
import { nodeLocalEndpoint } from './endpoint/node-local/index.ts';
import { flannelNetwork } from './network/flannel/index.ts';
import { noNetwork } from './network/none/index.ts';
import type { Provider } from './provider.ts';
import { containerdRuntime } from './runtime/containerd/index.ts';
import { externalRuntime } from './runtime/external/index.ts';

/** All providers. Lower layers get the list through their context, and select from it by the cluster file. */
export const providers: readonly Provider[] = [
  nodeLocalEndpoint,
  externalEndpoint,
  containerdRuntime,
  externalRuntime,
  flannelNetwork,
  noNetwork,
];

export const setupOf = (cluster: Cluster): Setup<Provider> => ({ cluster, providers });

/** Every verify check that any cluster may have. */
export const verifyChecks: readonly AnyCheck[] = allVerifyChecks(providers);

/** These phases with those of all providers in their places. A provider's phase plans nothing unless the cluster has that provider. */
export function withProviderPhases(core: readonly Phase<Context>[]): Phase<Context>[] {
  const owners = new Map(
    providers.flatMap((owner) => Object.values(owner.phases ?? {}).flatMap((own) => own.map((phase) => [phase, owner]))),
  );
  const placed = providers.map(({ phases }) => phases);
  return interleave(core, ({ id }) => id, placed).map((phase) => {
    const owner = owners.get(phase);
    return owner === undefined ? phase : { ...phase, plan: (context) => (isChosen(context.cluster, owner) ? phase.plan(context) : []) };
  });
}
