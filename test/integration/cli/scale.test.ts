import { expect, test } from '@jest/globals';
import { execa } from 'execa';
import { packageRoot } from '../../../src/base/package-root.ts';

// Its server knows the program's scripts by their words, and is left behind when those change.
test('the scripted hosts of bench:scale can be installed, and then need one round trip each', async () => {
  const { stdout } = await execa(process.execPath, ['bench/scale.mjs', '5', 'install,again,doctor,join'], {
    cwd: packageRoot(),
    env: { SLIPWAY_BENCH_TRIAL: '1' },
  });
  const rows = [...stdout.matchAll(/^ +5 +(\w+) .* MB +(\d+) /gm)];
  expect(rows.map(([, run]) => run)).toEqual(['install', 'again', 'doctor', 'join']);
  expect(rows[1]![2]).toBe('5');
}, 180_000);
