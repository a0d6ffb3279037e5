import { apiEndpoint } from './api-endpoint.ts';
import { backup } from './backup.ts';
import { certificates } from './certificates.ts';
import { cluster } from './cluster.ts';
import type { Component } from './component.ts';
import { containerd } from './containerd.ts';
import { coredns } from './coredns.ts';
import { crictl } from './crictl.ts';
import { dnsCache } from './dns-cache.ts';
import { etcd } from './etcd.ts';
import { flanneld } from './flanneld.ts';
import { forwarding } from './forwarding.ts';
import { kubeApiserver } from './kube-apiserver.ts';
import { kubeControllerManager } from './kube-controller-manager.ts';
import { kubeProxy } from './kube-proxy.ts';
import { kubeRouter } from './kube-router.ts';
import { kubeScheduler } from './kube-scheduler.ts';
import { kubelet } from './kubelet.ts';
import { metricsServer } from './metrics-server.ts';
import { node } from './node.ts';
import { snapshots } from './snapshots.ts';

/** Everything that a cluster is made of, in the order in which it is installed: what runs as a unit on hosts, then what is in the cluster itself. */
export const components: readonly Component[] = [
  node,
  etcd,
  snapshots,
  backup,
  kubeApiserver,
  kubeControllerManager,
  kubeScheduler,
  certificates,
  apiEndpoint,
  containerd,
  dnsCache,
  kubelet,
  flanneld,
  kubeProxy,
  kubeRouter,
  // After all that listens on hosts: it opens their ports.
  forwarding,
  crictl,
  cluster,
  coredns,
  metricsServer,
];

/** What a cluster has several of, so that one may be away: etcd and the control plane. */
export const serverComponents = components.filter(({ rollout }) => rollout === 'one-by-one');
