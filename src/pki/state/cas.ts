import { sha256Of } from '../../base/digest.ts';
import { bug } from '../../base/errors.ts';
import { createCa, signer, type Signer } from '../ca.ts';
import { adoptCa, certificatesIn, hasSameKey, unfit, type ImportedCa } from '../imported-ca.ts';
import { accepted, advanced, isInUse, issuerOf, nextStage, signsElsewhere } from '../rotation.ts';
import { caFileOf } from '../state-files.ts';
import { authorities, type CaName, type Inventory } from '../types.ts';
import type { Store } from './store.ts';

type StoredCa = NonNullable<Inventory['authorities'][CaName]>;

/** The CAs in a state directory. */
export interface Cas {
  recordOf(name: CaName): StoredCa;
  /** The certificate or key as PEM; by default that of the active generation. */
  read(name: CaName, part: 'crt' | 'key', record?: StoredCa): Promise<string>;
  /** The active generation's certificate as signed by the previous one, if there is one. */
  bridge(name: CaName): Promise<string | undefined>;
  acceptedCertificates(name: CaName): Promise<string>;
  signer(name: CaName): Promise<Signer>;
  /** Creates the CA if it does not exist. */
  ensure(name: CaName): Promise<void>;
  /** Uses an external CA: at once if nothing was issued yet, otherwise for the next generation. */
  offer(name: CaName, external: ImportedCa): Promise<void>;
  withdrawOffer(name: CaName): void;
  /** Moves the CA to the next stage of its rotation. The caller saves the inventory. */
  advance(name: CaName): Promise<void>;
}

export function casIn(store: Store): Cas {
  const { cluster, now } = store;
  /** Keyed by the digests of the files that each was loaded from, so none can become stale. */
  const signers = new Map<string, Promise<Signer>>();
  const offered = new Map<CaName, ImportedCa>();

  function recordOf(name: CaName): StoredCa {
    const record = store.inventory.authorities[name];
    if (record === undefined) throw bug(`The ${name} authority was used before it was made`);
    return record;
  }

  function setRecord(name: CaName, record: StoredCa): void {
    store.inventory = { ...store.inventory, authorities: { ...store.inventory.authorities, [name]: record } };
  }

  async function read(name: CaName, part: 'crt' | 'key', record: StoredCa = recordOf(name)): Promise<string> {
    const digest = part === 'crt' ? record.certificateSha256 : record.keySha256;
    if (digest === undefined) throw bug(`The key of the ${name} authority is kept elsewhere`);
    return (await store.read(caFileOf(name, record.generation, part), digest)).toString();
  }

  async function bridge(name: CaName): Promise<string | undefined> {
    const { generation, bridgeSha256 } = recordOf(name);
    if (bridgeSha256 === undefined) return undefined;
    return (await store.read(caFileOf(name, generation, 'bridge.crt'), bridgeSha256)).toString();
  }

  async function acceptedCertificates(name: CaName): Promise<string> {
    return (await Promise.all(accepted(recordOf(name)).map((record) => read(name, 'crt', record)))).join('');
  }

  async function signerOf(name: CaName): Promise<Signer> {
    const active = recordOf(name);
    const issuer = issuerOf(store.inventory, name) ?? active;
    const key = [name, issuer.certificateSha256, issuer.keySha256, active.bridgeSha256].join(' ');
    let loading = signers.get(key);
    if (loading === undefined) {
      loading = Promise.all([read(name, 'crt', issuer), read(name, 'key', issuer), bridge(name)]).then(
        ([certificatePem, keyPem, bridgePem]) => signer({ name, certificatePem, keyPem, bridgePem }),
      );
      signers.set(key, loading);
      loading.catch(() => signers.delete(key));
    }
    return loading;
  }

  /** `before`: the previous generation, which cross-signs the new one. */
  async function writeGeneration(name: CaName, generation: number, before?: Signer): Promise<StoredCa> {
    const external = offered.get(name);
    const { certificatePem, keyPem, bridgePem, notAfter } = external
      ? await adoptCa(external, { now: now(), before })
      : await createCa(name, { cluster, now: now(), generation, ...(before && { before }) });
    if (keyPem !== undefined) await store.write(caFileOf(name, generation, 'key'), keyPem);
    if (bridgePem !== undefined) await store.write(caFileOf(name, generation, 'bridge.crt'), bridgePem);
    await store.write(caFileOf(name, generation, 'crt'), certificatePem);
    return {
      generation,
      certificateSha256: sha256Of(certificatePem),
      ...(keyPem === undefined ? {} : { keySha256: sha256Of(keyPem) }),
      ...(bridgePem === undefined ? {} : { bridgeSha256: sha256Of(bridgePem) }),
      ...(external && { ca: external.ca }),
      notAfter,
    };
  }

  /** Two CAs with one key trust each other's clients: any API client could read etcd. */
  async function refuseSharedKey(name: CaName, { certificate }: ImportedCa): Promise<void> {
    for (const other of authorities.filter((each) => each !== name && store.inventory.authorities[each]))
      if (certificatesIn(await acceptedCertificates(other)).some((one) => hasSameKey(one, certificate)))
        throw unfit(name, `it is already used as the ${other} CA`, 'use a separate CA with its own key for each');
  }

  async function advance(name: CaName): Promise<void> {
    const current = recordOf(name);
    const crossSigner = async (): Promise<Signer | undefined> =>
      signsElsewhere(current) || current.notAfter <= now() ? undefined : signerOf(name);
    const added = nextStage(current) === 'add' ? await writeGeneration(name, current.generation + 1, await crossSigner()) : undefined;
    const { certificateSha256 } = current;
    const { trust = { generation: 1, sha256: certificateSha256, before: certificateSha256 }, ...record } = current;
    const next = advanced<StoredCa>(record, now(), added);
    setRecord(name, next);
    const sha256 = sha256Of(await acceptedCertificates(name));
    setRecord(name, {
      ...next,
      trust: sha256 === trust.sha256 ? trust : { generation: trust.generation + 1, sha256, before: trust.sha256 },
    });
  }

  return {
    recordOf,
    read,
    bridge,
    acceptedCertificates,
    advance,
    signer: signerOf,
    async ensure(name) {
      if (store.inventory.authorities[name] !== undefined) return;
      await store.lockUnchanged();
      setRecord(name, await writeGeneration(name, 1));
      await store.save();
    },
    async offer(name, external) {
      await refuseSharedKey(name, external);
      offered.set(name, external);
      if (isInUse(store.inventory)) return;
      await store.lockUnchanged();
      const record = await writeGeneration(name, (store.inventory.authorities[name]?.generation ?? 0) + 1);
      await store.replace({ ...store.inventory, authorities: { ...store.inventory.authorities, [name]: record } });
    },
    withdrawOffer: (name) => void offered.delete(name),
  };
}
