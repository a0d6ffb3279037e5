import { createHash } from 'node:crypto';
import { sha256Of } from '../base/digest.ts';
import { SlipwayError } from '../base/errors.ts';
import { DAY } from '../base/time.ts';
import { count } from '../base/words.ts';
import { signsElsewhere } from './rotation.ts';
import type { CaName, CaRecord, CertificateSpec, Inventory, Issued, Requested } from './types.ts';

/** Stands for "no lifetime of its own" in the digests that inventories store. */
const UNSPECIFIED_DAYS = 365;

/** The longest lifetime in days; undefined: until the CA expires. */
export const lifetimeOf = ({ validDays, maxDays }: CertificateSpec): number | undefined => validDays ?? maxDays;

/** Days taken off `maxDays`, up to a twelfth and at most 30, so that hosts do not all expire at once. `key`: `host/name`. */
export const expiryJitterDays = (key: string, { maxDays = 0 }: CertificateSpec): number =>
  (Math.min(30, maxDays / 12) * createHash('sha256').update(key).digest().readUInt32BE()) / 2 ** 32;

export interface CertificateQuestion {
  spec: CertificateSpec;
  /** The inventory's record for `host/name`. */
  issued: Issued | undefined;
  /** The inventory's record of the issuing CA. Undefined if the CA does not exist yet. */
  authority: Inventory['authorities'][CertificateSpec['authority']];
  /** The sha256 of the files on the host. Undefined if the file is missing. */
  hostCertificateSha256: string | undefined;
  hostKeySha256: string | undefined;
  /** Milliseconds since 1970. */
  now: number;
  renewBeforeDays: number;
  /** If set, changed names or other fields are no reason to reissue, but a changed CA still is. */
  keepsSpecification?: boolean | undefined;
}

/**
 * Whether a host's certificate must be reissued, with the reason for the plan. Uses only the spec and digests, not the certificate itself.
 */
export function certificateStatus(question: CertificateQuestion): 'current' | { issue: string } {
  const { spec, issued, authority, hostCertificateSha256, hostKeySha256 } = question;
  if (issued === undefined) {
    return {
      issue: hostCertificateSha256 === undefined && hostKeySha256 === undefined ? 'not issued yet' : 'not issued from this state directory',
    };
  }
  if (authority === undefined) return { issue: 'CA changed' };
  if (hostCertificateSha256 === undefined) return { issue: `missing on host: ${spec.certificatePath}` };
  if (hostKeySha256 === undefined) return { issue: `missing on host: ${spec.keyPath}` };
  if (hostCertificateSha256 !== issued.certificateSha256) return { issue: `differs from what was issued: ${spec.certificatePath}` };
  if (hostKeySha256 !== issued.keySha256) return { issue: `differs from what was issued: ${spec.keyPath}` };
  const isKept = question.keepsSpecification && issued.issuedFor?.['authority'] === specFields(spec, authority.generation)['authority'];
  if (!isKept && issued.spec !== specDigest(spec, authority.generation)) return { issue: changeOf(spec, issued, authority.generation) };
  const expiry = expiryStatus(question, issued, authority);
  return expiry !== 'current' || question.keepsSpecification ? expiry : lifetimeStatus(question, issued, authority);
}

/** The externally signed certificate for exactly this spec, if it has not expired. `key`: `host/name`. */
export function answerTo(
  { requests = {} }: Inventory,
  { key, spec, signer, now }: { key: string; spec: CertificateSpec; signer: CaRecord; now: number },
): (Requested & { certificateSha256: string; notAfter: number }) | undefined {
  const request = requests[key];
  const { certificateSha256, notAfter = 0 } = request ?? {};
  return request !== undefined && certificateSha256 !== undefined && notAfter > now && request.spec === specDigest(spec, signer.generation)
    ? { ...request, certificateSha256, notAfter }
    : undefined;
}

/**
 * The error for certificates that must be signed externally. It includes instructions, even if a plan has shown them already. `names`:
 * HOST/NAME; `early`: extra arguments for `certs requests`.
 */
