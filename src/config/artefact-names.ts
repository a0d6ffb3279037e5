/** Everything that a cluster may be made of, by the names of the catalogue: spec.artifacts.overrides speaks of them. */
export const ARTEFACT_NAMES = [
  'kube-apiserver',
  'kube-controller-manager',
  'kube-scheduler',
  'kubelet',
  'kube-proxy',
  'kubectl',
  'etcd',
  'containerd',
  'runc',
  'cni-plugins',
  'flanneld',
  'kube-router',
  'age',
  'crictl',
  'image-pause',
  'image-coredns',
  'image-metrics-server',
] as const;

export type ArtefactName = (typeof ARTEFACT_NAMES)[number];

/** The artifacts whose version `spec.artifacts.versions` may set. The Kubernetes binaries follow `spec.kubernetes.version`. */
export const VERSIONED_ARTIFACTS = [
  'etcd',
  'containerd',
  'runc',
  'cni-plugins',
  'flanneld',
  'kube-router',
  'age',
  'crictl',
  'image-coredns',
  'image-metrics-server',
] as const satisfies readonly ArtefactName[];

export type VersionedArtifact = (typeof VERSIONED_ARTIFACTS)[number];

export type VersionOverrides = Readonly<Partial<Record<VersionedArtifact, string>>>;
