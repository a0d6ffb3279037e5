import { createPrivateKey, X509Certificate, type KeyObject } from 'node:crypto';
import { SlipwayError } from '../base/errors.ts';
import { identifierOf, signedBy, selfSignedCertificate, type Signer, type Subject } from './ca.ts';
import type { CaName } from './types.ts';
import { algorithmOf, loadX509, validity } from './x509.ts';

/** A validated external CA. */
export interface ImportedCa {
  /** Its display name and fingerprint. */
  ca: { name: string; sha256: string };
  certificate: X509Certificate;
  /** PEM (PKCS #8). Undefined if the key is kept outside Slipway, and certificates are signed there. */
  keyPem: string | undefined;
  /** A self-signed certificate with the same key, if one was supplied. */
  anchor: X509Certificate | undefined;
  /** The CA and its intermediates without the root. Servers present them to clients that trust only the root. */
  chain: readonly X509Certificate[];
}

/** The contents of the supplied files. */
export interface ImportedCaFiles {
  /** The CA certificate, optionally followed by its issuers. */
  certificate: string;
  key?: string | undefined;
  /** Certificates up to a root, in any order. */
  chain?: string | undefined;
}

export const certificatesIn = (text: string): X509Certificate[] =>
  [...text.matchAll(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g)].map(([pem]) => new X509Certificate(pem));

const fingerprintOf = ({ fingerprint256 }: X509Certificate): string => fingerprint256.replaceAll(':', '').toLowerCase();

const isSelfSigned = (certificate: X509Certificate): boolean =>
  certificate.checkIssued(certificate) && certificate.verify(certificate.publicKey);

export const hasSameKey = (a: X509Certificate, b: X509Certificate): boolean => a.publicKey.equals(b.publicKey);

/** Checks that the supplied CA can be used as the cluster's CA `name`. `now` is in milliseconds since 1970. Throws CA_UNFIT (usage). */
export async function readImportedCa(name: CaName, files: ImportedCaFiles, now: number): Promise<ImportedCa> {
  const [certificate, ...above] = read('the certificate', () => certificatesIn(files.certificate));
  if (certificate === undefined) throw unfit(name, 'its file has no certificate', 'give a PEM file with --cert');
  const others = [...above, ...read('the chain', () => certificatesIn(files.chain ?? ''))].filter(
    (other) => fingerprintOf(other) !== fingerprintOf(certificate),
  );
  await refuseUnknownCa(name, certificate, now);
  const key = files.key === undefined ? undefined : read('the key', () => createPrivateKey(files.key!));
  if (key && !certificate.checkPrivateKey(key))
    throw unfit(name, 'the key does not match the certificate', 'give the key that belongs to it');
  if (!key && name === 'kubelet-client')
    throw unfit(
      name,
      'the control planes need its key: they renew kubelet client certificates automatically',
      'give the key with --key, or let Slipway manage this CA',
    );
  const anchor = [certificate, ...others].find(
    (one) => hasSameKey(one, certificate) && one.subject === certificate.subject && isSelfSigned(one),
  );
  if (!key && !anchor && name === 'kubernetes')
    throw unfit(
      name,
      'it is not self-signed: HAProxy on the nodes, and programs with OpenSSL in pods, do not trust it on its own',
      'add a self-signed certificate with the same key and name to --chain. Do not use your company root CA instead: hosts would accept any certificate issued under it',
    );
  return {
    ca: { name: commonNameOf(certificate), sha256: fingerprintOf(certificate) },
    certificate,
    keyPem: key?.export({ type: 'pkcs8', format: 'pem' }).toString(),
    anchor,
    chain: await chainOf(
      name,
      certificate,
      others.filter((one) => one !== anchor),
    ),
  };
}

/**
 * Converts an external CA to the form that the state directory stores. Hosts trust only this CA and never its issuers; otherwise the holder
 * of any certificate from the same company could impersonate any user. OpenSSL clients need a self-signed trust anchor for that, which is
 * created with the CA's key.
 */
export async function adoptCa(
  given: ImportedCa,
  { now, before }: { now: number; before?: Signer | undefined },
): Promise<{ certificatePem: string; keyPem: string | undefined; bridgePem: string | undefined; notAfter: number }> {
  const x509 = await loadX509();
  const { certificate, keyPem, chain, anchor = certificate } = given;
  const parsed = new x509.X509Certificate(certificate.raw);
  const ends = new Date(keyPem === undefined ? Math.min(endOf(certificate), endOf(anchor)) : endOf(certificate));
  const subject: Subject = {
    name: parsed.subjectName,
    publicDer: certificate.publicKey.export({ type: 'spki', format: 'der' }),
    keyIdentifier: await identifierOf(parsed),
    notBefore: validity(now, 0).notBefore,
    notAfter: ends,
  };
  const isNew = before !== undefined && !hasSameKey(new X509Certificate(before.certificatePem), certificate);
  // The cross-signed certificate goes first: OpenSSL uses only the first match, and pods trust only the previous CA.
  const others = [...(isNew ? [await signedBy(before, subject)] : []), ...chain.map(pemOf)].join('');
  return {
    certificatePem: keyPem === undefined ? pemOf(anchor) : await selfSignedCertificate(subject, keyPem),
    keyPem,
    bridgePem: others === '' ? undefined : others,
    notAfter: ends.getTime(),
  };
}

