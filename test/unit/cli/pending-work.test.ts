import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { SlipwayError } from '../../../src/base/errors.ts';
import { partialRunMessage } from '../../../src/cli/result/ending.ts';
import type { OpenCluster } from '../../../src/verbs/open/cluster.ts';
import { pendingText, notePendingWork, readPendingWork } from '../../../src/phases/context/pending-work.ts';
import { carryOut, type Carried, type VerbPipeline } from '../../../src/verbs/run.ts';
import { contextOf } from '../phases/context.ts';

describe('what hosts are owed that did not answer', () => {
  let directory: string;
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'slipway-owed-'));
  });
  afterEach(() => rm(directory, { recursive: true }));

  const base = contextOf('');
  const day = (n: number): number => Date.UTC(2026, 10, n);
  async function run(skipped: readonly string[], now: number, paid = true): Promise<Record<string, string>> {
    const hosts = base.cluster.hosts.filter(({ name }) => skipped.includes(name));
    const error = new SlipwayError('nobody there', { code: 'REMOTE_UNREACHABLE', category: 'unreachable' });
    const limit = base.cluster.hosts.map(({ name }) => name).filter((name) => !skipped.includes(name));
    const context = { ...base, now, limit, skipped: hosts.map((host) => ({ host, error })) };
    await notePendingWork({ state: { directory }, cluster: base.cluster, lock: { verb: 'slipway apply' } }, context, { paid });
    return Object.fromEntries(
      Object.entries(await readPendingWork(directory)).map(([name, pendingWork]) => [name, pendingText(pendingWork)]),
    );
  }

  test('is remembered since the first run that went on without them, and forgotten when one reaches them', async () => {
    expect(await run([], day(1))).toEqual({});
    expect(await run(['w-1', 'w-2'], day(2))).toEqual({
      'w-1': 'since 2026-11-02 (slipway apply: nobody there)',
      'w-2': 'since 2026-11-02 (slipway apply: nobody there)',
    });
    expect(await run(['w-2'], day(3))).toEqual({ 'w-2': 'since 2026-11-02 (slipway apply: nobody there)' });
    expect(await run([], day(4))).toEqual({});
  });

  test('stays owed by a host that has got a name in the cluster file since', async () => {
    const pendingWork = { since: new Date(day(1)).toISOString(), verb: 'slipway apply', reason: 'nobody there' };
    await writeFile(join(directory, 'owed.json'), JSON.stringify({ [base.cluster.hosts[1]!.address]: pendingWork }));
    expect(await run([], day(2), false)).toEqual({ 'w-1': 'since 2026-11-01 (slipway apply: nobody there)' });
  });

  test('stays owed by a run that failed', async () => {
    await run(['w-1'], day(1));
    expect(await run(['w-2'], day(2), false)).toEqual({
      'w-1': 'since 2026-11-01 (slipway apply: nobody there)',
      'w-2': 'since 2026-11-02 (slipway apply: nobody there)',
    });
  });

  function carry(skip: string[], skipped: typeof base.skipped = []): Promise<Carried> {
    const pipeline: Partial<VerbPipeline> = {
      playbook: { verb: 'apply', checks: [], phases: [], verification: async () => {}, skip },
      gather: async () => ({ context: { ...base, skipped }, states: {}, stamps: {} }),
      ...{ emit: () => {}, stop: new AbortController().signal },
    };
    const open = { state: { directory }, cluster: base.cluster, lock: { verb: 'slipway apply' } };
    return carryOut(open as OpenCluster, pipeline as VerbPipeline, { completesPending: true });
  }

  test('stays owed by a run that left a phase out', async () => {
    await run(['w-1'], day(1));
    await carry(['kubelet']);
    expect(Object.keys(await readPendingWork(directory))).toEqual(['w-1']);
    await carry([]);
    expect(await readPendingWork(directory)).toEqual({});
  });

  test('is in the last words of a run, as phases are that it left out', async () => {
    const error = new SlipwayError('nobody there', { code: 'REMOTE_UNREACHABLE', category: 'unreachable' });
    const finish = await carry(['kubelet'], [{ host: base.cluster.hosts[1]!, error }]);
    expect(partialRunMessage(finish, '2 s')).toBe('Nothing else to change (2 s). Skipped: w-1 and the phase kubelet.');
    expect(partialRunMessage(await carry([]), '2 s')).toBeUndefined();
  });

  test('is nothing that others wrote there', async () => {
    const file = join(directory, 'owed.json');
    await writeFile(file, '{ "w-1": true }');
    await expect(readPendingWork(directory)).rejects.toMatchObject({ code: 'STATE_DAMAGED', where: { file } });
    expect(await readFile(file, 'utf8')).toBe('{ "w-1": true }');
  });
});
