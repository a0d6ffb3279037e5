import { dirname, join, resolve } from 'node:path';
import type { Cipher } from './cipher.ts';
import type { ImportedCa } from './imported-ca.ts';
import { issueCertificate, type IssuedPair } from './issue.ts';
import type { Rotatable } from './rotation.ts';
import { makers, type SecretName } from './secrets.ts';
import { readStateFiles } from './state-files.ts';
import { casIn } from './state/cas.ts';
import { certificatesOf } from './state/certificates.ts';
import { decryptFiles, encryptFiles, importFiles, rollBack } from './state/rewrite.ts';
import { advanceRotation, settleRotation } from './state/rotate.ts';
import { acceptedSecrets, ensureSecret, readSecret, type Generate } from './state/secrets.ts';
import { ensureRequest, importSigned, openRequests } from './state/signing-requests.ts';
import { openStore, type StateOptions } from './state/store.ts';
import type { CaName, CertificateSpec, Inventory, Issued } from './types.ts';

export type { StateOptions };

/**
 * A cluster's state directory. Calls that change it take the directory's lock (STATE_LOCKED) and hold it until `close`;
 * they refuse when another process has changed the directory since it was read (STATE_CHANGED).
 */
export interface State {
  readonly directory: string;
  /** Warnings for the operator, such as about files that others can read. */
  readonly warnings: readonly string[];
  inventory(): Inventory;
  /** Takes the lock now. Afterwards `inventory` is what is on disk; `changed` tells whether it differs from what was read before. */
  lock(): Promise<{ changed: boolean }>;
  /**
   * Takes the lock before a plan is confirmed, so that the plan stays valid. A directory that does not exist is only tested for write
   * access. Also throws STATE_UNWRITABLE (refused).
   */
  claim(): Promise<void>;
  /** Creates the CA if it does not exist. */
  createCa(name: CaName): Promise<void>;
  /** Creates the secret if it does not exist. */
  createSecret(name: SecretName): Promise<void>;
  /** The secret stored under `name`. If it does not exist, `make` generates it once. */
  secretDocument(name: string, make: Generate): Promise<Buffer>;
  /** Issues a certificate, records it in the inventory, and returns it. Many calls at once cost few writes. */
  issue(host: string, spec: CertificateSpec): Promise<IssuedPair>;
  /** Records certificates that hosts already have, by `host/name`. */
  recordCertificates(found: Readonly<Record<string, Issued>>): Promise<void>;
  /** Issues a certificate for this run only, without recording it. */
  lend(spec: CertificateSpec): Promise<IssuedPair>;
  /**
   * Uses an external CA: at once if nothing was issued yet, otherwise from its next rotation on. Throws CA_UNFIT (usage) if another CA of
   * this cluster has the same key.
   */
  installCa(name: CaName, given: ImportedCa): Promise<void>;
  /** The CSR for signing this certificate externally, as PEM. The same CSR is returned until it is signed. */
  request(host: string, spec: CertificateSpec): Promise<string>;
  /** The CSRs that are not signed yet, by `host/name`. */
  openRequests(): Promise<Map<string, string>>;
  /**
   * Imports externally signed certificates, all or none, and returns their names. `issue` then returns them. `files`: PEM by file name.
   * Throws CERTIFICATE_UNFIT (usage).
   */
  takeSigned(files: ReadonlyMap<string, string>): Promise<string[]>;
  /** What this process has issued. It is kept only in memory. */
  issued(host: string, name: string): IssuedPair | undefined;
  /**
   * Moves each of these to the next stage of its rotation and regenerates the derived documents, all or none. Files that are no longer
   * needed are deleted.
   */
  advance(names: ReadonlySet<Rotatable>, documents: ReadonlyMap<string, () => Promise<string | Buffer>>): Promise<void>;
  /** Records that all hosts have reached the current stage of its rotation. */
  settle(name: Rotatable): Promise<void>;
  secretBytes(name: string): Promise<Buffer>;
  /** All accepted generations of a secret, the active one first. */
  secretsInUse(name: Rotatable): Promise<{ generation: number; bytes: Buffer }[]>;
  /** All accepted certificates of the CA. */
  caCertificate(name: CaName): Promise<string>;
  /** The certificate of the CA's active generation. */
  signingCertificate(name: CaName): Promise<string>;
  caKey(name: CaName): Promise<string>;
  /** All files that the cluster needs, by name and decrypted. */
  files(): Promise<Map<string, Buffer>>;
  /** Imports another operator's copy. After an interruption, the inventory still matches the files. */
  takeOver(files: ReadonlyMap<string, Buffer>): Promise<void>;
  /** Rolls back to an earlier result of `files()`. Only safe if no host has received anything newer. */
  putBack(files: ReadonlyMap<string, Buffer>): Promise<void>;
  /** Encrypts private keys and secrets, now and in future. `keyFile` is stored with them, to open the directory later. */
  encrypt(keyFile: Buffer, cipher: Cipher): Promise<void>;
  /** Reverses `encrypt`. */
  decrypt(): Promise<void>;
  /** Waits for writes and releases the lock. */
  close(): Promise<void>;
}