const pemOf = (certificate: X509Certificate): string => `${certificate.toString().trimEnd()}\n`;
const endOf = ({ validTo }: X509Certificate): number => Date.parse(validTo);

/** The common name, or the whole subject if there is none. */
function commonNameOf({ subject }: X509Certificate): string {
  return /^CN=(.*)$/m.exec(subject)?.[1] ?? subject.replaceAll('\n', ', ');
}

async function refuseUnknownCa(name: CaName, certificate: X509Certificate, now: number): Promise<void> {
  const x509 = await loadX509();
  const parsed = new x509.X509Certificate(certificate.raw);
  const refuse = (what: string, hint: string): never => {
    throw unfit(name, what, hint);
  };
  const another = 'have your company issue another one for this cluster';
  const keyUsages = parsed.getExtension(x509.KeyUsagesExtension)?.usages;
  if (keyUsages !== undefined && (keyUsages & x509.KeyUsageFlags.keyCertSign) === 0)
    refuse('it is not allowed to sign certificates (key usage)', another);
  if (!certificate.ca) refuse('it is not a CA (CA:FALSE)', 'give the certificate of a CA, such as an intermediate CA');
  const purposes = parsed.getExtension(x509.ExtendedKeyUsageExtension)?.usages.map(String);
  const missing = [x509.ExtendedKeyUsage.serverAuth, x509.ExtendedKeyUsage.clientAuth].filter((one) => purposes?.includes(one) === false);
  if (missing.length > 0 && !purposes!.includes(ANY_PURPOSE))
    refuse('it is not allowed to sign for both servers and clients (extended key usage)', another);
  if (parsed.getExtension(NAME_CONSTRAINTS) !== null)
    refuse('it may only sign for some names (name constraints), but a cluster uses its own names', another);
  if (algorithmOf(certificate.publicKey) === undefined)
    refuse(
      `its key is ${keyWords(certificate.publicKey)}`,
      'daemons and clients of a cluster all accept RSA from 2048 bits, and the curves P-256, P-384 and P-521',
    );
  if (Date.parse(certificate.validFrom) > now) refuse(`it is not valid before ${certificate.validFrom}`, 'check the clock of this machine');
  if (endOf(certificate) <= now) refuse(`it expired on ${certificate.validTo}`, another);
}

const ANY_PURPOSE = '2.5.29.37.0';
const NAME_CONSTRAINTS = '2.5.29.30';

function keyWords({ asymmetricKeyType, asymmetricKeyDetails }: KeyObject): string {
  const details = asymmetricKeyDetails?.namedCurve ?? asymmetricKeyDetails?.modulusLength;
  return [asymmetricKeyType, ...(details === undefined ? [] : [details])].join(' ');
}

/** The chain that servers present: from the CA up to, but not including, the root. */
async function chainOf(name: CaName, first: X509Certificate, others: readonly X509Certificate[]): Promise<X509Certificate[]> {
  const x509 = await loadX509();
  const chain = [first];
  let last = first;
  while (others.length > 0 && !isSelfSigned(last)) {
    const issuer = others.find((other) => !chain.includes(other) && last.checkIssued(other) && last.verify(other.publicKey));
    if (issuer === undefined)
      throw unfit(
        name,
        `the chain does not lead to a root: the issuer of ${commonNameOf(last)} is missing`,
        'add that certificate to --chain',
      );
    const below = new x509.X509Certificate(issuer.raw).getExtension(x509.BasicConstraintsExtension)?.pathLength ?? Infinity;
    if (below < chain.length)
      throw unfit(
        name,
        `${commonNameOf(issuer)} allows too few subordinate CAs (path length ${below})`,
        'have your company issue another one for this cluster',
      );
    chain.push(issuer);
    last = issuer;
  }
  return chain.filter((certificate) => !isSelfSigned(certificate));
}

function read<T>(what: string, parse: () => T): T {
  try {
    return parse();
  } catch (cause) {
    throw new SlipwayError(`${what} cannot be read`, {
      code: 'CA_UNFIT',
      category: 'usage',
      cause,
      hint: 'use PEM files and a key without a passphrase: openssl pkey -in FILE removes the passphrase',
    });
  }
}

export const unfit = (name: CaName, what: string, hint: string): SlipwayError =>
  new SlipwayError(`cannot use this certificate as the ${name} CA: ${what}`, { code: 'CA_UNFIT', category: 'usage', hint });
