import { createPublicKey, generateKeyPairSync, randomBytes } from 'node:crypto';

/** The cluster secrets that Slipway generates. */
export type SecretName = 'encryption-key' | 'service-account.key';

export const makers: Readonly<Record<SecretName, () => string>> = {
  /** For secretbox: 32 random bytes, base64, no line end. */
  'encryption-key': () => randomBytes(32).toString('base64'),
  /** P-256: kube-apiserver signs tokens with ES256 then, which is far cheaper than RSA. */
  'service-account.key': () =>
    generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({ type: 'pkcs8', format: 'pem' }).toString(),
};

/** The public key as PEM, given a private or a public key. */
export const publicKeyOf = (key: Buffer): string => createPublicKey(key).export({ type: 'spki', format: 'pem' }).toString();
