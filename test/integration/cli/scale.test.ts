import { expect, test } from '@jest/globals';
import { execa } from 'execa';
import { packageRoot } from '../../../src/base/package-root.ts';

// Its server knows the program's scripts by their words, and is left behind when those change.
test('the scripted hosts of bench:scale can be installed, and then need one round trip each', async () => {
  const runs = ['install', 'plan', 'saved', 'again', 'doctor', 'join', 'reset'];
  const { stdout } = await execa(process.execPath, ['bench/scale.mjs', '5', runs.join(',')], {
    cwd: packageRoot(),
    env: { SLIPWAY_BENCH_TRIAL: '1' },
  });
  const rows = [...stdout.matchAll(/^ +5 +(\w+) .* MB +(\d+) /gm)];
  const roundTrips = Object.fromEntries(rows.map(([, run, count]) => [run, Number(count)]));
  expect(Object.keys(roundTrips)).toEqual(runs);
  // A reset reads, locks, gives back and reads again: hosts that seem to have nothing of ours would only be read.
  // A second apply reads each host once, then the add-ons' inventories and objects.
  expect(roundTrips).toMatchObject({ again: 7, reset: 20 });
}, 180_000);
