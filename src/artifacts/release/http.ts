import http from 'node:http';
import https from 'node:https';
import { isIP, type Socket } from 'node:net';
import { unescape } from 'node:querystring';
import { connect as connectTls } from 'node:tls';
import { codeOf, isAbort, reworded, SlipwayError, isSlipwayError, messageOf } from '../../base/errors.ts';
import { patienceWithAddresses } from '../../base/patience.ts';
import { isDiskError } from '../files.ts';
import { proxyFor } from './proxy.ts';

export interface RequestOptions {
  headers?: Readonly<Record<string, string>> | undefined;
  signal?: AbortSignal | undefined;
  /** Where the proxy variables are looked up. Default: process.env. */
  environment?: NodeJS.ProcessEnv | undefined;
  /** Milliseconds without a byte after which the request is given up. Default 30_000. */
  idleMs?: number | undefined;
  /** Milliseconds to wait before each further attempt, where attempts are repeated. Default: 0.5, 2 and 5 s, which bridge a short outage. */
  pausesMs?: readonly number[] | undefined;
}

export interface Reply {
  status: number;
  headers: http.IncomingHttpHeaders;
  body: http.IncomingMessage;
}

const REDIRECTS = 10;

/**
 * GET, following redirects, through a proxy where the environment names one. Resolves whatever the status is. Throws
 * ARTIFACT_SOURCE_UNREACHABLE (unreachable), ENVIRONMENT_INVALID (usage) or ABORTED (aborted).
 */
export async function get(address: string, options: RequestOptions = {}): Promise<Reply> {
  const first = new URL(address);
  let url = first;
  let headers: Record<string, string> = { 'user-agent': 'slipway', ...options.headers };
  for (let hop = 0; hop <= REDIRECTS; hop++) {
    const reply = await send(url, { ...options, headers }).catch((error: unknown) => {
      throw url.host === first.host ? error : afterRedirect(error, first, url);
    });
    const { location } = reply.headers;
    if (![301, 302, 303, 307, 308].includes(reply.status) || !location) return reply;
    reply.body.resume();
    const next = new URL(location, url);
    if (url.protocol === 'https:' && next.protocol !== 'https:')
      throw unreachable(url, `it redirects to ${next.protocol}//${next.host}, which is not encrypted`);
    // A token is meant for the server that asked for it, not for the store it sends us to.
    if (next.host !== url.host) headers = Object.fromEntries(Object.entries(headers).filter(([name]) => name !== 'authorization'));
    url = next;
  }
  throw unreachable(url, 'it redirects too often');
}

/** Whoever named a mirror does not expect to hear of another site. */
function afterRedirect(error: unknown, from: URL, to: URL): unknown {
  if (!isSlipwayError(error) || error.code !== 'ARTIFACT_SOURCE_UNREACHABLE') return error;
  return reworded(error, {
    message: `${from.host} redirects to ${to.host}, and ${error.message}`,
    hint: `If ${from.host} is a mirror, have it follow redirects itself. ${error.hint}`,
  });
}

/** The body as text; `limit` bytes at most, because what is read this way is small. Throws as `get`, and ARTIFACT_NOT_FOUND (failed) for another status than 200. */
export async function getText(address: string, options: RequestOptions = {}, limit = 4 << 20): Promise<string> {
  const reply = await get(address, options);
  if (reply.status !== 200) throw statusError(address, reply);
  return readText(new URL(address), reply, limit);
}

export async function readText(url: URL, { body }: Reply, limit = 4 << 20): Promise<string> {
  const chunks: Buffer[] = [];
  let size = 0;
  try {
    for await (const chunk of body) {
      chunks.push(chunk as Buffer);
      if ((size += (chunk as Buffer).length) > limit) throw unreachable(url, `it sent more than ${limit} bytes`);
    }
  } catch (error) {
    throw wrap(url, error);
  }
  return Buffer.concat(chunks).toString();
}

/** 5xx and 429 may pass by themselves, other statuses are an answer. */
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

/** Hints by status. A bucket that may not be listed answers 403 for what it does not have. */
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

