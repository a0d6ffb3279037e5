import { existsSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import pLimit from 'p-limit';
import { sha256Of } from '../base/digest.ts';
import { bug, isSlipwayError } from '../base/errors.ts';
import { tryReplacing } from '../base/writable.ts';
import { createAuthority, signer, type Signer } from './authorities.ts';
import type { Cipher } from './cipher.ts';
import { adoptAuthority, certificatesIn, hasSameKey, unfit, type GivenAuthority } from './given.ts';
import { formatInventory, parseInventory } from './inventory.ts';
import { issueCertificate, type IssuedPair } from './issue.ts';
import { lockDirectory } from './lock.ts';
import { makePrivateDirectory, removeTemporaryFiles, writePrivateFile } from './private-files.ts';
import { makers, type SecretName } from './secrets.ts';
import { answersIn, requestCertificate } from './requests.ts';
import { accepted, advanced, isInUse, isSecret, issuerOf, nextSigner, nextStage, signsElsewhere, type Rotatable } from './rotation.ts';
import { answerTo, endsEarlier, keyLost, specDigest, specFields, unsigned } from './status.ts';
import {
  authorityFile,
  changedMeanwhile,
  examine,
  filesOf,
  INVENTORY,
  KEY_FILE,
  readChecked,
  readInventory,
  readKeyFile,
  readStateFiles,
  removeStateFile,
  requestFile,
  sealFiles,
  secretFile,
  unsealFiles,
  unwritable,
  writeStateFile,
} from './state-files.ts';
import {
  authorities,
  type Authority,
  type AuthorityRecord,
  type CertificateSpec,
  type Inventory,
  type Issued,
  type Requested,
  type Rotating,
  type SecretRecord,
} from './types.ts';

/**
 * What the operator keeps of a cluster. Changing calls take the directory's lock (STATE_LOCKED) and hold it until `close`;
 * they refuse when another process has changed the directory since it was read (STATE_CHANGED).
 */
export interface State {
  readonly directory: string;
  /** Sentences for the operator, e.g. about files that others can read. */
  readonly warnings: readonly string[];
  inventory(): Inventory;
  /** Takes the lock now. Afterwards `inventory` is what is on disk; `changed` tells whether it differs from what was read before. */
  lock(): Promise<{ changed: boolean }>;
  /**
   * For a plan that was made from what was read, before anybody agrees to it: takes the lock, so that nobody changes the directory any more. One that is not
   * there yet is not made, only tried. Throws STATE_UNWRITABLE (refused) too.
   */
  claim(): Promise<void>;
  /** Makes the authority when there is none yet. */
  createAuthority(name: Authority): Promise<void>;
  /** Makes the secret when there is none yet. */
  createSecret(name: SecretName): Promise<void>;
  /** The bytes kept under `name`; made once by `make` when there are none yet. */
  secretDocument(name: string, make: () => Made): Promise<Buffer>;
  /** Issues a certificate, records it in the inventory, and returns it. Many calls at once cost few writes. */
  issue(host: string, spec: CertificateSpec): Promise<IssuedPair>;
  /** Records certificates that hosts already have, by `host/name`. */
  recordCertificates(found: Readonly<Record<string, Issued>>): Promise<void>;
  /** Issues a certificate that nobody needs after this run: it is recorded nowhere. */
  lend(spec: CertificateSpec): Promise<IssuedPair>;
  /**
   * An authority that somebody else has made signs: from now on where nothing was issued yet, else from the stages on that its rotation goes through. Throws
   * CA_UNFIT (usage) when it signs for another authority of this cluster.
   */
  useAuthority(name: Authority, given: GivenAuthority): Promise<void>;
  /** The request to sign this certificate elsewhere, as PEM: the same until it is answered. */
  request(host: string, spec: CertificateSpec): Promise<string>;
  /** Requests without an answer, by `host/name`. */
  openRequests(): Promise<Map<string, string>>;
  /**
   * Takes certificates that were signed elsewhere, all or none; `issue` gives them out. Returns their names. `files`: by name, PEM. Throws CERTIFICATE_UNFIT
   * (usage).
   */
  takeSigned(files: ReadonlyMap<string, string>): Promise<string[]>;
  /** What this process has issued; nothing keeps it longer. */
  issued(host: string, name: string): IssuedPair | undefined;
  /**
   * Takes each of these one stage further in its rotation, and makes anew what is derived from it, by name: all of it or nothing. What no stage needs any
   * more is deleted.
   */
  advance(names: ReadonlySet<Rotatable>, documents: ReadonlyMap<string, () => Promise<string | Buffer>>): Promise<void>;
  /** Notes that all hosts have come to the stage at which its rotation is. */
  settle(name: Rotatable): Promise<void>;
  secretBytes(name: string): Promise<Buffer>;
  /** What is accepted of a secret that is being replaced, the one in use first. */
  secretsInUse(name: Rotatable): Promise<{ generation: number; bytes: Buffer }[]>;
  /** Every certificate of the authority that is accepted. */
  authorityCertificate(name: Authority): Promise<string>;
  /** The one that signs. */
  signingCertificate(name: Authority): Promise<string>;
  authorityKey(name: Authority): Promise<string>;
  /** Everything in it that the cluster cannot do without, by name and in the clear. */
  files(): Promise<Map<string, Buffer>>;
  /** Becomes what somebody else has made of it. Wherever this ends, the inventory fits what is there. */
  takeOver(files: ReadonlyMap<string, Buffer>): Promise<void>;
  /** Makes the directory what it was when `files()` gave these. Only for what no host has got since. */
  putBack(files: ReadonlyMap<string, Buffer>): Promise<void>;
  /** From now on private keys and secrets lie there only as the cipher writes them. `keyFile` is kept beside them, for whoever opens it next. */
  encrypt(keyFile: Buffer, cipher: Cipher): Promise<void>;
  /** The inverse. */
  decrypt(): Promise<void>;
  /** Waits for writes and releases the lock. */
  close(): Promise<void>;
}

/**
 * Certificates that are made at a time. Node.js takes all that its threads have finished in one turn of its loop: with those of a thousand hosts no timer
 * would run for half a minute, and the hosts would give up their locks for want of heartbeats.
 */
const ISSUED_AT_ONCE = 16;

type Made = string | Buffer | Promise<string | Buffer>;

export interface StateOptions {
  /** metadata.name of the cluster file. */
  cluster: string;
  /** Milliseconds since 1970; default: the machine's clock. */
  now?: () => number;
  /** Of a directory that is encrypted. */
  cipher?: Cipher | undefined;
}

/** Beside the cluster file, one per cluster name. */
export function stateDirectory(clusterFile: string, cluster: string): string {
  return join(dirname(resolve(clusterFile)), `${cluster}.state`);
}

/**
 * Reads the state directory and writes nothing; one that does not exist is empty. Every key that the inventory names is read and
 * compared with its digest, so that a plan never stands on a damaged directory.
 *
 * The inventory is what counts: keys are written before it under names that carry their generation, so whatever a killed process
 * left is either complete or in no inventory and written again. Throws STATE_DAMAGED, STATE_UNREADABLE, STATE_TOO_NEW,
 * STATE_OF_ANOTHER_CLUSTER.
 */
export async function openState(directory: string, options: StateOptions): Promise<State> {
  const now = options.now ?? Date.now;
  let { cipher } = options;
  const at = (name: string): string => join(directory, name);
  const path = {
    inventory: at(INVENTORY),
    authorities: at('authorities'),
    secrets: at('secrets'),
    requests: at('requests'),
  };
  const fresh = new Map<string, IssuedPair>();
  const issuing = pLimit(ISSUED_AT_ONCE);
  const signers = new Map<Authority, Promise<Signer>>();
  const offered = new Map<Authority, GivenAuthority>();
  let text = await readInventory(directory);
  let inventory = parse(text);
  let unseen: Record<string, Issued> | undefined;
  const warnings = await examine(directory, inventory, cipher);
  let locking: Promise<{ changed: boolean; release: () => Promise<void> }> | undefined;
  let changeSeen = false;
  let turn: Promise<unknown> = Promise.resolve();
  let waitingWrite: Promise<void> | undefined;
  let lastWrite: Promise<void> = Promise.resolve();

  function parse(source: string | undefined): Inventory {
    return source === undefined
      ? { authorities: {}, certificates: {}, secrets: {} }
      : parseInventory(source, { cluster: options.cluster, file: path.inventory });
  }

  async function takeLock(): Promise<{ changed: boolean; release: () => Promise<void> }> {
    await makePrivateDirectory(directory);
    const release = await lockDirectory(at('lock'));
    try {
      if (((await readKeyFile(directory)) === undefined) !== (cipher === undefined)) throw changedMeanwhile(directory);
      const current = await readInventory(directory);
      const changed = current !== text;
      if (changed) {
        inventory = parse(current);
        text = current;
        signers.clear();
        await examine(directory, inventory, cipher);
      }
      await prepare();
      return { changed, release };
    } catch (error) {
      await release();
      throw error;
    }
  }

  async function write(file: string, bytes: string | Buffer): Promise<void> {
    await writeStateFile(file, bytes, cipher).catch((error: unknown) => {
      throw unwritable(directory, error, 'failed');
    });
  }

  async function takeOver(files: ReadonlyMap<string, Buffer>): Promise<void> {
    await locked();
    for (const [name, bytes] of [...files].toSorted(([a], [b]) => Number(a === INVENTORY) - Number(b === INVENTORY))) {
      await makePrivateDirectory(dirname(at(name)));
      await write(at(name), bytes);
    }
  }

  /** An inventory exists before any key does: a directory with keys and without an inventory has lost it. */
  async function prepare(): Promise<void> {
    // The cluster file belongs in version control and its keys do not. A directory that was extracted from a backup has no such file yet.
    if (!existsSync(at('.gitignore'))) await writePrivateFile(at('.gitignore'), '*\n');
    if (text === undefined) await writeInventory();
    await tryReplacing(path.inventory);
    for (const part of [path.authorities, path.secrets]) {
      await makePrivateDirectory(part);
      await tryReplacing(join(part, 'new'));
      await removeTemporaryFiles(part);
    }
    await removeTemporaryFiles(directory);
    if (cipher) await sealFiles(directory, { inventory, cipher });
  }

  function locked(): Promise<{ changed: boolean; release: () => Promise<void> }> {
    locking ??= takeLock().catch((error: unknown) => {
      locking = undefined;
      throw isSlipwayError(error) ? error : unwritable(directory, error, 'refused');
    });
    return locking;
  }

  /** A change was planned from what was read: the first one must not meet something else. */
  async function ready(): Promise<void> {
    const { changed } = await locked();
    if (!changed || changeSeen) return;
    throw changedMeanwhile(path.inventory);
  }

  async function writeInventory(): Promise<void> {
    const next = formatInventory(options.cluster, inventory);
    if (next === text) return;
    await write(path.inventory, next);
    text = next;
  }

  /** All who wait while one write is under way share the next. */
  function record(): Promise<void> {
    waitingWrite ??= lastWrite = lastWrite
      .catch(() => undefined)
      .then(() => {
        waitingWrite = undefined;
        return writeInventory();
      });
    return waitingWrite;
  }

  /** Makers run one after the other, so that two callers never make the same thing. */
  function inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = turn.then(work);
    turn = result.catch(() => undefined);
    return result;
  }

  /** Copied when somebody has seen the last ones, not for each: a large cluster has thousands. */
  function noteCertificate(key: string, issued: Issued): void {
    if (unseen === undefined || unseen !== inventory.certificates) {
      unseen = { ...inventory.certificates };
      inventory = { ...inventory, certificates: unseen };
    }
    unseen[key] = issued;
  }

  async function makeSecret(name: string, make: () => Made): Promise<Buffer> {
    if (inventory.secrets[name] !== undefined) return secretBytes(name);
    if (!/^[a-z0-9][a-z0-9.-]*$/.test(name)) throw bug(`${name} cannot be the name of a secret`);
    await ready();
    const made = await newSecret(name, 1, make);
    inventory = { ...inventory, secrets: { ...inventory.secrets, [name]: made } };
    await record();
    return secretBytes(name);
  }

  async function makeNamedSecret(name: SecretName): Promise<Buffer> {
    return makeSecret(name, makers[name]);
  }

  async function secretBytes(name: string): Promise<Buffer> {
    const known = inventory.secrets[name];
    if (known === undefined) throw bug(`The secret ${name} was read before it was made`);
    return readChecked(at(secretFile(name, known.generation)), known.sha256, cipher);
  }

  function recordOf(name: Authority): Rotating<AuthorityRecord> {
    const known = inventory.authorities[name];
    if (known === undefined) throw bug(`The ${name} authority was used before it was made`);
    return known;
  }

  async function authorityText(name: Authority, part: 'crt' | 'key', record: AuthorityRecord = recordOf(name)): Promise<string> {
    const digest = part === 'crt' ? record.certificateSha256 : record.keySha256;
    if (digest === undefined) throw bug(`The key of the ${name} authority is kept elsewhere`);
    return (await readChecked(at(authorityFile(name, record.generation, part)), digest, cipher)).toString();
  }

  async function bridgeOf(name: Authority): Promise<string | undefined> {
    const { generation, bridgeSha256 } = recordOf(name);
    if (bridgeSha256 === undefined) return undefined;
    return (await readChecked(at(authorityFile(name, generation, 'bridge.crt')), bridgeSha256, cipher)).toString();
  }

  async function acceptedCertificates(name: Authority): Promise<string> {
    return (await Promise.all(accepted(recordOf(name)).map((record) => authorityText(name, 'crt', record)))).join('');
  }

  async function newAuthority(name: Authority, generation: number, before?: Signer): Promise<AuthorityRecord> {
    const given = offered.get(name);
    const { certificatePem, keyPem, bridgePem, notAfter } = given
      ? await adoptAuthority(given, { now: now(), before })
      : await createAuthority(name, { cluster: options.cluster, now: now(), generation, ...(before && { before }) });
    if (keyPem !== undefined) await write(at(authorityFile(name, generation, 'key')), keyPem);
    if (bridgePem !== undefined) await write(at(authorityFile(name, generation, 'bridge.crt')), bridgePem);
    await write(at(authorityFile(name, generation, 'crt')), certificatePem);
    return {
      generation,
      certificateSha256: sha256Of(certificatePem),
      ...(keyPem === undefined ? {} : { keySha256: sha256Of(keyPem) }),
      ...(bridgePem === undefined ? {} : { bridgeSha256: sha256Of(bridgePem) }),
      ...(given && { ca: given.ca }),
      notAfter,
    };
  }

  /** Two authorities with one key would be one: whoever may talk to the API could read etcd. */
  async function refuseShared(name: Authority, { certificate }: GivenAuthority): Promise<void> {
    for (const other of authorities.filter((each) => each !== name && inventory.authorities[each]))
      if (certificatesIn(await acceptedCertificates(other)).some((one) => hasSameKey(one, certificate)))
        throw unfit(name, `it is already used as the ${other} CA`, 'use a separate CA with its own key for each');
  }

  async function requestText(key: string, { generation, requestSha256 }: Requested): Promise<string> {
    return (await readChecked(at(requestFile(key, generation, 'csr')), requestSha256, cipher)).toString();
  }

  async function newRequest(key: string, spec: CertificateSpec): Promise<string> {
    const signer = nextSigner(inventory, spec.authority)!;
    const known = inventory.requests?.[key];
    const digest = specDigest(spec, signer.generation);
    if (known?.spec === digest && known.certificateSha256 === undefined) return requestText(key, known);
    await ready();
    await makePrivateDirectory(path.requests);
    const { requestPem, keyPem } = await requestCertificate(spec);
    const generation = (known?.generation ?? 0) + 1;
    await write(at(requestFile(key, generation, 'key')), keyPem);
    await write(at(requestFile(key, generation, 'csr')), requestPem);
    const { authority } = spec;
    const request = { generation, authority, spec: digest, requestSha256: sha256Of(requestPem), keySha256: sha256Of(keyPem) };
    await replace({ ...inventory, requests: { ...inventory.requests, [key]: request } });
    return requestPem;
  }

  /** What the inventory does not name any more is deleted. */
  async function replace(next: Inventory): Promise<void> {
    const before = inventory;
    inventory = next;
    await record();
    await removeUnnamed(before);
  }

  async function removeUnnamed(before: Inventory): Promise<void> {
    const kept = new Set(filesOf(inventory).map(({ name }) => name));
    for (const { name } of filesOf(before)) if (!kept.has(name)) await removeStateFile(at(name));
  }

  async function takeSigned(files: ReadonlyMap<string, string>): Promise<string[]> {
    const requests = Object.entries(inventory.requests ?? {});
    const asked = requests.map(async ([key, request]) => {
      const signer = nextSigner(inventory, request.authority)!;
      return { key, requestPem: await requestText(key, request), signerPem: await authorityText(request.authority, 'crt', signer) };
    });
    const answers = await answersIn(files, { asked: await Promise.all(asked), now: now() });
    await ready();
    const answered = new Map<string, Requested>();
    for (const [key, certificate] of answers) {
      const request = inventory.requests![key]!;
      const text = `${certificate.toString().trimEnd()}\n`;
      await write(at(requestFile(key, request.generation, 'crt')), text);
      answered.set(key, { ...request, certificateSha256: sha256Of(text), notAfter: Date.parse(certificate.validTo) });
    }
    await replace({ ...inventory, requests: { ...inventory.requests, ...Object.fromEntries(answered) } });
    return [...answered.keys()];
  }

  async function signedElsewhere(key: string, spec: CertificateSpec): Promise<IssuedPair> {
    if (recordOf(spec.authority).recovered) throw keyLost(spec.authority);
    const answer = answerTo(inventory, { key, spec, signer: recordOf(spec.authority), now: now() });
    if (answer === undefined) throw unsigned([key]);
    const certificate = await readChecked(at(requestFile(key, answer.generation, 'crt')), answer.certificateSha256);
    const keyPem = (await readChecked(at(requestFile(key, answer.generation, 'key')), answer.keySha256, cipher)).toString();
    return { certificatePem: `${certificate.toString()}${(await bridgeOf(spec.authority)) ?? ''}`, keyPem, notAfter: answer.notAfter };
  }

  async function newSecret(name: string, generation: number, make: () => Made): Promise<SecretRecord> {
    const bytes = Buffer.from(await make());
    await write(at(secretFile(name, generation)), bytes);
    return { generation, sha256: sha256Of(bytes) };
  }

  async function advanceAuthority(name: Authority): Promise<void> {
    const known = inventory.authorities[name]!;
    const vouching = async (): Promise<Signer | undefined> =>
      signsElsewhere(known) || known.notAfter <= now() ? undefined : signerOf(name);
    const made = nextStage(known) === 'add' ? await newAuthority(name, known.generation + 1, await vouching()) : undefined;
    const { certificateSha256 } = known;
    const { trust = { generation: 1, sha256: certificateSha256, before: certificateSha256 }, ...record } = known;
    const next = advanced<AuthorityRecord>(record, now(), made);
    inventory = { ...inventory, authorities: { ...inventory.authorities, [name]: next } };
    const digest = sha256Of(await acceptedCertificates(name));
    const changed = { generation: trust.generation + 1, sha256: digest, before: trust.sha256 };
    inventory = {
      ...inventory,
      authorities: { ...inventory.authorities, [name]: { ...next, trust: digest === trust.sha256 ? trust : changed } },
    };
  }

  async function advanceSecret(name: SecretName): Promise<void> {
    const known = inventory.secrets[name]!;
    const made = nextStage(known) === 'add' ? await newSecret(name, known.generation + 1, makers[name]) : undefined;
    const next = { ...advanced<SecretRecord>(known, now(), made), ...(nextStage(known) === 'drop' && { oldestSince: now() }) };
    inventory = { ...inventory, secrets: { ...inventory.secrets, [name]: next } };
  }

  async function remake(name: string, make: () => Made): Promise<void> {
    const known = inventory.secrets[name];
    if (known === undefined) return;
    const bytes = Buffer.from(await make());
    if (sha256Of(bytes) === known.sha256) return;
    const made = await newSecret(name, known.generation + 1, () => bytes);
    inventory = { ...inventory, secrets: { ...inventory.secrets, [name]: made } };
  }

  function signerOf(name: Authority): Promise<Signer> {
    const existing = signers.get(name);
    if (existing !== undefined) return existing;
    const loading = (async () =>
      signer({
        name,
        certificatePem: await authorityText(name, 'crt', issuerOf(inventory, name)),
        keyPem: await authorityText(name, 'key', issuerOf(inventory, name)),
        bridgePem: await bridgeOf(name),
      }))();
    signers.set(name, loading);
    loading.catch(() => signers.delete(name));
    return loading;
  }

  return {
    directory,
    warnings,
    inventory: () => {
      unseen = undefined;
      return inventory;
    },
    lock: async () => {
      const { changed } = await locked();
      changeSeen = true;
      return { changed };
    },
    claim: async () => {
      if (text !== undefined || (await readInventory(directory)) !== undefined) return ready();
      const there = await stat(directory).catch(() => undefined);
      await tryReplacing(there ? path.inventory : directory).catch((error: unknown) => {
        throw unwritable(directory, error, 'refused');
      });
    },
    createAuthority: (name) =>
      inTurn(async () => {
        if (inventory.authorities[name] !== undefined) return;
        await ready();
        const entry = await newAuthority(name, 1);
        inventory = { ...inventory, authorities: { ...inventory.authorities, [name]: entry } };
        await record();
      }),
    createSecret: async (name) => void (await inTurn(() => makeNamedSecret(name))),
    secretDocument: (name, make) => inTurn(() => makeSecret(name, make)),
    issue: async (host, spec) => {
      await ready();
      const key = `${host}/${spec.name}`;
      const pair = signsElsewhere(issuerOf(inventory, spec.authority))
        ? await signedElsewhere(key, spec)
        : await issuing(async () =>
            issueCertificate(spec, await signerOf(spec.authority), { now: now(), earlier: endsEarlier(key, spec) }),
          );
      const authorityGeneration = inventory.authorities[spec.authority]!.generation;
      const former = inventory.certificates[key];
      const endedSha256 = former && (former.notAfter <= now() ? former.certificateSha256 : former.endedSha256);
      const issued = {
        spec: specDigest(spec, authorityGeneration),
        issuedFor: specFields(spec, authorityGeneration),
        generation: (former?.generation ?? 0) + 1,
        certificateSha256: sha256Of(pair.certificatePem),
        keySha256: sha256Of(pair.keyPem),
        notAfter: pair.notAfter,
        ...(endedSha256 && { endedSha256 }),
      };
      noteCertificate(key, issued);
      fresh.set(key, pair);
      // Behind those that are waiting: every write is of the whole inventory.
      await issuing(() => {});
      await record();
      return pair;
    },
    recordCertificates: (found) =>
      inTurn(async () => {
        await ready();
        await replace({ ...inventory, certificates: { ...inventory.certificates, ...found } });
      }),
    lend: async (spec) => issueCertificate(spec, await signerOf(spec.authority), { now: now() }),
    issued: (host, name) => fresh.get(`${host}/${name}`),
    advance: (names, documents) =>
      inTurn(async () => {
        await ready();
        const before = inventory;
        try {
          for (const name of names) await (isSecret(name) ? advanceSecret(name) : advanceAuthority(name));
          for (const [name, make] of documents) await remake(name, make);
          await record();
        } catch (error) {
          inventory = before;
          throw error;
        }
        signers.clear();
        for (const name of names) if (!isSecret(name)) offered.delete(name);
        await removeUnnamed(before);
      }),
    settle: (name) =>
      inTurn(async () => {
        await ready();
        const part = isSecret(name) ? 'secrets' : 'authorities';
        const known = isSecret(name) ? inventory.secrets[name]! : recordOf(name);
        await replace({ ...inventory, [part]: { ...inventory[part], [name]: { ...known, other: { ...known.other, settled: now() } } } });
      }),
    useAuthority: (name, given) =>
      inTurn(async () => {
        await refuseShared(name, given);
        offered.set(name, given);
        if (isInUse(inventory)) return;
        await ready();
        const made = await newAuthority(name, (inventory.authorities[name]?.generation ?? 0) + 1);
        await replace({ ...inventory, authorities: { ...inventory.authorities, [name]: made } });
        signers.delete(name);
      }),
    request: (host, spec) => inTurn(() => newRequest(`${host}/${spec.name}`, spec)),
    openRequests: async () => {
      const open = Object.entries(inventory.requests ?? {}).filter(([, { certificateSha256 }]) => certificateSha256 === undefined);
      return new Map(await Promise.all(open.map(async ([key, request]) => [key, await requestText(key, request)] as const)));
    },
    takeSigned: (files) => inTurn(() => takeSigned(files)),
    secretBytes,
    secretsInUse: async (name) => {
      const known = inventory.secrets[name]!;
      const others = accepted<SecretRecord>(known).filter(({ generation }) => generation !== known.generation);
      return Promise.all(
        [known, ...others].map(async ({ generation, sha256: digest }) => ({
          generation,
          bytes: await readChecked(at(secretFile(name, generation)), digest, cipher),
        })),
      );
    },
    authorityCertificate: acceptedCertificates,
    signingCertificate: (name) => authorityText(name, 'crt'),
    authorityKey: (name) => authorityText(name, 'key'),
    files: () => readStateFiles(directory, { cluster: options.cluster, cipher }),
    takeOver,
    putBack: (files) =>
      inTurn(async () => {
        const since = inventory;
        await takeOver(files);
        text = files.get(INVENTORY)!.toString();
        inventory = parse(text);
        signers.clear();
        await removeUnnamed(since);
      }),
    encrypt: async (keyFile, by) => {
      await ready();
      await write(at(KEY_FILE), keyFile);
      cipher = by;
      await sealFiles(directory, { inventory, cipher });
    },
    decrypt: async () => {
      await ready();
      if (cipher) await unsealFiles(directory, { inventory, cipher });
      cipher = undefined;
    },
    close: async () => {
      await turn;
      await lastWrite.catch(() => undefined);
      const held = await locking?.catch(() => undefined);
      locking = undefined;
      await held?.release();
    },
  };
}
