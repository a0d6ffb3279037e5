import type { IncomingHttpHeaders } from 'node:http';
import type { Readable } from 'node:stream';
import { codeOf, isAbort, SlipwayError, isSlipwayError, messageOf } from '../../base/errors.ts';
import { isDiskError } from '../files.ts';

export interface Reply {
  status: number;
  headers: IncomingHttpHeaders;
  /** Must be read, resumed or destroyed. */
  body: Readable;
}

/** The value of a Basic authorization header (RFC 7617). */
export const basicLogin = (user: string, password: string): string => `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`;

/** The error for an unexpected status. 5xx and 429 count as temporary, so they are retried. */
export function statusError(address: string, { status, headers, body }: Reply): SlipwayError {
  body.resume();
  if ([403, 429].includes(status) && headers['x-ratelimit-remaining'] === '0') return rateLimited(new URL(address), headers);
  if (status >= 500 || status === 429) return unreachable(new URL(address), `it answered ${status}`);
  return new SlipwayError(`${address} answered ${status}`, {
    code: 'ARTIFACT_NOT_FOUND',
    category: 'failed',
    hint: REFUSALS[status] ?? 'Check that the version exists there; on a mirror, that it has the layout HOST/PATH of the upstream sites.',
  });
}

const LOGIN = 'If the mirror requires a login, set `user` next to its URL, and SLIPWAY_MIRROR_PASSWORD.';

/** Hints by status. A bucket that does not allow listing returns 403 for missing objects. */
const REFUSALS: Readonly<Record<number, string>> = {
  401: LOGIN,
  403: `Check that no proxy forbids the site, and that the version exists there. ${LOGIN}`,
  407: 'The proxy requires a login: write it as http://USER:PASSWORD@HOST:PORT.',
};

/** https://docs.github.com/en/rest/using-the-rest-api/rate-limits-for-the-rest-api#exceeding-the-rate-limit */
function rateLimited(url: URL, headers: Reply['headers']): SlipwayError {
  const reset = new Date(Number(headers['x-ratelimit-reset']) * 1000);
  const until = Number.isNaN(reset.getTime()) ? '' : ` until ${reset.toISOString().slice(11, 16)} UTC`;
  return new SlipwayError(`${url.host} cannot be used: its rate limit for this address is used up${until}`, {
    code: 'ARTIFACT_SOURCE_UNREACHABLE',
    category: 'unreachable',
    hint: "Run the same command again later, or `slipway artifacts lock` from another network. Keep cluster.lock: with it, GitHub's API is not asked.",
    evidence: `${url.origin}${url.pathname}`,
  });
}

export const interrupted = (): SlipwayError => new SlipwayError('The download was interrupted', { code: 'ABORTED', category: 'aborted' });

/** Turns a network error into ARTIFACT_SOURCE_UNREACHABLE. Slipway's own errors and disk errors pass through. */
export function wrap(url: URL, error: unknown): unknown {
  if (isAbort(error)) return interrupted();
  if (isSlipwayError(error) || isDiskError(error)) return error;
  // When all addresses of a name fail, there is only a code.
  return unreachable(url, messageOf(error) || String(codeOf(error)), error);
}

/** OpenSSL's codes for a certificate from an unknown CA. */
const UNTRUSTED = /SELF_SIGNED_CERT|^UNABLE_TO_(GET_ISSUER_CERT|VERIFY_LEAF_SIGNATURE)/;

export function unreachable(url: URL, why: string, cause?: unknown): SlipwayError {
  return new SlipwayError(`${url.host} cannot be used: ${why}`, {
    code: 'ARTIFACT_SOURCE_UNREACHABLE',
    category: 'unreachable',
    hint: UNTRUSTED.test(codeOf(cause) ?? '')
      ? 'If your proxy or mirror uses a private CA, set NODE_EXTRA_CA_CERTS to a PEM file with its certificate.'
      : 'Check the network and HTTPS_PROXY; or set spec.artifacts.source to a mirror, a bundle, or go. Run the same command again: what was received is kept.',
    // A proxy's URL may have its password in it.
    evidence: `${url.origin}${url.pathname}${url.search}`,
    cause,
  });
}
