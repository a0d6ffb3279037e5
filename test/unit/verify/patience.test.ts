import { expect, test } from '@jest/globals';
import { patienceWith } from '../../../src/verbs/verify.ts';

test.each([
  [[86_400, 3600], 10],
  [[86_400, 4.5], 86],
  [[85, undefined], 10],
  [[], 10],
])('with hosts that are up for %j seconds, verify waits %d', (uptimes, seconds) => {
  expect(patienceWith(uptimes.map((uptime) => ({ uptime })))).toBe(seconds);
});

test.each([
  [[20], 70],
  [[20, 5, undefined], 70],
  [[20, 3600], 10],
  [[undefined], 10],
])('with API servers that run for %j seconds, verify waits %d', (ages, seconds) => {
  expect(patienceWith(ages.map((apiAge) => ({ uptime: 86_400, apiAge })))).toBe(seconds);
});
