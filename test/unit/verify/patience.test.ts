import { expect, test } from '@jest/globals';
import { patienceWith } from '../../../src/verbs/verify.ts';

test.each([
  [[86_400, 3600], 10],
  [[86_400, 4.5], 86],
  [[85], 10],
  [[], 10],
])('with hosts that are up for %j seconds, verify waits %d', (uptimes, seconds) => {
  expect(patienceWith({ uptimes, apiAges: [] })).toBe(seconds);
});

test.each([
  [[20], 70],
  [[20, 5], 70],
  [[20, 3600], 10],
  [[], 10],
])('with API servers that run for %j seconds, verify waits %d', (apiAges, seconds) => {
  expect(patienceWith({ uptimes: [86_400], apiAges })).toBe(seconds);
});
