// npm test [-- LEVEL... [--changed REVISION] [JEST ARGUMENT...]]: sets this machine up and runs the tests of these levels (unit, integration, lab, soak; default: the
// first three). The last line is `N passed, N failed`, with `, N skipped` when some were; a set-up that fails counts as one failed test, and so does a level that
// has not ended after SLIPWAY_TEST_MINUTES of the whole run (unset: no limit).
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { cpus, tmpdir } from 'node:os';
import { join } from 'node:path';
import { machineHere, suitesAtATime } from './pace.mjs';
import { build, installDependencies, installPackages, requireNode, root, step, useGoModules } from './setup.mjs';
import { areFollowed, labSuitesFor } from './suites.mjs';
import { countsOf, failuresOf, onHosts, readArguments, suitesOf, table, verdict } from './totals.mjs';

const { levels, changed, jestArguments } = readArguments(process.argv.slice(2));
/** A part of the tests may not need all binaries and images, and makes what it does. */
const isWhole = changed === undefined && jestArguments.length === 0;
/** Measured once: the rounds of the lab tests depend on it. */
let atATime;

/** What a failed test has left running must not keep the run from its end, and one that hangs must leave time for the others. */
const atMost = (minutes) => ['--forceExit', `--testTimeout=${minutes * 60_000}`];
/**
 * Jest keeps one processor free, which is half of two. Integration tests look at the ports of this machine, and would see each other's, but for those that
 * the sequencer has in a shard of their own. Soak has virtual machines, which leave nothing of the processors.
 */
const paces = {
  unit: () => ['--maxWorkers=100%'],
  integration: () => ['--runInBand'],
  lab: () => [`--maxWorkers=${(atATime ??= suitesAtATime(machineHere()))}`, ...atMost(20)],
  soak: () => ['--runInBand', ...atMost(60)],
};
const nameOf = (option) => option.split('=')[0];
/** Of an option that is given twice, Jest does not take the last. */
const isOpen = (option) => !jestArguments.map(nameOf).includes(nameOf(option));
/** Runs of Jest that a level has side by side, where it has more than one. */
const shards = isOpen('--shard') ? { integration: ['--shard=1/2', '--shard=2/2'] } : {};

const modestly = ['nice', '-n', '19'];
/** With nothing but the time that even modest ones leave: chrt(1). */
const idly = ['chrt', '--idle', '0'];

/** Seconds for which this machine's processors have worked since its boot, all together. */
const worked = () => cpus().reduce((sum, { times: { user, nice, sys, irq } }) => sum + user + nice + sys + irq, 0) / 1000;

const workedBefore = worked();
const counts = [];
const suites = [];
const failures = [];
try {
  await setUp();
  // Integration tests mostly wait: unit tests, and what hosts are to have, take the time that they leave.
  const [here, there] = [levels.filter((level) => !onHosts.includes(level)), levels.filter((level) => onHosts.includes(level))];
  const ready = there.length === 0 ? undefined : prepareHosts(...(isWhole ? ['early'] : []));
  counts.push(...(await Promise.all(here.flatMap((level) => shards[level]?.map((shard) => runLevel(level, shard)) ?? runLevel(level)))));
  await ready;
  for (const level of there) await runOnHosts(level);
} catch (error) {
  console.error(`Set-up failed: ${error.message}`);
  for (let cause = error.cause; cause !== undefined; cause = cause.cause) console.error(`  because: ${cause.message}`);
  if (error.evidence) console.error(error.evidence);
  if (error.hint) console.error(error.hint);
  counts.push({ passed: 0, failed: 1, skipped: 0 });
}
if (suites.length > 0) {
  const [minutes, work] = [performance.now() / 60_000, (worked() - workedBefore) / 60].map((figure) => figure.toFixed(1));
  console.log(
    `${table(suites)}\nThe run took ${minutes} minutes, and ${work} minutes of work of the ${cpus().length} processors together.`,
  );
}
for (const failure of failures) console.log(failure);
const { line, exitCode } = verdict(counts);
process.exitCode = exitCode;
console.log(line);

async function setUp() {
  useGoModules();
  requireNode();
  await installDependencies();
  await installPackages(levels);
  await build();
}

