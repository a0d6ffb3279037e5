import { X509Certificate, createPrivateKey, type webcrypto } from 'node:crypto';
import type { Extension, Name, X509Certificate as X509 } from '@peculiar/x509';
import { SlipwayError } from '../base/errors.ts';
import type { Authority } from './types.ts';
import { importSigningKey, keyIdentifier, loadX509, newKeyPair, serialNumber, signingAlgorithm, validity } from './x509.ts';

/** Ten years. */
const authorityDays = 3650;

/** By which the certificate of an authority is found; hex. Others count it in other ways than we do. */
export async function identifierOf(certificate: X509): Promise<string> {
  const x509 = await loadX509();
  const own = certificate.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId;
  return own ?? Buffer.from(await certificate.publicKey.getKeyIdentifier()).toString('hex');
}

/** What signs: the certificate and its key as PEM. */
export interface AuthorityPair {
  name: Authority;
  certificatePem: string;
  keyPem: string;
  /** The same authority as others have signed it, the one before it for instance: goes with every certificate. */
  bridgePem?: string | undefined;
}

/** The same, ready to sign many certificates: what is equal in all of them is made once, because the library is slow at it. */
export interface Signer extends AuthorityPair {
  key: webcrypto.CryptoKey;
  issuer: Name;
  extensions: { keyIdentifier: Extension; notAnAuthority: Extension; signatureOnly: Extension };
  /** Milliseconds since 1970. */
  notAfter: number;
}

/**
 * Makes a self-signed P-256 authority. `now` in milliseconds since 1970. One that takes the place of another one is signed by that, too: so its certificates
 * are good for clients that know only the one before, such as pods that have read it when they were started.
 */
export async function createAuthority(
  name: Authority,
  options: { cluster: string; now: number; generation?: number; before?: Signer },
): Promise<AuthorityPair & { notAfter: number }> {
  const x509 = await loadX509();
  const { publicDer, keyPem } = await newKeyPair();
  const { generation = 1, before } = options;
  const commonName = `slipway ${name} authority${generation === 1 ? '' : ` ${generation}`}`;
  const subject: Subject = {
    name: new x509.Name([{ O: [{ utf8String: options.cluster }] }, { CN: [{ utf8String: commonName }] }]),
    publicDer,
    keyIdentifier: keyIdentifier(publicDer),
    ...validity(options.now, authorityDays),
  };
  const certificatePem = await signedByItself(subject, keyPem);
  const bridgePem = before && (await signedBy(before, subject));
  return { name, certificatePem, keyPem, bridgePem, notAfter: subject.notAfter.getTime() };
}

/** Whom the certificate of an authority is about. */
export interface Subject {
  name: Name;
  /** SPKI. */
  publicDer: Buffer;
  /** Hex. */
  keyIdentifier: string;
  notBefore: Date;
  notAfter: Date;
}

/** Below it there is room for the one that will take its place. */
export const signedByItself = async (subject: Subject, keyPem: string): Promise<string> =>
  authorityCertificate(subject, { issuer: subject.name, key: await importSigningKey(keyPem), below: 1, notAfter: subject.notAfter });

export const signedBy = ({ issuer, key, extensions, notAfter }: Signer, subject: Subject): Promise<string> =>
  authorityCertificate(subject, {
    issuer,
    key,
    below: 0,
    notAfter: new Date(Math.min(notAfter, subject.notAfter.getTime())),
    more: [extensions.keyIdentifier],
  });

async function authorityCertificate(
  subject: Subject,
  by: { issuer: Name; key: webcrypto.CryptoKey; below: number; notAfter: Date; more?: Extension[] },
): Promise<string> {
  const x509 = await loadX509();
  const certificate = await x509.X509CertificateGenerator.create({
    serialNumber: serialNumber(),
    subject: subject.name,
    issuer: by.issuer,
    notBefore: subject.notBefore,
    notAfter: by.notAfter,
    publicKey: subject.publicDer,
    signingKey: by.key,
    signingAlgorithm,
    extensions: [
      new x509.BasicConstraintsExtension(true, by.below, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign | x509.KeyUsageFlags.digitalSignature, true),
      new x509.SubjectKeyIdentifierExtension(subject.keyIdentifier, false),
      ...(by.more ?? []),
    ],
  });
  return `${certificate.toString('pem')}\n`;
}

/** Imports an authority's key once for many signatures. Throws AUTHORITY_DAMAGED when key and certificate do not belong together. */
export async function signer(pair: AuthorityPair): Promise<Signer> {
  try {
    const certificate = new X509Certificate(pair.certificatePem);
    if (!certificate.checkPrivateKey(createPrivateKey(pair.keyPem))) throw new Error('the key does not match the certificate');
    const x509 = await loadX509();
    const parsed = new x509.X509Certificate(pair.certificatePem);
    return {
      ...pair,
      key: await importSigningKey(pair.keyPem),
      issuer: parsed.subjectName,
      extensions: {
        keyIdentifier: new x509.AuthorityKeyIdentifierExtension(await identifierOf(parsed), false),
        notAnAuthority: new x509.BasicConstraintsExtension(false, undefined, true),
        // keyEncipherment belongs to RSA key exchange only.
        signatureOnly: new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
      },
      notAfter: Date.parse(certificate.validTo),
    };
  } catch (cause) {
    throw new SlipwayError(`The ${pair.name} CA cannot be used`, {
      code: 'AUTHORITY_DAMAGED',
      category: 'failed',
      cause,
      hint: 'Restore the state directory from a copy.',
    });
  }
}
