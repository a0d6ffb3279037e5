import { once } from 'node:events';
import { createServer, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, test } from '@jest/globals';
import { getText } from '../../../src/artifacts/release/http.ts';
import { closeServer } from './release-server.ts';

const servers: Server[] = [];
afterEach(() => Promise.all(servers.splice(0).map(closeServer)));

async function serve(listener: RequestListener): Promise<string> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  servers.push(server);
  await once(server, 'listening');
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test('credentials follow a redirect on the same server, but not to another', async () => {
  const other = await serve((request, response) => response.end(request.headers.authorization ?? 'anonymous'));
  const url = await serve((request, response) => {
    if (request.url === '/echo') response.end(request.headers.authorization);
    else response.writeHead(302, { location: request.url === '/same' ? '/echo' : other }).end();
  });
  const options = { environment: {}, headers: { authorization: 'Bearer token' } };
  expect([await getText(`${url}/same`, options), await getText(`${url}/other`, options)]).toEqual(['Bearer token', 'anonymous']);
});

test.each<[string, RequestListener]>([
  ['before its headers', () => undefined],
  ['in the body', (_, response) => response.write('half')],
])('a server that stalls %s is reported as unreachable', async (_, listener) => {
  await expect(getText(await serve(listener), { environment: {}, idleMs: 500 })).rejects.toMatchObject({
    code: 'ARTIFACT_SOURCE_UNREACHABLE',
    message: expect.stringContaining('no byte for 0.5 s'),
  });
});

test.each(['http', 'https'])('a proxy that is down is named in the error of an %s request', async (scheme) => {
  const proxy = await serve(() => undefined);
  await closeServer(servers.pop()!);
  await expect(getText(`${scheme}://dl.example.com/`, { environment: { ALL_PROXY: proxy } })).rejects.toThrow(
    `${new URL(proxy).host} cannot be used`,
  );
});
