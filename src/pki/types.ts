/** The certificate authorities of a cluster; each signs one kind of trust. `kubelet-client` is the one whose key goes to the control planes. */
export const authorities = ['etcd', 'etcd-client', 'kubernetes', 'front-proxy', 'kubelet-client', 'kubelet-server'] as const;
export type Authority = (typeof authorities)[number];

export interface CertificateSpec {
  /** Unique on its host: `etcd-server`, `kube-apiserver`, ... */
  name: string;
  authority: Authority;
  commonName: string;
  organizations: readonly string[];
  usages: readonly ('server' | 'client')[];
  dnsNames: readonly string[];
  ipAddresses: readonly string[];
  /** Where the two files go on the host. */
  certificatePath: string;
  keyPath: string;
  owner: string;
  /** A lifetime in days that belongs to this certificate, such as that of a kubeconfig. Without it and `maxDays`, it expires with its CA. */
  validDays?: number;
  /** `pki.certificateDays`. Unlike `validDays`, a new value invalidates no signing request, because an external CA chooses the lifetime itself. */
  maxDays?: number;
}

/** What the operator knows of something issued: never its bytes. Kept in the state directory. */
export interface Issued {
  /** sha256 of the specification it was issued for. */
  spec: string;
  /** The fields that the sha256 was made of, as text, so that a plan can name the one that changed. */
  issuedFor?: Readonly<Record<string, string>>;
  /** Counts issues under this name, from 1; part of the restart digest of what cannot reload. */
  generation: number;
  /** sha256 of the PEM files as delivered. */
  certificateSha256: string;
  keySha256: string;
  /** Milliseconds since 1970. */
  notAfter: number;
  /** sha256 of the last certificate before it that had ended when it was replaced: after an interruption the host may have that one still. */
  endedSha256?: string;
}

/** The certificate of an authority, and its key. */
export interface AuthorityRecord {
  generation: number;
  certificateSha256: string;
  /** Missing where the key is kept elsewhere: see requests.ts. */
  keySha256?: string;
  /** Of the same authority as others have signed it: see createAuthority and adoptAuthority. */
  bridgeSha256?: string;
  /** Read from the hosts by `state recover`, which replaces it. Without `keySha256`, its key is lost. */
  recovered?: true;
  /** Where somebody else has made it: what people call it, and the sha256 of the certificate that they gave. */
  ca?: { name: string; sha256: string };
  /** Milliseconds since 1970. */
  notAfter: number;
}

/** A secret document: encryption key, service-account key pair. */
export interface SecretRecord {
  generation: number;
  sha256: string;
  /** When the one before it was dropped, in milliseconds since 1970. */
  oldestSince?: number;
}

/** What signs or encrypts; while it is replaced with the one that will, or that did until then: see rotation.ts. */
export type Rotating<T> = T & {
  /** `since`: when it came to be the other one, in milliseconds since 1970. `settled`: when all hosts were seen to know that, where a rotation waits then. */
  other?: T & { since: number; settled?: number; dropped?: boolean };
};

/** The certificates of an authority that are accepted, as one file. `before`: what it was. */
export interface Trust {
  generation: number;
  sha256: string;
  before: string;
}

/** A certificate that is signed elsewhere, and its key, which is made here. */
export interface Requested {
  /** Part of the names of its files. */
  generation: number;
  authority: Authority;
  /** As in Issued, with the authority that is to sign. */
  spec: string;
  requestSha256: string;
  keySha256: string;
  /** Of what came back. */
  certificateSha256?: string;
  notAfter?: number;
}

/** The plan's view of the state directory. */
export interface Inventory {
  /** Without `trust` it was never replaced: its certificate is what is accepted. */
  authorities: Partial<Record<Authority, Rotating<AuthorityRecord> & { trust?: Trust }>>;
  /** Keyed `host/name`. */
  certificates: Readonly<Record<string, Issued>>;
  secrets: Readonly<Record<string, Rotating<SecretRecord>>>;
  /** Keyed `host/name`. */
  requests?: Readonly<Record<string, Requested>>;
}
