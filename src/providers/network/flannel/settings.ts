import { PROXY_UNIT_FILE } from '../../../components/kube-proxy.ts';
import type { Cluster } from '../../../config/cluster.ts';
import { stateOf, type Context } from '../../../phases/context/context.ts';
import { retain, type Setting } from '../../../phases/context/as-installed.ts';
import { runningOn } from '../../../view/running.ts';
import { backendOf } from './backends.ts';
import { flanneld, flannelLinks, NETWORK, podMtu } from './flanneld.ts';
import { KUBE_ROUTER_UNIT_FILE, kubeRouter } from './kube-router.ts';

type Flannel = Cluster['network']['flannel'];

const withFlannel = (cluster: Cluster, changed: Partial<Flannel>): Cluster => ({
  ...cluster,
  network: { ...cluster.network, flannel: { ...cluster.network.flannel, ...changed } },
});

const asBackend = (name = ''): Flannel['backend'] | undefined =>
  Object.hasOwn(flannelLinks, name) ? (name as Flannel['backend']) : undefined;

const backend: Setting<Flannel['backend']> = {
  wanted: ({ network }) => network.flannel.backend,
  told: (context, host) => asBackend(backendOf(context, host)),
  file: [flanneld, NETWORK],
  put: (cluster, value) => withFlannel(cluster, { backend: value }),
};

const mtu: Setting<number | 'derived'> = {
  wanted: ({ network }) => network.flannel.mtu ?? 'derived',
  told(context, { name }) {
    const running = runningOn(context, name);
    const inFile = asBackend(running.backend);
    return inFile && (running.mtu === undefined ? 'derived' : podMtu(inFile, running.mtu));
  },
  file: [flanneld, NETWORK],
  put: (cluster, value) => withFlannel(cluster, { mtu: value === 'derived' ? undefined : value }),
};

const networkPolicy: Setting<boolean> = {
  wanted: ({ network }) => network.networkPolicy,
  told(context, host) {
    const { files } = stateOf(context, host);
    return PROXY_UNIT_FILE in files ? KUBE_ROUTER_UNIT_FILE in files : undefined;
  },
  file: [kubeRouter, KUBE_ROUTER_UNIT_FILE],
  put: (cluster, isEnforced) => ({ ...cluster, network: { ...cluster.network, networkPolicy: isEnforced } }),
};

export const withRunningSettings = (context: Context): Context =>
  [retain(backend), retain(mtu), retain(networkPolicy)].reduce((kept, keep) => keep(kept), context);
