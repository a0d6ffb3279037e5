import { join } from 'node:path';
import { sha256Of } from '../../base/digest.ts';
import { makePrivateDirectory } from '../private-files.ts';
import { answersIn, requestCertificate } from '../requests.ts';
import { nextSigner } from '../rotation.ts';
import { requestFile } from '../state-files.ts';
import { specDigest } from '../status.ts';
import type { CertificateSpec, Requested } from '../types.ts';
import type { Cas } from './cas.ts';
import type { Store } from './store.ts';

/** The signing request for the certificate `key` (`host/name`), as PEM. An open request for the same spec is reused. */
export async function ensureRequest(store: Store, key: string, spec: CertificateSpec): Promise<string> {
  const { authority } = spec;
  const existing = store.inventory.requests?.[key];
  const digest = specDigest(spec, nextSigner(store.inventory, authority)!.generation);
  if (existing?.spec === digest && existing.certificateSha256 === undefined) return readRequest(store, key, existing);
  await store.lockUnchanged();
  await makePrivateDirectory(join(store.directory, 'requests'));
  const { requestPem, keyPem } = await requestCertificate(spec);
  const generation = (existing?.generation ?? 0) + 1;
  await store.write(requestFile(key, generation, 'key'), keyPem);
  await store.write(requestFile(key, generation, 'csr'), requestPem);
  const request = { generation, authority, spec: digest, requestSha256: sha256Of(requestPem), keySha256: sha256Of(keyPem) };
  await store.replace({ ...store.inventory, requests: { ...store.inventory.requests, [key]: request } });
  return requestPem;
}

export async function openRequests(store: Store): Promise<Map<string, string>> {
  const open = Object.entries(store.inventory.requests ?? {}).filter(([, { certificateSha256 }]) => certificateSha256 === undefined);
  return new Map(await Promise.all(open.map(async ([key, request]) => [key, await readRequest(store, key, request)] as const)));
}

/** Stores externally signed certificates with their requests, all or none, and returns their keys. */
export async function importSigned(store: Store, cas: Cas, files: ReadonlyMap<string, string>): Promise<string[]> {
  const asked = await Promise.all(
    Object.entries(store.inventory.requests ?? {}).map(async ([key, request]) => {
      const signer = nextSigner(store.inventory, request.authority)!;
      return { key, requestPem: await readRequest(store, key, request), signerPem: await cas.read(request.authority, 'crt', signer) };
    }),
  );
  const certificates = await answersIn(files, { asked, now: store.now() });
  await store.lockUnchanged();
  const signed = new Map<string, Requested>();
  for (const [key, certificate] of certificates) {
    const request = store.inventory.requests![key]!;
    const pem = `${certificate.toString().trimEnd()}\n`;
    await store.write(requestFile(key, request.generation, 'crt'), pem);
    signed.set(key, { ...request, certificateSha256: sha256Of(pem), notAfter: Date.parse(certificate.validTo) });
  }
  await store.replace({ ...store.inventory, requests: { ...store.inventory.requests, ...Object.fromEntries(signed) } });
  return [...signed.keys()];
}

async function readRequest(store: Store, key: string, { generation, requestSha256 }: Requested): Promise<string> {
  return (await store.read(requestFile(key, generation, 'csr'), requestSha256)).toString();
}
