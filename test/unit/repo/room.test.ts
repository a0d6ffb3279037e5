import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { packageRoot } from '../../../src/base/package-root.ts';
import { labelOf } from '../../helpers/installed-lab.ts';

interface Machine {
  snapshots: readonly { label: string; createdAt: string }[];
  spare(): Promise<number>;
  remove(label: string): Promise<void>;
}

const { makeRoom } = (await import(join(packageRoot(), 'test/room.mjs'))) as { makeRoom: (machine: Machine) => Promise<void> };

const [older, newer] = ['t-trio-2fa3-e3ec75292264', await labelOf('pair')];
const snapshots = ['installed', older, newer].map((label, day) => ({ label, createdAt: `2026-01-0${day + 1}` })).toReversed();

/** What is removed with so many GiB to spare, where each snapshot has 2. */
async function removedWith(gibibytes: number, inUse?: string): Promise<string[]> {
  const removed: string[] = [];
  await makeRoom({
    snapshots,
    spare: () => Promise.resolve((gibibytes + 2 * removed.length) * 2 ** 30),
    remove(label) {
      if (label === inUse) return Promise.reject(Object.assign(new Error(label), { code: 'LAB_SNAPSHOT_IN_USE' }));
      removed.push(label);
      return Promise.resolve();
    },
  });
  return removed;
}

test.each([
  [14, []],
  [12, [older]],
  [10, [older, newer]],
])('with %d GiB to spare, no more snapshots go than must, the oldest first', async (gibibytes, removed) => {
  expect(await removedWith(gibibytes)).toEqual(removed);
});

test('one that a lab stands on is passed over', async () => {
  expect(await removedWith(12, older)).toEqual([newer]);
});

test('a run is refused before a snapshot of the user would go', async () => {
  await expect(removedWith(9)).rejects.toThrow('lacks 1 GiB');
});