/** The lab tests have two rounds (test/suites.mjs). What could not be built during the first, for whatever reason, is built before the second. */
async function runOnHosts(level) {
  const inRounds = level === 'lab' && isOpen('--shard');
  if (inRounds) {
    const ahead = isWhole ? makeForHosts('ahead') : undefined;
    counts.push(await runLevel(level, '--shard=1/2'));
    await ahead;
  }
  if (isWhole) await prepareHosts('late');
  counts.push(await runLevel(level, ...(inRounds ? ['--shard=2/2'] : [])));
}

/** Returns as `node` does. */
function makeForHosts(...part) {
  return node([join(root, 'test/hosts.mjs'), ...part], { way: idly, stdout: 'inherit' });
}

/** Rejects when it fails, but not before somebody waits for it. */
function prepareHosts(...part) {
  const ready = step('what hosts are to have', () => makeForHosts(...part)).then((exitCode) => {
    if (exitCode !== 0) throw new Error('what hosts are to have could not be made: see above');
  });
  ready.catch(() => {});
  return ready;
}

/** Runs Node.js. Returns its exit code; undefined: it was ended, with all it has started, because the run's time is up. */
async function node(words, { way = [], stdout = 'ignore', env = {} } = {}) {
  const { $ } = await import('zx');
  const limit = Number(process.env.SLIPWAY_TEST_MINUTES ?? 0) * 60_000;
  // Milliseconds; even a run that is late says so by one that was ended.
  const timeout = limit === 0 ? undefined : Math.max(1, limit - performance.now());
  const run = $({ cwd: root, env: { ...process.env, ...env }, stdio: ['inherit', stdout, 'inherit'], nothrow: true, timeout });
  const { exitCode } = await run`${way} ${process.execPath} ${words}`;
  return exitCode ?? undefined;
}

/** Jest's arguments for what has changed since a revision, the working tree included; none: everything. */
function concerned(level) {
  if (changed === undefined || level === 'soak') return [];
  const git = (...words) => execFileSync('git', words, { cwd: root, encoding: 'utf8' }).split('\n');
  const files = [...git('diff', '--name-only', changed), ...git('ls-files', '--others', '--exclude-standard')].filter(
    (file) => file !== '',
  );
  if (level !== 'lab') return areFollowed(files) ? ['--changedSince', changed] : [];
  const suites = labSuitesFor(files);
  // A path that no test has: nothing is run.
  return suites.length === 0 ? ['--testPathPatterns', '^$'] : suites.map((name) => join(root, `test/${level}/${name}.test.ts`));
}

async function runLevel(level, ...shard) {
  const directory = mkdtempSync(join(tmpdir(), 'slipway-test-'));
  const file = join(directory, 'report.json');
  const made = join(directory, 'made');
  writeFileSync(made, '');
  const pace = paces[level]().filter(isOpen);
  const sequencer = ['--testSequencer', join(root, 'test/sequencer.mjs')];
  const options = [
    '--json',
    '--outputFile',
    file,
    '--selectProjects',
    level,
    '--passWithNoTests',
    ...sequencer,
    ...pace,
    ...shard,
    ...concerned(level),
    ...jestArguments,
  ];
  const flags = ['--experimental-vm-modules', '--disable-warning=ExperimentalWarning'];
  try {
    const jest = join(root, 'node_modules/jest/bin/jest.js');
    const exitCode = await step(`${level} tests (${[...pace.slice(0, 1), ...shard].join(' ')})`, () =>
      node([...flags, jest, ...options], { way: level === 'unit' ? modestly : [], env: { SLIPWAY_TEST_MADE: made } }),
    );
    if (exitCode === undefined)
      failures.push(`FAILED ${level} tests had not ended after ${process.env.SLIPWAY_TEST_MINUTES} minutes of the run: above is what has`);
    const report = readReport(file);
    suites.push(...suitesOf(report, readFileSync(made, 'utf8')).map((suite) => ({ level, ...suite })));
    failures.push(...failuresOf(report));
    return countsOf(report, exitCode);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

/** undefined when Jest ended before it could write one. */
function readReport(file) {
  try {
    return JSON.parse(readFileSync(file, 'utf8'));
  } catch {
    return undefined;
  }
}
