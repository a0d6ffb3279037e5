import { globalAgent } from 'node:https';
import { unescape } from 'node:querystring';
import { buildConnector, Client, errors, ProxyAgent, type Dispatcher } from 'undici';
import { messageOf } from '../../base/errors.ts';
import { addressAttemptOptions } from '../../base/address-attempts.ts';
import { basicLogin, interrupted, unreachable, wrap, type Reply } from './reply.ts';

export interface Request {
  headers: Readonly<Record<string, string>>;
  proxy: URL | undefined;
  idleMs: number;
  signal: AbortSignal | undefined;
  ca: string | undefined;
}

/** One GET on its own connection, without following redirects. Throws ARTIFACT_SOURCE_UNREACHABLE (unreachable) or ABORTED (aborted). */
export async function send(url: URL, request: Request): Promise<Reply> {
  if (request.signal?.aborted) throw interrupted();
  // Sockets listen to a derived signal, so that parallel downloads do not exceed the listener limit of the caller's.
  const signal = request.signal && AbortSignal.any([request.signal]);
  const { dispatcher, path, headers } = routeTo(url, { ...request, signal });
  try {
    const response = await dispatcher.request({
      method: 'GET',
      origin: url.origin,
      path,
      headers: { ...loginIn(url, 'authorization'), ...request.headers, ...headers },
      signal,
    });
    return {
      status: response.statusCode,
      headers: Object.fromEntries(Object.entries(response.headers).map(([name, value]) => [name, [value].flat().join(', ')])),
      body: response.body.on('error', (error) => describeTimeout(error, request)),
    };
  } catch (error) {
    if (request.signal?.aborted) throw interrupted();
    // undici reports the status of a refused tunnel only in its message.
    const [, status] = /^Proxy response \((\d+)\)/.exec(messageOf(error)) ?? [];
    if (request.proxy && status)
      throw unreachable(request.proxy, `the proxy answered ${status} to CONNECT ${url.hostname}:${url.port || 443}`);
    throw wrap(url, describeTimeout(error, request));
  } finally {
    // The connection closes once the body has been read or destroyed.
    dispatcher.close().catch(() => undefined);
  }
}

interface Route {
  dispatcher: Dispatcher;
  path: string;
  headers?: Record<string, string>;
}

function routeTo(url: URL, request: Request): Route {
  const { proxy } = request;
  const path = `${url.pathname}${url.search}`;
  if (!proxy) return { dispatcher: clientOf(url, request), path };
  const login = loginIn(proxy, 'proxy-authorization');
  // Plain HTTP is forwarded, not tunneled: most proxies allow CONNECT only to port 443.
  if (url.protocol === 'http:')
    return { dispatcher: clientOf(proxy, request), path: `${url.origin}${path}`, headers: { host: url.host, ...login } };
  const dispatcher = new ProxyAgent({
    uri: proxy.origin,
    headers: login,
    clientFactory: () => clientOf(proxy, request),
    requestTls: socketOptions(request),
    ...timeouts(request),
  });
  return { dispatcher, path };
}

/** A client whose connection errors name `server`. */
function clientOf(server: URL, request: Request): Client {
  const connect = buildConnector(socketOptions(request));
  return new Client(server.origin, {
    ...timeouts(request),
    // undici derives the TLS server name from the Host header, which names the site even when the server is a proxy.
    connect: (options, done) =>
      connect({ ...options, servername: '' }, (...result) =>
        result[0] ? done(wrap(server, describeTimeout(result[0], request)) as Error, null) : done(...result),
      ),
  });
}

/** Gives undici's timeout errors a message that states the limit. */
function describeTimeout(error: unknown, { idleMs }: Request): unknown {
  if (
    error instanceof errors.ConnectTimeoutError ||
    error instanceof errors.HeadersTimeoutError ||
    error instanceof errors.BodyTimeoutError
  )
    error.message = `no byte for ${idleMs / 1000} s`;
  return error;
}

const timeouts = ({ idleMs }: Request): Pick<Client.Options, 'headersTimeout' | 'bodyTimeout'> => ({
  headersTimeout: idleMs,
  bodyTimeout: idleMs,
});

/**
 * The signal also goes to the socket, because undici aborts a request only after it has connected. The default CAs are those that
 * `node:https` trusts.
 */
function socketOptions({ idleMs, signal, ca: given }: Request): buildConnector.BuildOptions {
  const ca = given ?? globalAgent.options.ca;
  return { timeout: idleMs, ...addressAttemptOptions(idleMs), ...(signal && { signal }), ...(ca && { ca }) };
}

/** The URL's user and password as a header. Unlike `decodeURIComponent`, `unescape` accepts a percent sign that starts no escape. */
const loginIn = ({ username, password }: URL, header: string): Record<string, string> =>
  username ? { [header]: basicLogin(unescape(username), unescape(password)) } : {};
