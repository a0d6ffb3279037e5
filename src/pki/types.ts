/** The CAs of a cluster, one per purpose. `kubelet-client` is the one whose key is copied to the control planes. */
export const authorities = ['etcd', 'etcd-client', 'kubernetes', 'front-proxy', 'kubelet-client', 'kubelet-server'] as const;
export type CaName = (typeof authorities)[number];

export interface CertificateSpec {
  /** Unique on its host: `etcd-server`, `kube-apiserver`, ... */
  name: string;
  authority: CaName;
  commonName: string;
  organizations: readonly string[];
  usages: readonly ('server' | 'client')[];
  dnsNames: readonly string[];
  ipAddresses: readonly string[];
  /** Where the two files go on the host. */
  certificatePath: string;
  keyPath: string;
  owner: string;
  /**
   * A lifetime in days that belongs to this certificate, such as that of a kubeconfig. Without it and `maxDays`, it expires with its CA.
   */
  validDays?: number;
  /**
   * `pki.certificateDays`. Unlike `validDays`, a new value invalidates no signing request, because an external CA chooses the lifetime
   * itself.
   */
  maxDays?: number;
}

/** The state directory's record of an issued certificate. It contains neither the certificate nor the key. */
export interface Issued {
  /** sha256 of the specification it was issued for. */
  spec: string;
  /** The fields that the sha256 was made of, as text, so that a plan can name the one that changed. */
  issuedFor?: Readonly<Record<string, string>>;
  /** How often it was issued under this name, from 1. Part of the restart digest of components that cannot reload certificates. */
  generation: number;
  /** sha256 of the PEM files as delivered. */
  certificateSha256: string;
  keySha256: string;
  /** Milliseconds since 1970. */
  notAfter: number;
  /** The sha256 of the last predecessor that had expired when it was replaced. After an interruption, the host may still have that one. */
  endedSha256?: string;
}

/** The record of a CA's certificate and key. */
export interface CaRecord {
  generation: number;
  certificateSha256: string;
  /** Missing if the key is kept outside Slipway: see requests.ts. */
  keySha256?: string;
  /** The sha256 of this CA's cross-signed certificates: see createCa and adoptCa. */
  bridgeSha256?: string;
  /** Read from the hosts by `state recover`, which replaces it. Without `keySha256`, its key is lost. */
  recovered?: true;
  /** For an external CA: its display name, and the sha256 of the supplied certificate. */
  ca?: { name: string; sha256: string };
  /** Milliseconds since 1970. */
  notAfter: number;
}

/** A secret document: encryption key, service-account key pair. */
export interface SecretRecord {
  generation: number;
  sha256: string;
  /** When the previous generation was dropped, in milliseconds since 1970. */
  oldestSince?: number;
}

/** The active generation of a CA or key. During a rotation, `other` is its successor or predecessor: see rotation.ts. */
export type Rotating<T> = T & {
  /**
   * `since`: when it became `other`, in milliseconds since 1970. `settled`: when all hosts had reached this stage, for rotations that must
   * wait from then on.
   */
  other?: T & { since: number; settled?: number; dropped?: boolean };
};

/** The bundle of a CA's accepted certificates. `before` is the sha256 of the previous bundle. */
export interface Trust {
  generation: number;
  sha256: string;
  before: string;
}

/** A request for an externally signed certificate. Its key is generated locally. */
export interface Requested {
  /** Part of the names of its files. */
  generation: number;
  authority: CaName;
  /** Like `Issued.spec`, computed with the CA that will sign it. */
  spec: string;
  requestSha256: string;
  keySha256: string;
  /** Set once the signed certificate is imported. */
  certificateSha256?: string;
  notAfter?: number;
}

/** The plan's view of the state directory. */
export interface Inventory {
  /** A CA without `trust` was never rotated, so only its own certificate is accepted. */
  authorities: Partial<Record<CaName, Rotating<CaRecord> & { trust?: Trust }>>;
  /** Keyed `host/name`. */
  certificates: Readonly<Record<string, Issued>>;
  secrets: Readonly<Record<string, Rotating<SecretRecord>>>;
  /** Keyed `host/name`. */
  requests?: Readonly<Record<string, Requested>>;
}
