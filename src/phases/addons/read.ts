import { readHealth, type AddonHealth } from '../../addons/health.ts';
import type { ClusterApi } from '../../addons/object-set.ts';
import { readAddonState, UNAVAILABLE, type AddonState } from '../../addons/state.ts';
import { controlPlanes } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { objectsOn } from '../../kube/batches.ts';
import { kubeOn } from '../../kube/client.ts';
import type { Runner } from '../../remote/runner.ts';
import { nodesFrom } from '../../view/nodes.ts';
import type { Context } from '../context/context.ts';
import { observerOf } from '../observer.ts';
import { enabledBuiltIns, setOf, templateSets } from './built-in.ts';

type Connect = (host: string) => Promise<Runner>;

export const apiOn = (runner: Runner, requestSeconds?: number): ClusterApi => ({
  kube: kubeOn(runner, undefined, requestSeconds),
  objects: objectsOn(runner, requestSeconds),
});

/** `status` must not hang on an API server that stalls. */
const HEALTH_SECONDS = 10;

const responds = ({ states }: Context, { name }: Host): boolean => nodesFrom(states[name]) !== undefined;

/** The add-ons as the observer reports them. */
export async function readAddons(context: Context, connect: Connect): Promise<AddonState> {
  const observer = observerOf(context);
  if (observer === undefined || !responds(context, observer)) return UNAVAILABLE;
  const builtIn = enabledBuiltIns(context).map((one) => setOf(context, one));
  return readAddonState(apiOn(await connect(observer.name)), { builtIn, templateSet: templateSets(context), user: context.userAddons });
}

/** The health of every add-on. Undefined if no API server responded while the hosts were read. Throws the errors of Kube. */
export async function addonHealth(context: Context, connect: Connect): Promise<AddonHealth[] | undefined> {
  const host = controlPlanes(context.cluster).find((one) => responds(context, one));
  return host && readHealth(apiOn(await connect(host.name), HEALTH_SECONDS), context.cluster, templateSets(context));
}