/** The state directory is next to the cluster file, one per cluster name. */
export function stateDirectory(clusterFile: string, cluster: string): string {
  return join(dirname(resolve(clusterFile)), `${cluster}.state`);
}

/**
 * Reads the state directory without writing to it; a missing one is empty. Every key in the inventory is checked against its digest, so
 * that no plan is based on a damaged directory.
 *
 * The inventory is the source of truth. Keys are written before it, under names that include their generation, so a key from a killed
 * process is either complete or unlisted and written again. Throws STATE_DAMAGED, STATE_UNREADABLE, STATE_TOO_NEW,
 * STATE_OF_ANOTHER_CLUSTER.
 */
export async function openState(directory: string, options: StateOptions): Promise<State> {
  const store = await openStore(directory, options);
  const { serially } = store;
  const cas = casIn(store);
  const certificates = certificatesOf(store, cas);
  return {
    directory,
    warnings: store.warnings,
    inventory: certificates.snapshot,
    lock: store.lock,
    claim: store.claim,
    close: store.close,

    createCa: (name) => serially(() => cas.ensure(name)),
    installCa: (name, given) => serially(() => cas.offer(name, given)),
    caCertificate: cas.acceptedCertificates,
    signingCertificate: (name) => cas.read(name, 'crt'),
    caKey: (name) => cas.read(name, 'key'),

    createSecret: async (name) => void (await serially(() => ensureSecret(store, name, makers[name]))),
    secretDocument: (name, make) => serially(() => ensureSecret(store, name, make)),
    secretBytes: (name) => readSecret(store, name),
    secretsInUse: (name) => acceptedSecrets(store, name),

    issue: (host, spec) => certificates.issue(`${host}/${spec.name}`, spec),
    issued: (host, name) => certificates.issued(`${host}/${name}`),
    lend: async (spec) => issueCertificate(spec, await cas.signer(spec.authority), { now: store.now() }),
    recordCertificates: (found) =>
      serially(async () => {
        await store.lockUnchanged();
        await store.replace({ ...store.inventory, certificates: { ...store.inventory.certificates, ...found } });
      }),

    request: (host, spec) => serially(() => ensureRequest(store, `${host}/${spec.name}`, spec)),
    openRequests: () => openRequests(store),
    takeSigned: (files) => serially(() => importSigned(store, cas, files)),

    advance: (names, documents) => serially(() => advanceRotation(store, cas, { names, documents })),
    settle: (name) => serially(() => settleRotation(store, cas, name)),

    files: () => readStateFiles(directory, { cluster: store.cluster, cipher: store.cipher }),
    takeOver: (files) => importFiles(store, files),
    putBack: (files) => serially(() => rollBack(store, files)),
    encrypt: (keyFile, cipher) => encryptFiles(store, keyFile, cipher),
    decrypt: () => decryptFiles(store),
  };
}
