import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { createRelay } from '../../../src/engine/relay.ts';

let root: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'slipway-relay-'));
  jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate'] });
});
afterEach(() => {
  jest.useRealTimers();
  rmSync(root, { recursive: true });
});

test('a host waits for another one as long as that takes more of the archive, and five minutes longer', async () => {
  const path = join(root, 'archive');
  writeFileSync(path, Buffer.alloc(8 << 20));
  const delivery = { name: 'kubelet', version: '1', digest: '', size: 8 << 20, sha256: '', compression: 'gzip', path } as const;
  const none = (): Promise<never> => Promise.reject(new Error('nobody gives'));
  const relay = createRelay({ isSlow: true, authorityPem: '', identity: none }, none);
  const [slow, waiting] = [new PassThrough(), new PassThrough()];
  let pieces = 0;
  void relay.supply('a', delivery, { stdin: slow, onSent: () => pieces++ });
  const takeMore = async (): Promise<void> => {
    for (const before = pieces; pieces === before; await new Promise(setImmediate)) slow.read();
  };
  await takeMore();
  const supplied = relay.supply('b', delivery, { stdin: waiting, onSent: () => {} });
  const isSent = (): boolean => String(waiting.read()).includes('here');
  for (let i = 0; i < 3; i++) {
    await jest.advanceTimersByTimeAsync(200_000);
    await takeMore();
  }
  await jest.advanceTimersByTimeAsync(299_000);
  expect(isSent()).toBe(false);
  await jest.advanceTimersByTimeAsync(2_000);
  expect(isSent()).toBe(true);
  waiting.resume();
  await supplied;
  slow.destroy();
});
