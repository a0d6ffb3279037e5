import { expect, test } from '@jest/globals';
import { execa } from 'execa';
import { packageRoot } from '../../../src/base/package-root.ts';

/** About ten times the processor time, and less than the ten minutes after which the program gives up a silent script. */
const LIMIT_MS = 480_000;

/** When the time is over, kills the benchmark and the program that it runs, and throws an error with the output so far. */
async function bench(runs: readonly string[]): Promise<string> {
  const child = execa(process.execPath, ['bench/scale.mjs', '5', runs.join(',')], {
    cwd: packageRoot(),
    env: { SLIPWAY_BENCH_TRIAL: '1' },
    detached: true,
    timeout: LIMIT_MS,
  });
  child.once('exit', (_, signal) => {
    if (signal !== null) void execa('sh', ['-c', `kill -KILL -${child.pid!}`], { reject: false });
  });
  return (await child).stdout;
}

// Its server knows the program's scripts by their words, and is left behind when those change.
test(
  'the scripted hosts of bench:scale can be installed, and then need one round trip each',
  async () => {
    const runs = ['install', 'plan', 'saved', 'again', 'doctor', 'join', 'reset'];
    const stdout = await bench(runs);
    const rows = [...stdout.matchAll(/^ +5 +(\w+) .* MB +(\d+) /gm)];
    const roundTrips = Object.fromEntries(rows.map(([, run, count]) => [run, Number(count)]));
    expect(Object.keys(roundTrips)).toEqual(runs);
    // A reset reads, locks, gives back and reads again: hosts that seem to have nothing of ours would only be read.
    // A second apply reads each host once, then the add-ons' inventories and objects.
    expect(roundTrips).toMatchObject({ again: 7, reset: 20 });
  },
  LIMIT_MS + 60_000,
);
