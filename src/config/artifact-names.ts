/** The names of all artifacts in the catalog, which are the keys of spec.artifacts.overrides. */
export const ARTIFACT_NAMES = [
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
  'helm',
  'image-pause',
  'image-coredns',
  'image-metrics-server',
] as const;

export type ArtifactName = (typeof ARTIFACT_NAMES)[number];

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
] as const satisfies readonly ArtifactName[];

export type VersionedArtifact = (typeof VERSIONED_ARTIFACTS)[number];

export type VersionOverrides = Readonly<Partial<Record<VersionedArtifact, string>>>;
