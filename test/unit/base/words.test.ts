import { expect, test } from '@jest/globals';
import { andMore, count, nearlyAll } from '../../../src/base/words.ts';

test('one thing has no plural', () => {
  expect([count(0, 'day'), count(1, 'day'), count(2, 'process', 'processes')]).toEqual(['0 days', '1 day', '2 processes']);
});

test('what is not shown is counted', () => {
  expect([andMore(['a', 'b'], 2), andMore(['a', 'b', 'c'], 2)]).toEqual(['a, b', 'a, b and 1 more']);
});

test('many hosts are told by the few that are not among them, and no name is lost', () => {
  const all = Array.from({ length: 20 }, (_, i) => `h-${i + 1}`);
  expect([0, 2, 7].map((others) => nearlyAll(all.slice(others), all))).toEqual(['all 20 hosts', 'all hosts but h-1 and h-2', undefined]);
  expect(nearlyAll(all.slice(0, 3), all.slice(0, 3))).toBeUndefined();
});
