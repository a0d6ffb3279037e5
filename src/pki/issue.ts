import { isIP } from 'node:net';
import type { Extension, Name } from '@peculiar/x509';
import { SlipwayError, bug } from '../base/errors.ts';
import type { Signer } from './ca.ts';
import { lifetimeOf } from './status.ts';
import type { CertificateSpec } from './types.ts';
import { keyIdentifier, loadX509, newKeyPair, serialNumber, signingAlgorithm, validity } from './x509.ts';

const LONGEST_DAYS = 100 * 365;

/** A leaf certificate and its key, as they are delivered. */
export interface IssuedPair {
  certificatePem: string;
  keyPem: string;
  /** Milliseconds since 1970. */
  notAfter: number;
}

/**
 * Issues one leaf certificate with a new P-256 key. It expires no later than its CA; `earlier` takes days off its lifetime.
 * Throws AUTHORITY_EXPIRED, and BUG for a specification that no component should declare.
 */
export async function issueCertificate(
  spec: CertificateSpec,
  authority: Signer,
  options: { now: number; earlier?: number },
): Promise<IssuedPair> {
  assertUsable(spec, authority);
  if (authority.notAfter <= options.now) {
    throw new SlipwayError(`The ${authority.name} CA expired on ${new Date(authority.notAfter).toISOString()}`, {
      code: 'AUTHORITY_EXPIRED',
      category: 'refused',
      hint: `check the clock of this machine first; then slipway certs rotate-ca ${authority.name} makes a new one, or slipway certs use-ca ${authority.name} installs one from your company`,
    });
  }
  const x509 = await loadX509();
  const { publicDer, keyPem } = await newKeyPair();
  const times = validity(options.now, (lifetimeOf(spec) ?? LONGEST_DAYS) - (options.earlier ?? 0));
  const notAfter = Math.min(times.notAfter.getTime(), authority.notAfter);
  const { subject, usages, names } = await contentOf(spec);
  const certificate = await x509.X509CertificateGenerator.create({
    serialNumber: serialNumber(),
    subject,
    issuer: authority.issuer,
    notBefore: times.notBefore,
    notAfter: new Date(notAfter),
    publicKey: publicDer,
    signingKey: authority.key,
    signingAlgorithm,
    extensions: [
      authority.extensions.notACa,
      authority.extensions.signatureOnly,
      usages,
      authority.extensions.keyIdentifier,
      new x509.SubjectKeyIdentifierExtension(keyIdentifier(publicDer), false),
      ...names,
    ],
  });
  return { certificatePem: `${certificate.toString('pem')}\n${authority.bridgePem ?? ''}`, keyPem, notAfter };
}

/** The subject, usages and SANs of a certificate. Signing requests use the same values. */
export async function contentOf(spec: CertificateSpec): Promise<{ subject: Name; usages: Extension; names: Extension[] }> {
  const x509 = await loadX509();
  const names = [
    ...unique(spec.dnsNames).map((value) => ({ type: 'dns' as const, value })),
    ...unique(spec.ipAddresses).map((value) => ({ type: 'ip' as const, value })),
  ];
  const usages = unique(spec.usages).map((usage) =>
    usage === 'server' ? x509.ExtendedKeyUsage.serverAuth : x509.ExtendedKeyUsage.clientAuth,
  );
  return {
    // Each organization is a separate relative distinguished name, as Go writes them.
    subject: new x509.Name([
      ...unique(spec.organizations).map((value) => ({ O: [{ utf8String: value }] })),
      { CN: [{ utf8String: spec.commonName }] },
    ]),
    usages: new x509.ExtendedKeyUsageExtension(usages, false),
    names: names.length > 0 ? [new x509.SubjectAlternativeNameExtension(names, false)] : [],
  };
}

function assertUsable(spec: CertificateSpec, authority: Signer): void {
  const problem = (() => {
    if (spec.authority !== authority.name) return `is for the ${spec.authority} CA, not ${authority.name}`;
    if (spec.commonName === '') return 'has no common name';
    if (spec.usages.length === 0) return 'has no usage';
    if (spec.usages.includes('server') && spec.dnsNames.length + spec.ipAddresses.length === 0) return 'is for a server and names no host';
    const address = spec.ipAddresses.find((value) => isIP(value) === 0);
    if (address !== undefined) return `has an invalid address: ${address}`;
    const name = spec.dnsNames.find(
      (value) => !/^(\*\.)?[a-z0-9_]([a-z0-9_-]*[a-z0-9_])?(\.[a-z0-9_]([a-z0-9_-]*[a-z0-9_])?)*$/i.test(value),
    );
    if (name !== undefined) return `has an invalid DNS name: ${name}`;
    const days = lifetimeOf(spec) ?? LONGEST_DAYS;
    if (!(days > 0) || days > LONGEST_DAYS) return `is valid for ${days} days`;
    return undefined;
  })();
  if (problem !== undefined) throw bug(`The certificate ${spec.name} ${problem}`);
}

function unique<T>(values: readonly T[]): T[] {
  return [...new Set(values)];
}
