/** The components that run as systemd units and accept flags under spec.components. Those that run as pods have manifests instead. */
export const COMPONENT_NAMES = [
  'etcd',
  'kube-apiserver',
  'kube-controller-manager',
  'kube-scheduler',
  'containerd',
  'kubelet',
  'kube-proxy',
  'flanneld',
  'kube-router',
] as const;
