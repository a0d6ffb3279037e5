import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import http from 'node:http';
import https from 'node:https';
import { connect, type AddressInfo, type Socket } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { inspect } from 'node:util';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { artifactsFor } from '../../../src/artifacts/catalog.ts';
import { getText } from '../../../src/artifacts/release/http.ts';
import { storeFor } from '../../../src/verbs/open/store.ts';
import { scratch } from './fixture.ts';
import { closeServer } from './release-server.ts';

let directory: string;
let remove: () => Promise<void>;
const servers: http.Server[] = [];
const sockets: Socket[] = [];

beforeEach(async () => void ({ path: directory, remove } = await scratch()));
afterEach(async () => {
  delete https.globalAgent.options.ca;
  for (const socket of sockets.splice(0)) socket.destroy();
  await Promise.all(servers.splice(0).map(closeServer));
  await remove();
});

async function certificateFor(name: string): Promise<{ key: Buffer; cert: Buffer }> {
  const [key, cert] = [join(directory, 'key'), join(directory, 'cert')];
  await execa('openssl', ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-days', '1', '-subj', `/CN=${name}`, '-addext', `subjectAltName=${name}`, '-keyout', key, '-out', cert]); // prettier-ignore
  return { key: await readFile(key), cert: await readFile(cert) };
}

async function trusted(name: string): Promise<{ key: Buffer; cert: Buffer }> {
  const pair = await certificateFor(name);
  https.globalAgent.options.ca = [...((https.globalAgent.options.ca ?? []) as Buffer[]), pair.cert];
  return pair;
}

async function portOf(server: http.Server): Promise<number> {
  servers.push(server);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

/** The port of a proxy behind which every site has this certificate, and answers with the host that it was asked for. */
async function leadingTo(certificate: https.ServerOptions, proxy: http.Server = http.createServer()): Promise<number> {
  const site = await portOf(https.createServer(certificate, (request, response) => response.end(request.headers.host)));
  proxy.on('connect', (_, socket: Socket) => {
    const onward = connect(site, '127.0.0.1', () => {
      socket.write('HTTP/1.1 200 Connection established\r\n\r\n');
      socket.pipe(onward).pipe(socket);
    });
    sockets.push(...[socket, onward].map((one) => one.on('error', () => {})));
  });
  return portOf(proxy);
}

/** The port of a proxy that lets nobody through, and waits for them to try again. */
function refusing(status: number): Promise<number> {
  return portOf(
    http.createServer().on('connect', (_, socket: Socket) => {
      sockets.push(socket.on('error', () => {}).resume());
      socket.write(`HTTP/1.1 ${status} No\r\nContent-Length: 0\r\n\r\n`);
    }),
  );
}

describe('a proxy', () => {
  test.each([
    ['dl.example.com', 'DNS:dl.example.com'],
    ['dl.example.com:8443', 'DNS:dl.example.com'],
    ['192.0.2.7', 'IP:192.0.2.7'],
  ])('does not change which host is asked for: %s', async (host, name) => {
    const environment = { HTTPS_PROXY: `http://127.0.0.1:${await leadingTo(await trusted(name))}` };
    expect(await getText(`https://${host}/file`, { environment })).toBe(host);
  });

  test.each([403, 407])('that answers %i is hung up on', async (status) => {
    const environment = { HTTPS_PROXY: `http://127.0.0.1:${await refusing(status)}` };
    await expect(getText('https://dl.example.com/file', { environment })).rejects.toThrow(`the proxy answered ${status}`);
    const [socket] = sockets as [Socket];
    if (!socket.readableEnded) await Promise.race([once(socket, 'end'), sleep(5_000, undefined, { ref: false })]);
    expect(socket.readableEnded).toBe(true);
  });

  test.each([
    ['https', 'localhost', 'DNS:localhost'],
    ['https', '127.0.0.1', 'IP:127.0.0.1'],
    ['http', 'localhost', 'DNS:localhost'],
  ])('with TLS of its own is known by its own name: for %s, at %s', async (scheme, host, name) => {
    const proxy = https.createServer(await trusted(name), (request, response) => response.end(request.headers.host));
    const environment = { ALL_PROXY: `https://${host}:${await leadingTo(await trusted('DNS:dl.example.com'), proxy)}` };
    expect(await getText(`${scheme}://dl.example.com/file`, { environment })).toBe('dl.example.com');
  });

  test.each([
    ['socks5://me:hunter2@127.0.0.1:1', 'ALL_PROXY names a socks5 proxy, which Slipway cannot use'],
    ['http://me:hunter2@127.0.0.1:port', 'ALL_PROXY is not a URL'],
  ])('such as %s is refused, and its password not shown', async (ALL_PROXY, message) => {
    const error = await getText('https://dl.example.com/file', { environment: { ALL_PROXY } }).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: 'ENVIRONMENT_INVALID', message });
    expect(inspect(error, { depth: 9 })).not.toContain('hunter2');
  });
});

describe('the automatic source says why the release sites cannot be reached', () => {
  /** On a machine without Go. */
  async function outcomeBehind(port: number): Promise<{ error: unknown; warnings: unknown[] }> {
    const env = { HTTPS_PROXY: `http://127.0.0.1:${port}`, PATH: directory, XDG_CACHE_HOME: directory };
    const warnings: unknown[] = [];
    const store = storeFor(
      { artifacts: { source: 'auto', overrides: {}, verifySignatures: false } },
      { clusterFile: join(directory, 'cluster.yaml'), env, onWarning: (warning) => warnings.push(warning) },
    );
    const error = await store.resolve(artifactsFor({ kubernetesVersion: '1.36.3', arch: 'amd64' })).catch((thrown: unknown) => thrown);
    return { error, warnings };
  }

  test('before it builds, and when it cannot', async () => {
    const { error, warnings } = await outcomeBehind(await refusing(407));
    const message = expect.stringContaining('the proxy answered 407 to CONNECT dl.k8s.io:443');
    expect(error).toMatchObject({ code: 'ARTIFACT_SOURCE_UNREACHABLE', message, evidence: 'Go is not installed on this machine' });
    expect(warnings).toMatchObject([{ message }]);
  });

  test('and how a certificate comes to be trusted', async () => {
    const { error, warnings } = await outcomeBehind(await leadingTo(await certificateFor('DNS:dl.k8s.io')));
    const told = { message: expect.stringContaining('self-signed certificate'), hint: expect.stringContaining('NODE_EXTRA_CA_CERTS') };
    expect(error).toMatchObject(told);
    expect(warnings).toMatchObject([told]);
  });

  test('also when nobody answers', async () => {
    const { error } = await outcomeBehind(await portOf(http.createServer().on('connect', (_, socket: Socket) => sockets.push(socket))));
    expect(error).toMatchObject({ code: 'ARTIFACT_SOURCE_UNREACHABLE', message: expect.stringContaining('no answer within 5 s') });
  });
});
