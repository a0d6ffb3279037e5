import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Writable } from 'node:stream';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import type { Delivery } from '../../../src/engine/actions/artifact.ts';
import { createRelay, type Relay } from '../../../src/engine/relay.ts';
import type { Runner } from '../../../src/remote/runner.ts';

let root: string;
/** Each ends a supply, which may be opening its archive still: that must not be removed before. */
const underWay: (() => Promise<void>)[] = [];
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'slipway-relay-'));
  jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate'] });
});
afterEach(async () => {
  await Promise.all(underWay.splice(0).map((end) => end()));
  jest.useRealTimers();
  rmSync(root, { recursive: true });
});

const none = (): Promise<never> => Promise.reject(new Error('nobody gives'));

function archiveOf(bytes: Buffer): Delivery & { path: string } {
  const path = join(root, 'archive');
  writeFileSync(path, bytes);
  return { name: 'kubelet', version: '1', digest: '', size: bytes.length, sha256: '', compression: 'gzip', path };
}

/** Supplies a host that will not take it all, until the test is over. */
function begin(relay: Relay, ...[host, delivery, conversation]: Parameters<Relay['supply']>): void {
  const supplied = relay.supply(host, delivery, conversation);
  underWay.push(() => {
    conversation.stdin.destroy();
    relay.ended(host, { hasFailed: true });
    return supplied;
  });
}

test('a host waits for another one as long as that takes more of the archive, and five minutes longer', async () => {
  const delivery = archiveOf(Buffer.alloc(8 << 20));
  const relay = createRelay({ isSlow: true, caPem: '', identity: none }, none);
  const [slow, waiting] = [new PassThrough(), new PassThrough()];
  let pieces = 0;
  begin(relay, 'a', delivery, { stdin: slow, onSent: () => pieces++ });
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
});

describe('of three hosts that want an archive over a slow link', () => {
  /** Who has been told that it is sent the archive; nobody takes any of it. */
  function asking(isSlow?: boolean): { relay: Relay; areSent(): string[] } {
    const delivery = archiveOf(Buffer.alloc(1 << 20));
    const relay = createRelay({ ...(isSlow && { isSlow }), caPem: '', identity: none }, none);
    const sent = new Set<string>();
    for (const host of 'abc') {
      const stdin = new Writable({ write: (chunk, _, done) => (String(chunk) === 'wait\n' ? done() : void sent.add(host)) });
      begin(relay, host, delivery, { stdin, onSent: () => {} });
    }
    return { relay, areSent: () => [...sent] };
  }

  test('one is sent it in the place of the first, who stands still', async () => {
    const { areSent } = asking(true);
    await jest.advanceTimersByTimeAsync(301_000);
    expect(areSent()).toEqual(['a', 'b']);
  });

  test('the link is measured by the second when the first has failed, and not taken for fast', async () => {
    const { relay, areSent } = asking();
    await jest.advanceTimersByTimeAsync(0);
    relay.ended('a', { hasFailed: true });
    await jest.advanceTimersByTimeAsync(0);
    expect(areSent()).toEqual(['a', 'b']);
  });

  test('nobody waits for one that was lost while it waited itself', async () => {
    const { relay, areSent } = asking();
    await jest.advanceTimersByTimeAsync(0);
    for (const host of 'ba') relay.ended(host, { hasFailed: true });
    await jest.advanceTimersByTimeAsync(0);
    expect(areSent()).toContain('c');
  });
});

test('where no host reaches another one, each tries a few givers, and each giver is tried by a few', async () => {
  const delivery = archiveOf(Buffer.from('bytes'));
  const open: Runner['open'] = (_script, options) => {
    options?.onLine?.('giving 1');
    return { writeLine() {}, end() {}, done: new Promise(() => {}) };
  };
  const relay = createRelay(
    { isSlow: true, caPem: '', identity: async (address) => ({ address, from: [], certificatePem: '', keyPem: '' }) },
    async () => ({ open }) as Runner,
  );
  const attempts: [host: string, giver: string][] = [];
  for (const host of 'abcdefghijkl') {
    const stdin = new PassThrough();
    for (;;) {
      await relay.supply(host, delivery, { stdin, onSent: () => {} });
      const answer = String(stdin.read());
      if (answer.startsWith('here')) break;
      attempts.push([host, answer[0]!]);
    }
    relay.arrived(host, delivery);
  }
  const most = (side: 0 | 1): number => Math.max(...attempts.map((one) => attempts.filter((other) => other[side] === one[side]).length));
  expect([most(0), most(1)]).toEqual([3, 3]);
});
