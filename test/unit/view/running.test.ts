import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { sh } from '../../../src/base/quote.ts';
import { inspectScript, parseState } from '../../../src/engine/state.ts';
import { RUNNING_PROBE, runningOn } from '../../../src/view/running.ts';

const root = mkdtempSync(join(tmpdir(), 'slipway-running-'));
afterAll(() => rmSync(root, { recursive: true }));

/** A process whose program lies where that version of a daemon would. */
async function started(name: string, version: string): Promise<ReturnType<typeof spawn>> {
  const directory = join(root, name, version);
  mkdirSync(directory, { recursive: true });
  copyFileSync('/bin/sh', join(directory, name));
  const daemon = spawn(join(directory, name), { argv0: 'sh' });
  await once(daemon, 'spawn');
  return daemon;
}

test('each daemon is told by its own process, among whatever units systemd was asked about', async () => {
  const daemons = await Promise.all([started('kubelet', '1.37.3'), started('etcd', '3.7.5'), started('api-endpoint', '1.0.0')]);
  const [kubelet, etcd, other] = daemons.map(({ pid }) => pid);
  const said = [
    'Id=etcd-defrag.timer',
    `MainPID=${etcd}\nId=etcd.service`,
    `MainPID=${other}\nId=api-endpoint.service`,
    `Id=kubelet.service\nMainPID=${kubelet}`,
  ].join('\n\n');
  const probes = { [RUNNING_PROBE.name]: RUNNING_PROBE.script };
  const script = inspectScript({ roots: [root], directories: [root], units: [], users: [], sysctls: [], probes, questions: {} });
  const { stdout } = await execa('sh', { input: sh`systemctl() { echo ${said}; }\n` + script }).finally(() =>
    daemons.forEach((daemon) => daemon.kill()),
  );
  expect(stdout).not.toContain('runs api-endpoint');
  expect(runningOn({ states: { h: parseState(stdout, []) } }, 'h').versions).toEqual({ kubelet: '1.37.3', etcd: '3.7.5' });
});
