import { addonComponents } from '../addons/components.ts';
import { interleave } from '../base/interleave.ts';
import { backup } from './backup.ts';
import { certificates } from './certificates.ts';
import type { Component } from './component.ts';
import { crictl } from './crictl.ts';
import { dnsCache } from './dns-cache.ts';
import { etcd } from './etcd.ts';
import { forwarding } from './forwarding.ts';
import { helm } from './helm.ts';
import { kubeApiserver } from './kube-apiserver.ts';
import { kubeControllerManager } from './kube-controller-manager.ts';
import { kubeProxy } from './kube-proxy.ts';
import { kubeScheduler } from './kube-scheduler.ts';
import { kubelet } from './kubelet.ts';
import { node } from './node.ts';
import { isChosen, podNetworkOf, type DeclaredProvider, type Setup } from './provider.ts';
import { snapshots } from './snapshots.ts';

/** The components of every cluster, whatever its providers, in installation order: units on hosts first, then in-cluster add-ons. */
const core: readonly Component[] = [
  node,
  etcd,
  snapshots,
  backup,
  kubeApiserver,
  kubeControllerManager,
  kubeScheduler,
  certificates,
  dnsCache,
  kubelet,
  kubeProxy,
  // After all components that listen on hosts, because it opens their ports.
  forwarding,
  crictl,
  helm,
  ...addonComponents.values(),
];

/** The core components with those of these providers in their places. */
export function componentsWith(providers: readonly DeclaredProvider[]): Component[] {
  const placed = providers.map(({ components }) => components);
  return interleave(core, ({ name }) => name, placed);
}

/** Every component that the hosts of this cluster may have. That includes those of other endpoints, because the endpoint can change. */
export function componentsOf(setup: Setup): Component[] {
  const { cluster, providers } = setup;
  const all = componentsWith(providers.filter((provider) => provider.kind === 'endpoint' || isChosen(cluster, provider)));
  return podNetworkOf(setup).replacesKubeProxy(cluster) ? all.filter((component) => component !== kubeProxy) : all;
}

/** The components that at least one host runs. */
export const componentsInUse = (setup: Setup): Component[] =>
  componentsOf(setup).filter(({ runsOn }) => setup.cluster.hosts.some((host) => runsOn(host, setup.cluster)));

/** The replicated components, which tolerate one instance being down: etcd and the control plane. */
export const serverComponents = core.filter(({ rollout }) => rollout === 'one-by-one');
