import { createHash, createPrivateKey, generateKeyPair, randomBytes, webcrypto, type KeyObject } from 'node:crypto';
import { promisify } from 'node:util';
import { DAY } from '../base/time.ts';

/**
 * Loads the library lazily, so that `--help` and `validate` save 60 ms. It throws unless reflect-metadata is loaded first
 * (PeculiarVentures/x509#57).
 */
export function loadX509(): Promise<typeof import('@peculiar/x509')> {
  loading ??= import('reflect-metadata').then(() => import('@peculiar/x509'));
  return loading;
}

let loading: Promise<typeof import('@peculiar/x509')> | undefined;

/** The signing key's own algorithm overrides `name`. */
export const signingAlgorithm = { name: 'ECDSA', hash: 'SHA-256' } as const;

const curves: Readonly<Record<string, string>> = { prime256v1: 'P-256', secp384r1: 'P-384', secp521r1: 'P-521' };

/**
 * The key's WebCrypto algorithm. Undefined for keys that a cluster CA must not have, because not all daemons and clients can verify their
 * signatures.
 */
export function algorithmOf({
  asymmetricKeyType: type,
  asymmetricKeyDetails: details,
}: KeyObject): { name: 'ECDSA'; namedCurve: string } | { name: 'RSASSA-PKCS1-v1_5'; hash: 'SHA-256' } | undefined {
  const namedCurve = curves[details?.namedCurve ?? ''];
  if (type === 'ec' && namedCurve) return { name: 'ECDSA', namedCurve };
  return type === 'rsa' && details!.modulusLength! >= 2048 ? { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' } : undefined;
}

/** A host whose clock is a little behind must accept what was just issued. */
const clockTolerance = 5 * 60 * 1000;

/**
 * A P-256 key: the public half as DER (SPKI), the private one as PEM (PKCS #8), which kube-apiserver, etcd, HAProxy and OpenSSL all read.
 */
export async function newKeyPair(): Promise<{ publicDer: Buffer; keyPem: string }> {
  const { publicKey, privateKey } = await promisify(generateKeyPair)('ec', {
    namedCurve: 'P-256',
    publicKeyEncoding: { type: 'spki', format: 'der' },
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
  });
  return { publicDer: publicKey, keyPem: privateKey };
}

/** For signing with the library, which wants a WebCrypto key. */
export function importSigningKey(keyPem: string): Promise<webcrypto.CryptoKey> {
  const key = createPrivateKey(keyPem);
  return webcrypto.subtle.importKey('pkcs8', key.export({ type: 'pkcs8', format: 'der' }), algorithmOf(key)!, false, ['sign']);
}

/** RFC 5280, 4.2.1.2, method 1, hex: SHA-1 of the point, which is the last 65 bytes of a P-256 SPKI. */
export function keyIdentifier(publicDer: Buffer): string {
  return createHash('sha1').update(publicDer.subarray(-65)).digest('hex');
}

/** Hex; positive, not zero and at most 20 octets (RFC 5280, 4.1.2.2). */
export function serialNumber(): string {
  const bytes = randomBytes(16);
  bytes[0] = (bytes[0]! & 0x7f) | 0x40;
  return bytes.toString('hex');
}

/** The validity period from `now` (milliseconds since 1970). Certificates count whole seconds, so the expiry is rounded up, never down. */
export function validity(now: number, days: number): { notBefore: Date; notAfter: Date } {
  const seconds = (milliseconds: number): Date => new Date(Math.ceil(milliseconds / 1000) * 1000);
  return { notBefore: seconds(now - clockTolerance), notAfter: seconds(now + days * DAY) };
}
