import { expect, test } from '@jest/globals';
import type { Context } from '../../../src/phases/context/context.ts';
import { patienceOf, patienceWith } from '../../../src/checks/verify/run.ts';
import { contextOf } from '../phases/context.ts';
import { installed } from '../phases/installed.ts';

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

/** On hosts that have booted 20 seconds ago. */
const young = (context: Context): Context => ({
  ...context,
  facts: Object.fromEntries(Object.entries(context.facts).map(([name, facts]) => [name, { ...facts, uptime: 20 }])),
});

function youngCluster(): Context {
  const { context, states } = installed(contextOf());
  return young({ ...context, states });
}

test('young hosts are waited for only where something was installed', () => {
  expect(patienceOf({ context: youngCluster(), current: true })).toBe(70);
  expect(patienceOf({ context: young(contextOf()), current: true })).toBe(10);
});

test.each([5, 300])('--wait %d holds, however young the hosts are', (wait) => {
  expect(patienceOf({ context: youngCluster(), current: true }, wait)).toBe(wait);
});
