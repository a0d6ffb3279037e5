import pLimit from 'p-limit';
import { sha256Of } from '../../base/digest.ts';
import { issueCertificate, type IssuedPair } from '../issue.ts';
import { issuerOf, signsElsewhere } from '../rotation.ts';
import { requestFile } from '../state-files.ts';
import { answerTo, expiryJitterDays, keyLost, specDigest, specFields, unsigned } from '../status.ts';
import type { CertificateSpec, Inventory, Issued } from '../types.ts';
import type { Cas } from './cas.ts';
import type { Store } from './store.ts';

/**
 * Node.js handles all finished crypto jobs in one turn of its event loop. Without a limit, the certificates of a thousand hosts would block
 * timers for half a minute, and the hosts would drop their locks for lack of heartbeats.
 */
const CONCURRENCY = 16;

/** Issues certificates and records them in the inventory. Keys are `host/name`. */
export interface Certificates {
  issue(key: string, spec: CertificateSpec): Promise<IssuedPair>;
  /** What this process has issued. */
  issued(key: string): IssuedPair | undefined;
  /** The current inventory, which later calls of `issue` leave unchanged. */
  snapshot(): Inventory;
}

export function certificatesOf(store: Store, cas: Cas): Certificates {
  const { now } = store;
  const pairs = new Map<string, IssuedPair>();
  const limit = pLimit(CONCURRENCY);
  /**
   * Records that no snapshot shares, and that can be changed in place. Copying thousands for each certificate would take quadratic time.
   */
  let unshared: Record<string, Issued> | undefined;

  function record(key: string, spec: CertificateSpec, pair: IssuedPair): void {
    const caGeneration = cas.recordOf(spec.authority).generation;
    const previous = store.inventory.certificates[key];
    const endedSha256 = previous && (previous.notAfter <= now() ? previous.certificateSha256 : previous.endedSha256);
    if (unshared === undefined || unshared !== store.inventory.certificates) {
      unshared = { ...store.inventory.certificates };
      store.inventory = { ...store.inventory, certificates: unshared };
    }
    unshared[key] = {
      spec: specDigest(spec, caGeneration),
      issuedFor: specFields(spec, caGeneration),
      generation: (previous?.generation ?? 0) + 1,
      certificateSha256: sha256Of(pair.certificatePem),
      keySha256: sha256Of(pair.keyPem),
      notAfter: pair.notAfter,
      ...(endedSha256 && { endedSha256 }),
    };
  }

  async function externallySigned(key: string, spec: CertificateSpec): Promise<IssuedPair> {
    const signer = cas.recordOf(spec.authority);
    if (signer.recovered) throw keyLost(spec.authority);
    const signed = answerTo(store.inventory, { key, spec, signer, now: now() });
    if (signed === undefined) throw unsigned([key]);
    const certificate = await store.read(requestFile(key, signed.generation, 'crt'), signed.certificateSha256);
    const keyPem = (await store.read(requestFile(key, signed.generation, 'key'), signed.keySha256)).toString();
    return { certificatePem: `${certificate.toString()}${(await cas.bridge(spec.authority)) ?? ''}`, keyPem, notAfter: signed.notAfter };
  }

  return {
    async issue(key, spec) {
      await store.lockUnchanged();
      const pair = signsElsewhere(issuerOf(store.inventory, spec.authority))
        ? await externallySigned(key, spec)
        : await limit(async () =>
            issueCertificate(spec, await cas.signer(spec.authority), { now: now(), earlier: expiryJitterDays(key, spec) }),
          );
      record(key, spec, pair);
      pairs.set(key, pair);
      // Each save writes the whole inventory, so it waits for the queued certificates.
      await limit(() => {});
      await store.save();
      return pair;
    },
    issued: (key) => pairs.get(key),
    snapshot() {
      unshared = undefined;
      return store.inventory;
    },
  };
}
