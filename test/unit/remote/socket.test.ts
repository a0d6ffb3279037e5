import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { socketTo } from '../../../src/remote/socket.ts';

let here: Socket;
let there: Socket;
beforeEach(async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  here = socketTo({ address: '127.0.0.1', port: (server.address() as AddressInfo).port, connectTimeoutMs: 5_000 });
  [[there]] = (await Promise.all([once(server, 'connection'), once(here, 'connect')])) as [[Socket], unknown];
  server.close();
});
afterEach(() => [here, there].forEach((socket) => socket.destroy()));

test('the parts of a packet leave together, and nothing has to follow for that', async () => {
  for (const part of ['length', ' payload', ' tag']) here.write(part);
  expect(here.writableLength).toBe(18);
  expect(String(await once(there, 'data'))).toBe('length payload tag');
});

test('what is written just before the end arrives', async () => {
  here.write('disconnect');
  here.end();
  expect(await text(there)).toBe('disconnect');
});
