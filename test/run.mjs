// Sets this machine up and runs the tests that the arguments select (test/selection.mjs). The last line is `N passed, N failed`, with `, N skipped` when
// some were. A failed set-up counts as one failed test, and so does a level that is still running after SLIPWAY_TEST_MINUTES (unset: no limit).
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { cpus, tmpdir } from 'node:os';
import { join } from 'node:path';
import { machineHere, suitesAtATime } from './pace.mjs';
import { needsOf, onHosts, readArguments } from './selection.mjs';
import { build, installDependencies, installPackages, requireNode, root, step, tellFailure, useGoModules } from './setup.mjs';
import { countsOf, failuresOf, readReport, suitesOf, table, verdict } from './totals.mjs';

/** A process that a failed test leaves behind must not keep the run alive, and a test that hangs must leave time for the others. */
const atMost = (minutes) => ['--forceExit', `--testTimeout=${minutes * 60_000}`];
const sideBySide = () => [`--maxWorkers=${suitesAtATime(machineHere())}`, ...atMost(20)];
/** Jest's options for each level. Integration tests inspect this machine's ports, and soak tests run emulated machines that use every core. */
const levelOptions = {
  unit: () => ['--maxWorkers=100%'],
  integration: () => ['--runInBand'],
  core: sideBySide,
  area: sideBySide,
  soak: () => ['--runInBand', ...atMost(60)],
};

const LOW_PRIORITY = ['nice', '-n', '19'];
const IDLE_PRIORITY = ['chrt', '--idle', '0'];

/** Seconds that all cores of this machine have been busy since it booted. */
const cpuSeconds = () => cpus().reduce((sum, { times: { user, nice, sys, irq } }) => sum + user + nice + sys + irq, 0) / 1000;

const cpuAtStart = cpuSeconds();
const counts = [];
const suites = [];
const failures = [];
try {
  await run(readArguments(process.argv.slice(2)));
} catch (error) {
  console.error('Set-up failed:');
  tellFailure(error);
  counts.push({ passed: 0, failed: 1, skipped: 0 });
}
if (suites.length > 0) {
  const [minutes, cpuMinutes] = [performance.now() / 60_000, (cpuSeconds() - cpuAtStart) / 60].map((figure) => figure.toFixed(1));
  console.log(`${table(suites)}\nThe run took ${minutes} minutes, and ${cpuMinutes} minutes of CPU time on ${cpus().length} cores.`);
}
for (const failure of failures) console.log(failure);
const { line, exitCode } = verdict(counts);
process.exitCode = exitCode;
console.log(line);

async function run(selection) {
  const { levels } = selection;
  const needs = needsOf(selection);
  useGoModules();
  requireNode();
  await installDependencies();
  await installPackages([...levels, ...needs]);
  await build();

  // Integration tests mostly wait, so the checks, the unit tests and the builds for hosts run beside them at a lower priority.
  const hostLevels = levels.filter((level) => onHosts.includes(level));
  const [prepared] = await Promise.all([
    hostLevels.length === 0 ? 0 : step('binaries and images for hosts', () => script('hosts.mjs', needs, IDLE_PRIORITY)),
    levels.includes('check') && runCheck(),
    levels.includes('unit') && runLevel('unit', selection),
    levels.includes('integration') && runIntegration(selection),
  ]);
  if (prepared !== 0) throw new Error('the binaries and images for hosts could not be prepared: see above');
  for (const level of hostLevels) await runLevel(level, selection);
}

/** Counts as one test. */
async function runCheck() {
  const passed = (await script('check.mjs', [], LOW_PRIORITY)) === 0;
  if (!passed) failures.push('FAILED npm run check: see above');
  counts.push({ passed: Number(passed), failed: Number(!passed), skipped: 0 });
}

function runIntegration(selection) {
  if (isGiven('--shard', selection)) return runLevel('integration', selection);
  return Promise.all(['--shard=1/2', '--shard=2/2'].map((shard) => runLevel('integration', selection, [shard])));
}

/** Jest does not let the last of two equal options win, so a default is dropped when the command line has the option. */
function isGiven(option, { jestArguments }) {
  return jestArguments.some((given) => given.split('=')[0] === option.split('=')[0]);
}

function areaPaths(level, selection) {
  const folder = { area: 'areas', soak: 'soak' }[level];
  if (folder === undefined || isGiven('--testPathPatterns', selection)) return [];
  return [`--testPathPatterns=/test/${folder}/(${selection.areas.join('|')})/`];
}

async function runLevel(level, selection, shard = []) {
  const directory = mkdtempSync(join(tmpdir(), 'slipway-test-'));
  const [reportFile, madeFile] = [join(directory, 'report.json'), join(directory, 'made')];
  writeFileSync(madeFile, '');
  const defaults = levelOptions[level]().filter((option) => !isGiven(option, selection));
  const words = [
    ...['--experimental-vm-modules', '--disable-warning=ExperimentalWarning', join(root, 'node_modules/jest/bin/jest.js')],
    ...['--selectProjects', level, '--json', '--outputFile', reportFile, '--passWithNoTests'],
    ...['--testSequencer', join(root, 'test/sequencer.mjs'), ...defaults, ...shard, ...areaPaths(level, selection)],
    ...selection.jestArguments,
  ];
  try {
    const exitCode = await step(`${level} tests (${[...defaults.slice(0, 1), ...shard].join(' ')})`, () =>
      node(words, { priority: level === 'unit' ? LOW_PRIORITY : [], stdout: 'ignore', env: { SLIPWAY_TEST_MADE: madeFile } }),
    );
    if (exitCode === undefined) failures.push(`FAILED ${level} tests were still running after ${process.env.SLIPWAY_TEST_MINUTES} minutes`);
    const report = readReport(reportFile);
    suites.push(...suitesOf(report, readFileSync(madeFile, 'utf8')).map((suite) => ({ level, ...suite })));
    failures.push(...failuresOf(report));
    counts.push(countsOf(report, exitCode));
  } finally {
    rmSync(directory, { recursive: true });
  }
}

function script(name, words, priority) {
  return node([join(root, 'test', name), ...words], { priority, stdout: 'inherit' });
}

/** Runs Node.js and returns its exit code, or undefined if it was killed because the run's time is up. */
async function node(words, { priority, stdout, env = {} }) {
  const { $ } = await import('zx');
  const limit = Number(process.env.SLIPWAY_TEST_MINUTES ?? 0) * 60_000;
  const timeout = limit === 0 ? undefined : Math.max(1, limit - performance.now());
  const shell = $({ cwd: root, env: { ...process.env, ...env }, stdio: ['inherit', stdout, 'inherit'], nothrow: true, timeout });
  const { exitCode } = await shell`${priority} ${process.execPath} ${words}`;
  return exitCode ?? undefined;
}
