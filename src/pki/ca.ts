import { X509Certificate, createPrivateKey, type webcrypto } from 'node:crypto';
import type { Extension, Name, X509Certificate as X509 } from '@peculiar/x509';
import { SlipwayError } from '../base/errors.ts';
import type { CaName } from './types.ts';
import { importSigningKey, keyIdentifier, loadX509, newKeyPair, serialNumber, signingAlgorithm, validity } from './x509.ts';

/** Ten years. */
const authorityDays = 3650;

/** The CA certificate's key identifier, in hex. Its own is preferred, because other issuers compute it differently. */
export async function identifierOf(certificate: X509): Promise<string> {
  const x509 = await loadX509();
  const own = certificate.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId;
  return own ?? Buffer.from(await certificate.publicKey.getKeyIdentifier()).toString('hex');
}

/** A CA's certificate and key as PEM. */
export interface CaPair {
  name: CaName;
  certificatePem: string;
  keyPem: string;
  /** This CA cross-signed by others, such as its predecessor. Appended to every issued certificate. */
  bridgePem?: string | undefined;
}

/** A CA prepared for signing many certificates. Their common parts are built once, because the library is slow at it. */
export interface Signer extends CaPair {
  key: webcrypto.CryptoKey;
  issuer: Name;
  extensions: { keyIdentifier: Extension; notACa: Extension; signatureOnly: Extension };
  /** Milliseconds since 1970. */
  notAfter: number;
}

/**
 * Creates a self-signed P-256 CA. `now` is in milliseconds since 1970. A CA that replaces another (`before`) is also cross-signed by it, so
 * that clients that trust only the old CA accept the new certificates. Pods that read the CA at startup are such clients.
 */
export async function createCa(
  name: CaName,
  options: { cluster: string; now: number; generation?: number; before?: Signer },
): Promise<CaPair & { notAfter: number }> {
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
  const certificatePem = await selfSignedCertificate(subject, keyPem);
  const bridgePem = before && (await signedBy(before, subject));
  return { name, certificatePem, keyPem, bridgePem, notAfter: subject.notAfter.getTime() };
}

/** The subject of a CA certificate. */
export interface Subject {
  name: Name;
  /** SPKI. */
  publicDer: Buffer;
  /** Hex. */
  keyIdentifier: string;
  notBefore: Date;
  notAfter: Date;
}

/** A self-signed CA certificate. Its path length of 1 lets it cross-sign its successor. */
export const selfSignedCertificate = async (subject: Subject, keyPem: string): Promise<string> =>
  caCertificate(subject, { issuer: subject.name, key: await importSigningKey(keyPem), below: 1, notAfter: subject.notAfter });

export const signedBy = ({ issuer, key, extensions, notAfter }: Signer, subject: Subject): Promise<string> =>
  caCertificate(subject, {
    issuer,
    key,
    below: 0,
    notAfter: new Date(Math.min(notAfter, subject.notAfter.getTime())),
    more: [extensions.keyIdentifier],
  });

async function caCertificate(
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

/** Imports a CA key once for many signatures. Throws AUTHORITY_DAMAGED if the key does not match the certificate. */
export async function signer(pair: CaPair): Promise<Signer> {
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
        notACa: new x509.BasicConstraintsExtension(false, undefined, true),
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
