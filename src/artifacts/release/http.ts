import { reworded, isSlipwayError } from '../../base/errors.ts';
import { proxyFor } from './proxy.ts';
import { statusError, unreachable, wrap, type Reply } from './reply.ts';

export { basicLogin, statusError, unreachable, wrap, type Reply } from './reply.ts';

export interface RequestOptions {
  headers?: Readonly<Record<string, string>> | undefined;
  signal?: AbortSignal | undefined;
  /** The CAs to trust, as PEM. Default: those of Node.js. */
  ca?: string | undefined;
  /** Where the proxy variables are looked up. Default: process.env. */
  environment?: NodeJS.ProcessEnv | undefined;
  /** The idle timeout in milliseconds. Default: 30_000. */
  idleMs?: number | undefined;
  /** Milliseconds to wait before each retry. Default: 0.5, 2 and 5 s, which covers a short outage. */
  pausesMs?: readonly number[] | undefined;
}

const REDIRECTS = 10;

/**
 * GET, following redirects, through a proxy where the environment names one. Resolves whatever the status is. Throws
 * ARTIFACT_SOURCE_UNREACHABLE (unreachable), ENVIRONMENT_INVALID (usage) or ABORTED (aborted).
 */
export async function get(address: string, options: RequestOptions = {}): Promise<Reply> {
  const { signal, ca, environment = process.env, idleMs = 30_000 } = options;
  // undici is large, and a run with a warm cache makes no request.
  const { send } = await import('./request.ts');
  const first = new URL(address);
  let url = first;
  let headers: Record<string, string> = { 'user-agent': 'slipway', ...options.headers };
  // Redirects are followed here: each may need another proxy, and none may leave HTTPS.
  for (let hop = 0; hop <= REDIRECTS; hop++) {
    const reply = await send(url, { headers, proxy: proxyFor(url, environment), idleMs, signal, ca }).catch((error: unknown) => {
      throw url.host === first.host ? error : afterRedirect(error, first, url);
    });
    const { location } = reply.headers;
    if (![301, 302, 303, 307, 308].includes(reply.status) || !location) return reply;
    reply.body.resume();
    const next = new URL(location, url);
    if (url.protocol === 'https:' && next.protocol !== 'https:')
      throw unreachable(url, `it redirects to ${next.protocol}//${next.host}, which is not encrypted`);
    // Do not send credentials to another host, such as the storage behind a registry.
    if (next.host !== url.host) headers = Object.fromEntries(Object.entries(headers).filter(([name]) => name !== 'authorization'));
    url = next;
  }
  throw unreachable(url, 'it redirects too often');
}

/** Explains how a request to a mirror came to fail at another site. */
function afterRedirect(error: unknown, from: URL, to: URL): unknown {
  if (!isSlipwayError(error) || error.code !== 'ARTIFACT_SOURCE_UNREACHABLE') return error;
  return reworded(error, {
    message: `${from.host} redirects to ${to.host}, and ${error.message}`,
    hint: `If ${from.host} is a mirror, have it follow redirects itself. ${error.hint}`,
  });
}

/** Fetches a small body as text, up to `limit` bytes. Throws like `get`, and ARTIFACT_NOT_FOUND (failed) for a status other than 200. */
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
