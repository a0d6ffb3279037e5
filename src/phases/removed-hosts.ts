import { quote } from '../base/quote.ts';
import { isNode, KUBECTL } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import { NODES_RECORD, REMOVED, removedNodes } from '../view/nodes.ts';
import { plannedHosts, type Context } from './context/context.ts';
import { applyManifest, untilDone } from './steps/manifests.ts';
import { observerOf } from './nodes.ts';
import { readmitStep } from './steps/step-ids.ts';

/** Lets the kubelets of such hosts register their nodes again, when the cluster file has them again. */
export const removedHosts: Phase<Context> = {
  id: 'removed-hosts',
  title: 'Removed hosts',
  summary: 'Allows hosts that were removed as dead to rejoin.',
  plan(context) {
    const observer = observerOf(context);
    const hosts = returningHosts(context);
    if (!observer || hosts.length === 0) return [];
    return [
      {
        id: readmitStep(observer),
        host: observer.name,
        lane: 'api',
        summary: `allow ${hosts.map(({ name }) => name).join(', ')} to rejoin after removal`,
        action: { kind: 'script', script: untilDone(record(hosts, null), 60) },
        // Restored data may date from before the host joined again.
        drift: context.restoring === true,
      },
    ];
  },
};

function returningHosts(context: Context): Host[] {
  const removed = removedNodes(context);
  return plannedHosts(context).filter((host) => isNode(host) && removed.has(host.name));
}

/** Shell text for the observer: from now on the cluster refuses the kubelet of a host that cannot be cleaned. */
export function refuseKubelet(context: Context, ...hosts: readonly Pick<Host, 'name'>[]): string {
  const policy = context.render('cluster/removed-hosts.yaml.hbs', { removed: REMOVED, record: NODES_RECORD });
  return `${applyManifest('removed-hosts', policy).script}
s_refuse() {
  ${KUBECTL} -n kube-system get configmap ${NODES_RECORD} -o name || ${KUBECTL} -n kube-system create configmap ${NODES_RECORD} || return 1
  ${record(hosts, REMOVED)}
}
${untilDone('s_refuse', 60)}`;
}

function record(hosts: readonly Pick<Host, 'name'>[], value: string | null): string {
  const patch = JSON.stringify({ data: Object.fromEntries(hosts.map(({ name }) => [name, value])) });
  return `${KUBECTL} -n kube-system patch configmap ${NODES_RECORD} --type merge -p ${quote(patch)}`;
}
