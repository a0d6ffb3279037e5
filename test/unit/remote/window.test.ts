import { expect, test } from '@jest/globals';
import { narrowingWindows } from '../../../src/remote/window.ts';

const WHOLE = 2 << 20;

/** What is left of the windows of commands on one connection, which took so many milliseconds to begin. */
function windowsAfter(times: readonly number[]): number[] {
  const narrow = narrowingWindows();
  return times.map((ms) => {
    const outgoing = { window: WHOLE };
    narrow(outgoing, ms);
    return outgoing.window;
  });
}

test('a long line keeps the whole window, which it needs to be full', () => {
  expect(windowsAfter([100, 40, 100])).toEqual([WHOLE, WHOLE, WHOLE]);
});

test('a host that has answered quickly once is near, however busy it gets', () => {
  const [first, quick, slow] = windowsAfter([40, 3, 300]);
  expect(first).toBe(WHOLE);
  expect(quick).toBeLessThan(WHOLE);
  expect(slow).toBe(quick);
});

test('more than half is left, which a server may wait for before it takes more', () => {
  expect(windowsAfter([0])[0]).toBeGreaterThan(WHOLE / 2);
});
