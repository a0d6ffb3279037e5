import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { main } from '../../../src/cli/main.ts';
import { lastUpgrade } from '../../../src/cli/run/last-upgrade.ts';
import { openLogFile, runLogsOf } from '../../../src/cli/run/log-file.ts';
import { fakeIo, type FakeIo } from '../init/io.ts';

describe('logs', () => {
  let env: { XDG_STATE_HOME: string };
  beforeEach(async () => void (env = { XDG_STATE_HOME: await mkdtemp(join(tmpdir(), 'slipway-logs-')) }));
  afterEach(() => rm(env.XDG_STATE_HOME, { recursive: true }));

  const logged = async (verb: string, hour: number, ...entries: Record<string, unknown>[]): Promise<void> => {
    const log = openLogFile({ env }, { verb, now: new Date(Date.UTC(2026, 10, 21, hour)) });
    for (const entry of entries) log.write(entry);
    await log.close();
  };
  const shown = async (...argv: string[]): Promise<FakeIo & { code: number }> => {
    const io = fakeIo({ interactive: false, env });
    return { ...io, code: await main(['logs', ...argv], io) };
  };
  const step = { id: 'w-1/kubelet/unit', host: 'w-1', phase: 'kubelet', summary: 'start kubelet.service', kind: 'unit' };

  test('list the runs with what became of them', async () => {
    await logged('apply', 8, { code: 'run.finished', ok: true, ms: 35_000, stats: {} });
    await logged('verify', 9, { code: 'run.finished', ok: false, ms: 4000, stats: {} });
    await logged('certs renew', 10, { code: 'error', message: 'no connection' });
    await logged('status', 11, { code: 'run.started' });
    await logged('backup', 12, { code: 'opened', time: '2026-11-21T12:00:00Z' }, { code: 'ended', time: '2026-11-21T12:00:07Z' });
    const { runs } = JSON.parse((await shown('-o', 'json')).out()) as { runs: { verb: string; result: string }[] };
    expect(runs.map(({ verb, result }) => `${verb}: ${result}`)).toEqual([
      'apply: done in 35.0 s',
      'verify: failed in 4.0 s',
      'certs renew: failed',
      'status: -',
      'backup: done in 7.0 s',
    ]);
  });

  test('show a run once more, and what a killed one left of it', async () => {
    await logged('apply', 8, { code: 'step.failed', step, message: 'does not start', evidence: '' }, { code: 'error', message: 'a\nb' });
    const { out, code } = await shown('last');
    expect([code, out()]).toEqual([0, 'w-1 | FAILED: does not start\nerror: a\n    | b\n']);
    expect((await shown('apply')).out()).toBe(out());
  });

  test('keep the last run behind commands that only looked', async () => {
    await logged('status', 7, { code: 'error', message: 'looked' });
    expect((await shown('last')).out()).toBe('error: looked\n');
    await logged('apply', 8, { code: 'error', message: 'changed' });
    await logged('certs status', 9, { code: 'error', message: 'looked' });
    expect([(await shown('last')).out(), (await shown('status')).out()]).toEqual(['error: changed\n', 'error: looked\n']);
  });

  test('make a page of a run: the result and the checks first, then the time of each phase and host', async () => {
    const done = (host: string, phase: string, [from, to]: [number, number]): Record<string, unknown> => ({
      ...{ time: new Date(Date.UTC(2026, 10, 21, 8, 0, to)).toISOString(), code: 'step.done', ms: (to - from) * 1000 },
      step: { ...step, host, phase },
    });
    await logged(
      'apply',
      8,
      { code: 'run.started', verb: 'apply', run: 'r', cluster: 'prod', hosts: ['cp-1', 'w-1'] },
      { code: 'plan.made', phases: [{ id: 'kubelet', title: 'Kubelets' }], steps: [] },
      ...[done('cp-1', 'etcd', [0, 4]), done('w-1', 'kubelet', [3, 5]), done('cp-1', 'kubelet', [4, 5])],
      { code: 'check.done', id: 'nodes', title: 'Every node is Ready', ok: true, result: 'pass', message: '2 <nodes>' },
      { code: 'run.finished', ok: true, ms: 5000, stats: {} },
    );
    const file = join(env.XDG_STATE_HOME, 'run.html');
    expect((await shown('--report', file)).code).toBe(0);
    const page = await readFile(file, 'utf8');
    expect(page).toContain('<title>prod: slipway apply</title>');
    expect(page).toMatch(/<th scope="row">Kubelets<\/th><td>2\.0 s<\/td><td><span class="bar" style="margin-left: 60\.0%; width: 40\.0%">/);
    expect(page).toMatch(/>cp-1<\/th><td class="short">2<\/td><td class="short">5\.0 s<\/td><td>etcd \(4\.0 s\)</);
    expect(page).toMatch(/>Succeeded<[^]*>1 of 1 checks passed<[^]*>Checks<[^]*>Phases<[^]*>Hosts<\/h2>/);
    expect(page).toContain('2 &lt;nodes&gt;');
    expect((await shown('--report', join(env.XDG_STATE_HOME, 'run.pdf'))).err()).toContain('[REPORT_FORMAT_UNKNOWN]');
  });

  const page = async (): Promise<string> => {
    const file = join(env.XDG_STATE_HOME, 'run.html');
    await shown('--report', file);
    return readFile(file, 'utf8');
  };

  test('make a page whose tags are whole behind a secret', async () => {
    await logged('apply', 8, { code: 'step.failed', step, message: 'm', evidence: 'token: abc' }, { code: 'error', message: 'e' });
    expect(await page()).toContain('<pre>token: ***</pre>');
  });

  test('tell an error with its host, its evidence and the way out', async () => {
    await logged('apply', 8, { code: 'error', message: 'no room', host: 'w-1', evidence: '99%', hint: 'make some' });
    expect((await shown('last')).out()).toBe('error: w-1: no room\n    | 99%\n  next: make some\n');
    expect(await page()).toMatch(/w-1: no room<\/p>\s*<pre>99%<\/pre>\s*<p>Next: make some/);
  });

  test('make a page that does not count rolled back steps as done', async () => {
    const done = [step, { ...step, id: 'other' }].map((one) => ({ code: 'step.done', step: one, ms: 1 }));
    await logged('apply', 8, ...done, { code: 'step.undone', step });
    expect(await page()).toContain('<dd>1 done, 1 rolled back</dd>');
  });

  test('know what the last whole upgrade of a cluster took', async () => {
    const upgrade = (cluster: string, phase: string, ms: number): Record<string, unknown>[] => [
      { code: 'run.started', verb: 'upgrade', run: 'r', cluster, hosts: ['cp-1', 'w-1'] },
      { code: 'step.done', step: { ...step, phase }, ms: 1 },
      { code: 'run.finished', ok: true, ms, stats: {} },
    ];
    await logged('upgrade', 8, ...upgrade('prod', 'save-etcd', 312_000));
    await logged('upgrade', 9, ...upgrade('other', 'save-etcd', 1000));
    // It went on with one that had been stopped.
    await logged('upgrade', 10, ...upgrade('prod', 'kubelet', 2000));
    expect(await lastUpgrade({ env }, 'prod')).toMatch(/^The last upgrade took 5 min 12 s, with 2 hosts \(\d{4}-\d\d-\d\d\)\.$/);
    expect(await lastUpgrade({ env }, 'staging')).toBeUndefined();
  });

  test('know no run that was not here; the error is a document when one was asked for', async () => {
    const { out, err, code } = await shown('last', '-o', 'json');
    expect([code, JSON.parse(out())]).toEqual([
      3,
      {
        apiVersion: 'slipway.dev/v1',
        kind: 'Error',
        error: expect.objectContaining({ code: 'LOG_UNKNOWN', exitCode: 3, where: {} }),
      },
    ]);
    expect(err()).toContain('[LOG_UNKNOWN]');
  });

  test('of one cluster are found among those of others', async () => {
    const opened = (file: string): Record<string, unknown> => ({ code: 'opened', cluster: 'kubernetes', file, version: '1' });
    await logged('apply', 8, opened('/a/cluster.yaml'));
    await logged('doctor', 7, opened('/a/cluster.yaml'));
    await logged('status', 9, opened('/b/cluster.yaml'));
    await logged('verify', 10, opened('/a/cluster.yaml'));
    await logged('plan', 11, opened('/a/cluster.yaml'));
    const found = await runLogsOf('/a/cluster.yaml', { io: { env }, most: 2 });
    expect(found.map((name) => /T\d+-(\w+)/.exec(name)![1])).toEqual(['apply', 'verify', 'plan']);
  });
});
