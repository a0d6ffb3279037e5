export type Architecture = 'amd64' | 'arm64';

/** `all`: the same files for every architecture, such as a chart. */
export type ArtifactArchitecture = Architecture | 'all';

/** Some files of one upstream project at one version. Installed on hosts in /opt/slipway/NAME/VERSION/. */
export interface Artifact {
  /** `kube-apiserver`, `etcd`, `containerd`, `cni-plugins`, `image-coredns`, ... */
  name: string;
  version: string;
  arch: ArtifactArchitecture;
  /** Names of the files in it; binaries are 0755, image archives (`*.tar`) 0644. */
  files: readonly string[];
}

/** What cluster.lock records of an artifact. */
export interface LockedArtifact {
  name: string;
  version: string;
  arch: ArtifactArchitecture;
  /** Where the bytes came from: a URL, or `go:MODULE@VERSION (GOVERSION)`. */
  source: string;
  /** File name to sha256 (hex) of its bytes. */
  files: Readonly<Record<string, string>>;
}

export interface Lock {
  version: 1;
  artifacts: readonly LockedArtifact[];
}

/** What is uploaded to hosts: a tar of the artifact's files and SHA256SUMS, or its only file (see BareFile). Compressed once and cached. */
export interface Archive {
  path: string;
  size: number;
  /** sha256 of the archive file. */
  sha256: string;
  compression: 'zstd' | 'gzip';
  /** Undefined for a tar. */
  bare: BareFile | undefined;
}

/** The single file in an archive that has no tar. A host decompresses it directly, because piping through tar takes 50 % more CPU time. */
export interface BareFile {
  name: string;
  /** Octal. */
  mode: string;
  /** The digest of the uncompressed file. */
  sha256: string;
}

/** The digest that identifies an artifact on a host: the sha256 of its SHA256SUMS text (`<hex>  <name>\n`, sorted by name). */
export type ContentDigest = string;
