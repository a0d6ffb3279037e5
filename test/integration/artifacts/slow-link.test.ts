import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import dns from 'node:dns';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { getText } from '../../../src/artifacts/release/http.ts';

const SERVER = `const server = require('http').createServer((_, response) => response.end('here'));
server.listen({ host: '127.0.0.1', port: 0, backlog: 1 }, () => console.log(String(server.address().port)));`;

let server: ChildProcessWithoutNullStreams;
let port: number;
let queued: Socket[];

/** A server whose queue is full drops the first packet, and is connected to with the second, a second later. */
beforeEach(async () => {
  server = spawn(process.execPath, ['-e', SERVER]);
  port = Number(String(await once(server.stdout, 'data')));
  server.kill('SIGSTOP');
  queued = [1, 2].map(() => connect(port, '127.0.0.1').on('error', () => undefined));
  await Promise.all(queued.map((socket) => once(socket, 'connect')));
  setTimeout(() => server.kill('SIGCONT'), 400);
});
afterEach(async () => {
  jest.restoreAllMocks();
  for (const socket of queued) socket.destroy();
  server.kill('SIGKILL');
  await once(server, 'exit');
});

test('a connection may take longer than a second', async () => {
  expect(await getText(`http://127.0.0.1:${port}/`, { environment: {} })).toBe('here');
});

test('a request that is still connecting can be interrupted', async () => {
  const signal = AbortSignal.timeout(100);
  await expect(getText(`http://127.0.0.1:${port}/`, { environment: {}, signal })).rejects.toMatchObject({ code: 'ABORTED' });
});

test('an address that is slow is not given up for one that leads nowhere', async () => {
  const addresses = [
    { address: '127.0.0.1', family: 4 },
    { address: '::1', family: 6 },
  ];
  const lookup = (_name: string, _options: unknown, done: (error: null, found: unknown) => void): void => done(null, addresses);
  jest.spyOn(dns, 'lookup').mockImplementation(lookup as never);
  expect(await getText(`http://dl.example.com:${port}/`, { environment: {} })).toBe('here');
});