/** What the network does to us, as one error; our own errors and those of our disk stay what they are. */
export function wrap(url: URL, error: unknown): unknown {
  if (isAbort(error)) return new SlipwayError('The download was interrupted', { code: 'ABORTED', category: 'aborted' });
  if (isSlipwayError(error) || isDiskError(error)) return error;
  // When all addresses of a name fail, there is only a code.
  return unreachable(url, messageOf(error) || String(codeOf(error)), error);
}

/** What OpenSSL says of a certificate whose authority is not known here. */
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

async function send(url: URL, { headers, signal, environment = process.env, idleMs = 30_000 }: RequestOptions): Promise<Reply> {
  const proxy = proxyFor(url, environment);
  const tunnelled = proxy && url.protocol === 'https:';
  try {
    // Without an agent Node.js takes 80 for the usual port, and says so in the Host header.
    const connection = tunnelled ? { createConnection: await tunnel(url, proxy, { signal, idleMs }), defaultPort: 443 } : {};
    return await new Promise<Reply>((resolve, reject) => {
      const common = { headers, ...limits(idleMs, signal) };
      const request =
        proxy && !tunnelled
          ? clientFor(proxy).get({
              ...address(proxy),
              path: url.href,
              ...common,
              headers: { ...headers, host: url.host, ...authorization(proxy) },
            })
          : clientFor(url).get(url, { ...common, ...connection });
      request.setTimeout(idleMs, () => request.destroy(new Error(`no byte for ${idleMs / 1000} s`)));
      request.on('error', reject);
      request.on('response', (body) => resolve({ status: body.statusCode ?? 0, headers: body.headers, body }));
    });
  } catch (error) {
    throw wrap(proxy && !tunnelled ? proxy : url, error);
  }
}

/** A TLS connection through the proxy (RFC 9110, 9.3.6). */
async function tunnel(
  url: URL,
  proxy: URL,
  { signal, idleMs }: { signal: AbortSignal | undefined; idleMs: number },
): Promise<() => Socket> {
  const authority = `${url.hostname}:${url.port || '443'}`;
  const connected = new Promise<Socket>((resolve, reject) => {
    const request = clientFor(proxy).request({
      ...address(proxy),
      method: 'CONNECT',
      path: authority,
      headers: { host: authority, ...authorization(proxy) },
      ...limits(idleMs, signal),
    });
    request.on('connect', ({ statusCode }, socket) => {
      if (statusCode === 200) return resolve(socket);
      // A proxy may keep it open for another try, and with it this process.
      socket.destroy();
      reject(new Error(`the proxy answered ${statusCode} to CONNECT ${authority}`));
    });
    request.setTimeout(idleMs, () => request.destroy(new Error(`no byte for ${idleMs / 1000} s`)));
    request.on('error', reject);
    request.end();
  });
  const socket = await connected.catch((error: unknown) => {
    throw wrap(proxy, error);
  });
  const { ca } = https.globalAgent.options;
  return () => connectTls({ socket, ...address(url), ALPNProtocols: ['http/1.1'], ...(ca ? { ca } : {}) });
}

/** `setTimeout` of a request counts once it is connected; until then it would be the 5 s of Node.js's agent. */
function limits(idleMs: number, signal: AbortSignal | undefined): http.RequestOptions {
  return { timeout: idleMs, ...patienceWithAddresses(idleMs), ...(signal ? { signal } : {}) };
}

const clientFor = ({ protocol }: URL): typeof http | typeof https => (protocol === 'https:' ? https : http);

/** Without a `servername` Node.js takes that of the Host header, which is not the proxy's. An address is none (RFC 6066, 3). */
function address({ hostname, port, protocol }: URL): { host: string; port: number; servername: string } {
  const host = hostname.replace(/^\[|\]$/g, '');
  return { host, port: Number(port || (protocol === 'https:' ? 443 : 80)), servername: isIP(host) ? '' : host };
}

/** The value of a header with a login (RFC 7617). */
export const basicLogin = (user: string, password: string): string => `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`;

/** A percent sign that begins no escape stands for itself. */
const authorization = ({ username, password }: URL): Record<string, string> =>
  username ? { 'proxy-authorization': basicLogin(unescape(username), unescape(password)) } : {};