export const unsigned = (names: readonly string[], early: readonly string[] = []): SlipwayError =>
  new SlipwayError(
    `${names.length === 1 ? 'a certificate' : `${names.length} certificates`} must be signed where the CA key is kept: ${names.slice(0, 5).join(', ')}${names.length > 5 ? ', ...' : ''}`,
    {
      code: 'CERTIFICATES_UNSIGNED',
      category: 'refused',
      hint: `${['slipway certs requests', ...early].join(' ')} writes the requests; slipway certs import FILE... imports the signed certificates; then run this again`,
    },
  );

export const keyLost = (name: CaName): SlipwayError =>
  new SlipwayError(`no certificate can be issued: the key of the ${name} CA is lost, and its replacement has not begun`, {
    code: 'RECOVERY_UNFINISHED',
    category: 'refused',
    hint: 'run slipway state recover again',
  });

/** The sha256 (hex) of everything that determines a certificate's content. File paths are not included. */
export function specDigest(spec: CertificateSpec, authorityGeneration: number): string {
  return sha256Of(JSON.stringify(content(spec, authorityGeneration)));
}

/** The inputs of `specDigest` as text, by field. */
export function specFields(spec: CertificateSpec, authorityGeneration: number): Record<string, string> {
  return Object.fromEntries(Object.entries(content(spec, authorityGeneration)).map(([field, values]) => [field, values.join(' ')]));
}

/** Unordered lists are sorted, so that their order does not affect the digest. */
function content(spec: CertificateSpec, authorityGeneration: number): Record<string, readonly (string | number)[]> {
  return {
    authority: [spec.authority, authorityGeneration],
    'common name': [spec.commonName],
    organizations: set(spec.organizations),
    usages: set(spec.usages),
    'DNS names': set(spec.dnsNames),
    'IP addresses': set(spec.ipAddresses),
    'days of validity': [spec.validDays ?? UNSPECIFIED_DAYS],
  };
}

function set(values: readonly string[]): string[] {
  return [...new Set(values)].sort();
}

function changeOf(spec: CertificateSpec, issued: Issued, authorityGeneration: number): string {
  const before = issued.issuedFor;
  if (before === undefined) return 'specification changed';
  const changed = Object.entries(specFields(spec, authorityGeneration)).filter(([field, value]) => before[field] !== value);
  if (changed.some(([field]) => field === 'authority')) return 'CA changed';
  const words = changed.map(([field, value]) => `${field} (was ${before[field] || 'none'}, now ${value || 'none'})`);
  return words.length === 0 ? 'specification changed' : `specification changed: ${words.join(', ')}`;
}

function expiryStatus(
  { spec, now, renewBeforeDays }: CertificateQuestion,
  issued: Issued,
  authority: { notAfter: number },
): 'current' | { issue: string } {
  const left = issued.notAfter - now;
  // A new certificate would also expire with its CA, so the CA must be rotated first.
  if (left > 0 && issued.notAfter >= authority.notAfter) return 'current';
  // Without this cap, a short-lived certificate would be due for renewal as soon as it is issued.
  const due = Math.min(renewBeforeDays, ((lifetimeOf(spec) ?? Infinity) * 2) / 3) * DAY;
  if (left > due) return 'current';
  if (left <= 0) return { issue: `expired on ${new Date(issued.notAfter).toISOString().slice(0, 10)}` };
  return { issue: `expires in ${days(left / DAY)}` };
}

/** Whether it was issued under another setting of `pki.certificateDays`. */
function lifetimeStatus({ spec, now }: CertificateQuestion, issued: Issued, authority: CaRecord): 'current' | { issue: string } {
  if (signsElsewhere(authority)) return 'current';
  const most = lifetimeOf(spec);
  if (most === undefined) return issued.notAfter < authority.notAfter ? { issue: 'expires before its CA' } : 'current';
  // The extra day allows for operators whose clocks differ.
  return issued.notAfter - now > (most + 1) * DAY ? { issue: `valid for more than ${count(most, 'day')}` } : 'current';
}

function days(left: number): string {
  return left < 1 ? 'less than a day' : count(Math.floor(left), 'day');
}
