import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { DATA, LOCAL_ETCDCTL } from '../../../src/components/etcd.ts';
import { LOCAL_SNAPSHOTS } from '../../../src/components/snapshots.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { snapshots } from '../../../src/phases/snapshots.ts';
import { contextOf, statesAfter, stuck } from '../phases/context.ts';
import { installed } from '../phases/installed.ts';
import { contentsOf } from './written.ts';

test('an existing cluster gets local snapshots without a restart, and once', () => {
  const { context, states } = installed(contextOf());
  const without = <T>(all: Readonly<Record<string, T>>): Record<string, T> =>
    Object.fromEntries(Object.entries(all).filter(([key]) => !key.includes('snapshot')));
  const { files, links, directories, recorded, probes, ...rest } = states['cp-1']!;
  const old = {
    ...states,
    'cp-1': {
      ...rest,
      files: without(files),
      links: without(links),
      directories: without(directories),
      recorded: without(recorded),
      probes: without(probes),
    },
  };
  const { steps } = makePlan(apply, { ...context, states: old }, old);
  expect([...new Set(steps.map(({ host, phase }) => `${host} ${phase}`))]).toEqual([`cp-1 ${snapshots.id}`]);
  const after = statesAfter(steps, old);
  expect(makePlan(apply, { ...context, states: after }, after).steps).toEqual([]);
});

test('the timer starts when etcd runs, because it may fire at once', () => {
  const { steps } = makePlan(apply, contextOf(), {});
  expect(steps.find(({ id }) => id === 'cp-1/snapshots/timer')!.needs).toContain('cp-1/etcd/unit');
  expect(stuck(steps)).toEqual([]);
});

describe('the script that takes a local snapshot', () => {
  const MiB = 2 ** 20;
  const script = contentsOf('cp-1')['/etc/slipway/snapshots/run']!;
  const nameOf = (year: number): string => `cp-1-${year}0101T000000Z-v1.37.2.db`;

  /** With a database and snapshots of 1 MiB each, on a disk of 10,000 MiB with `spare` MiB beyond the reserve. Returns the years that are left. */
  function run(years: readonly number[], spare: number): { kept: string[]; status: number | null; stderr: string } {
    const cwd = mkdtempSync(join(tmpdir(), 'slipway-snapshots-'));
    const directory = join(cwd, 'snapshots');
    mkdirSync(directory);
    for (const year of years) writeFileSync(join(directory, nameOf(year)), Buffer.alloc(MiB));
    writeFileSync(join(cwd, 'take'), 's_dir=.; echo data >db');
    const prelude = `etcdctl() { [ "$2" = get ] || echo '"dbSize":${MiB}'; }
stat() { if [ "$1" = -f ]; then echo "$3" | sed 's/%a/${1500 + 256 + spare}/; s/%b/10000/; s/%S/${MiB}/'; else command stat "$@"; fi; }`;
    const text = script
      .replaceAll(LOCAL_ETCDCTL, 'etcdctl')
      .replaceAll(LOCAL_SNAPSHOTS, directory)
      .replaceAll(DATA, cwd)
      .replace('/etc/slipway/snapshots/take', './take');
    const { status, stderr } = spawnSync('sh', ['-c', `${prelude}\n${text}`], { cwd, encoding: 'utf8' });
    const kept = readdirSync(directory).map((name) => (name.includes('0101T000000Z') ? name.slice(5, 9) : 'new'));
    rmSync(cwd, { recursive: true });
    return { kept, status, stderr };
  }

  test('keeps the last five', () => {
    expect(run([2001, 2002, 2003, 2004, 2005], 100).kept).toEqual(['2002', '2003', '2004', '2005', 'new']);
  });

  test('keeps the new one when the others are dated in the future', () => {
    expect(run([2091, 2092, 2093, 2094, 2095], 100).kept).toEqual(['new', '2092', '2093', '2094', '2095']);
  });

  test('deletes as many old ones as the new one needs space for', () => {
    expect(run([2001, 2002, 2003, 2004], 0).kept).toEqual(['2003', '2004', 'new']);
  });

  test('fails, and deletes nothing, when that would not be enough', () => {
    expect(run([2001, 2002], 0)).toEqual({ kept: ['2001', '2002'], status: 28, stderr: expect.stringContaining('not enough disk space') });
  });
});
