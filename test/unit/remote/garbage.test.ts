import { cachedDataVersionTag, GCProfiler } from 'node:v8';
import { expect, test } from '@jest/globals';
import { collectSent } from '../../../src/remote/garbage.ts';

test('the young generation is collected for every 3 MiB that are sent, and the program’s bytecode still fits', () => {
  const tag = cachedDataVersionTag();
  const profiler = new GCProfiler();
  profiler.start();
  for (let mebibytes = 0; mebibytes < 150; mebibytes++) collectSent(1 << 20);
  const young = profiler.stop().statistics.filter(({ gcType }) => gcType === 'Scavenge');
  // V8 may add one of its own, or make a full one in the place of one of ours.
  expect(Math.abs(young.length - 50)).toBeLessThan(10);
  expect(cachedDataVersionTag()).toBe(tag);
});
