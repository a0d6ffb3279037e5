import { X509Certificate, webcrypto } from 'node:crypto';
import type { Extension, Pkcs10CertificateRequest, X509Certificate as X509 } from '@peculiar/x509';
import { gatherErrors, SlipwayError } from '../base/errors.ts';
import { certificatesIn } from './imported-ca.ts';
import { contentOf } from './issue.ts';
import type { CertificateSpec } from './types.ts';
import { importSigningKey, loadX509, newKeyPair, signingAlgorithm } from './x509.ts';

const unfitCertificate = (file: string, name: string | undefined, complaint: string): SlipwayError =>
  new SlipwayError(`${name === undefined ? file : `${file}: the certificate ${name}`} ${complaint}`, {
    code: 'CERTIFICATE_UNFIT',
    category: 'usage',
    hint: 'have the request signed as it is: slipway certs requests writes it again',
  });

/** Creates a key and its certificate signing request (CSR), both as PEM. */
export async function requestCertificate(spec: CertificateSpec): Promise<{ requestPem: string; keyPem: string }> {
  const x509 = await loadX509();
  const { publicDer, keyPem } = await newKeyPair();
  const { subject, usages, names } = await contentOf(spec);
  const request = await x509.Pkcs10CertificateRequestGenerator.create({
    name: subject,
    keys: {
      privateKey: await importSigningKey(keyPem),
      publicKey: await webcrypto.subtle.importKey('spki', publicDer, { name: 'ECDSA', namedCurve: 'P-256' }, true, ['verify']),
    },
    signingAlgorithm,
    extensions: [new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true), usages, ...names],
  });
  return { requestPem: `${request.toString('pem')}\n`, keyPem };
}

/** A signing request, and the certificate of the CA that must sign it. */
export interface Asked {
  key: string;
  requestPem: string;
  signerPem: string;
}

/**
 * Matches the certificates in `files` (PEM, by file name) to their requests, and returns them by the request's `key`. Throws
 * CERTIFICATE_UNFIT (usage) with all problems.
 */
export async function answersIn(
  files: ReadonlyMap<string, string>,
  { asked, now }: { asked: readonly Asked[]; now: number },
): Promise<Map<string, X509Certificate>> {
  const x509 = await loadX509();
  const keys = asked.map(({ requestPem }) => Buffer.from(new x509.Pkcs10CertificateRequest(requestPem).publicKey.rawData));
  const indexOf = ({ publicKey }: X509Certificate): number => {
    const own = publicKey.export({ type: 'spki', format: 'der' });
    return keys.findIndex((key) => key.equals(own));
  };
  const answers = new Map<string, X509Certificate>();
  const refused: SlipwayError[] = [];
  for (const [file, text] of files) {
    // The file may also contain the certificates of its issuers.
    const certificate = certificatesIn(text).find((one) => indexOf(one) !== -1);
    const request = certificate && asked[indexOf(certificate)]!;
    const complaint = request ? await complaintOf(certificate, { ...request, now }) : 'contains no requested certificate';
    if (complaint !== undefined) refused.push(unfitCertificate(file, request?.key, complaint));
    else answers.set(request!.key, certificate!);
  }
  if (refused.length > 0) throw gatherErrors(refused, `${refused.length} files do not match the requests; none was imported`);
  return answers;
}

/** Why a certificate does not match its request, as a clause that follows its name. Undefined if it matches. */
async function complaintOf(
  certificate: X509Certificate,
  { requestPem, signerPem, now }: Asked & { now: number },
): Promise<string | undefined> {
  const x509 = await loadX509();
  const request = new x509.Pkcs10CertificateRequest(requestPem);
  const parsed = new x509.X509Certificate(certificate.raw);
  const signer = new X509Certificate(signerPem);
  if (!certificate.checkIssued(signer) || !certificate.verify(signer.publicKey))
    return `was signed by ${certificate.issuer.replaceAll('\n', ', ')}, which is not the expected CA`;
  if (certificate.ca) return 'is a CA certificate';
  for (const [field, words] of [
    ['CN', 'common name'],
    ['O', 'organizations'],
  ] as const) {
    const [asked, got] = [request, parsed].map(({ subjectName }) => subjectName.getField(field).toSorted().join(', ')) as [string, string];
    // These fields determine identity and permissions, so extra values are as wrong as missing ones.
    if (asked !== got) return `has different ${words} than requested (${got || 'none'} instead of ${asked || 'none'})`;
  }
  const missing = namesIn(request).filter((name) => !namesIn(parsed).includes(name));
  if (missing.length > 0) return `lacks requested names (${missing.join(', ')})`;
  const usages = usagesIn(parsed);
  if (usagesIn(request).some((usage) => !usages.includes(usage))) return 'lacks a requested usage (extended key usage)';
  if (Date.parse(certificate.validFrom) > now) return `is not valid before ${certificate.validFrom}`;
  if (Date.parse(certificate.validTo) <= now) return `expired on ${certificate.validTo}`;
  return undefined;

  function extension<T extends Extension>(
    of: Pkcs10CertificateRequest | X509,
    type: abstract new (...values: never[]) => T,
  ): T | undefined {
    return of.extensions.find((one): one is T => one instanceof type);
  }
  function namesIn(of: Pkcs10CertificateRequest | X509): string[] {
    return (extension(of, x509.SubjectAlternativeNameExtension)?.names.toJSON() ?? []).map(({ type, value }) =>
      `${type}:${value}`.toLowerCase(),
    );
  }
  function usagesIn(of: Pkcs10CertificateRequest | X509): string[] {
    return (extension(of, x509.ExtendedKeyUsageExtension)?.usages ?? []).map(String);
  }
}
