// npm run bench:start [-- 31]: processor time until the program has answered a question that needs no host, beside Node.js that does nothing; the median of so
// many runs, taken in turns. Wants root.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { build, installDependencies, requireNode } from '../test/setup.mjs';
import { measured } from './measure.mjs';
import { median } from './results.mjs';

const rounds = Number(process.argv[2] ?? 31);
requireNode();
await installDependencies();
await build();

const directory = mkdtempSync(join(tmpdir(), 'slipway-start-'));
const file = join(directory, 'cluster.yaml');
writeFileSync(file, 'spec:\n  hosts:\n    - { address: 10.0.0.11, roles: [control-plane, worker] }\n');
const program = join(import.meta.dirname, '../bin/slipway.js');
const runs = [
  { title: 'node -e 0', words: ['-e', '0'] },
  { title: 'slipway --help', words: [program, '--help'] },
  { title: 'slipway validate', words: [program, 'validate', '-f', file] },
].map((run) => ({ ...run, seconds: [] }));

for (let round = 0; round < rounds; round++)
  for (const { words, seconds } of runs) {
    const { code, output, cpuSeconds, end } = await measured([process.execPath, ...words], { name: 'start' });
    await end();
    if (code !== 0) throw new Error(output);
    seconds.push(cpuSeconds);
  }
rmSync(directory, { recursive: true });

const floor = median(runs[0].seconds);
for (const { title, seconds } of runs) {
  const time = median(seconds);
  console.log(`${title.padEnd(16)} ${(time * 1000).toFixed(0).padStart(4)} ms  ${(time / floor).toFixed(2)} x`);
}
