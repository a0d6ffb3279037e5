import { scriptOf } from '../../base/scripts.ts';
import { crictlAt } from '../../components/crictl.ts';
import { podNetworkOf, runtimeOf } from '../../components/provider.ts';
import { isNode } from '../../components/topology.ts';
import { registeredNodes } from '../../view/nodes.ts';
import { probeHosts } from './probe.ts';
import type { VerifyContext } from './verify.ts';

/** How the kubelet explains a node whose runtime has no CNI configuration. */
const NO_CNI = /NetworkPluginNotReady/;

/** Seconds that a CNI plugin among the add-ons may need to write its configuration once its pods are ready. */
const CNI_START = 20;

/** Whether the user installs the pod network, and no node was Ready when the hosts were read. */
function mayLackNetwork(context: VerifyContext): boolean {
  return (
    podNetworkOf(context).daemon === undefined && ![...(registeredNodes(context)?.values() ?? [])].some(({ ready }) => ready === 'True')
  );
}

/** The context with `podNetworkMissing`, from the nodes as they were read. */
export function withKnownNetwork(context: VerifyContext): VerifyContext {
  const isMissing = mayLackNetwork(context) && [...(registeredNodes(context)?.values() ?? [])].some(({ why }) => NO_CNI.test(why));
  return isMissing ? { ...context, podNetworkMissing: true } : context;
}

/** The same from the nodes' runtimes, which see a CNI configuration seconds before the API does. */
export async function withCurrentNetwork(context: VerifyContext): Promise<VerifyContext> {
  if (!mayLackNetwork(context)) return context;
  const { cluster, facts, statesAreCurrent } = context;
  const hasOwnAddons = Object.values(cluster.addons).some((sources) => Array.isArray(sources) && sources.length > 0);
  const PATIENCE = hasOwnAddons && !statesAreCurrent ? CNI_START : 0;
  const id = 'network-ready';
  const { output } = await probeHosts(context, [
    {
      id,
      probe(host) {
        if (!isNode(host)) return undefined;
        const { socket } = runtimeOf(context).on(cluster, facts[host.name]!);
        return `s_crictl() { ${crictlAt(socket)} "$@"; }\n${scriptOf('checks/network-ready', { PATIENCE })}`;
      },
    },
  ]);
  const reported = Object.values(output).map((probes) => probes[id]);
  return reported.includes('false') && !reported.includes('true') ? { ...context, podNetworkMissing: true } : context;
}
