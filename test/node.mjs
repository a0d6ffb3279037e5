// npm run test:node [-- MAJOR...] [JEST ARGUMENT...]: unit and integration tests with each Node.js that Slipway runs on, and a table of what passed.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { nodeDirectory, nodeVersions } from '../packaging/node.mjs';
import { build, installDependencies, installPackages, root, useGoModules } from './setup.mjs';
import { countsOf, failuresOf, readReport, verdict } from './totals.mjs';

const words = process.argv.slice(2);
const first = words.findIndex((word) => !/^\d+$/.test(word));
const majors = first === -1 ? words : words.slice(0, first);
const jestArguments = first === -1 ? [] : words.slice(first);
const versions = nodeVersions.filter((version) => majors.length === 0 || majors.includes(version.split('.')[0]));

useGoModules();
await installDependencies();
await installPackages(['unit', 'integration']);
await build();

/** The build keeps bytecode for one Node.js. */
const compileFor = (node) => execFileSync(node, [join(root, 'packaging/bundle.mjs')], { stdio: 'inherit' });

const scratch = mkdtempSync(join(tmpdir(), 'slipway-node-'));
const rows = [];
for (const version of versions) {
  const bin = join(nodeDirectory(version), 'bin');
  const file = join(scratch, `${version}.json`);
  const flags = ['--experimental-vm-modules', '--disable-warning=ExperimentalWarning', join(root, 'node_modules/jest/bin/jest.js')];
  const options = [
    '--json',
    '--outputFile',
    file,
    '--selectProjects',
    'unit',
    'integration',
    '--runInBand',
    '--forceExit',
    ...jestArguments,
  ];
  console.log(`== Node.js ${version}`);
  compileFor(join(bin, 'node'));
  // Programs that tests start find the same one.
  const env = { ...process.env, PATH: `${bin}:${process.env.PATH}` };
  const { status } = spawnSync(join(bin, 'node'), [...flags, ...options], { cwd: root, env, stdio: ['ignore', 'ignore', 'inherit'] });
  const report = readReport(file);
  for (const failure of failuresOf(report)) console.log(failure);
  rows.push({ version, counts: countsOf(report, status) });
}
compileFor(process.execPath);
rmSync(scratch, { recursive: true });

console.log('\nNode.js    passed  failed  skipped');
for (const { version, counts } of rows)
  console.log([version.padEnd(9), ...[counts.passed, counts.failed, counts.skipped].map((count) => String(count).padStart(7))].join(' '));
const { line, exitCode } = verdict(rows.map(({ counts }) => counts));
process.exitCode = exitCode;
console.log(line);
