import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { scriptOf } from '../../../src/base/scripts.ts';
import { execLogs } from '../../../src/checks/verify/exec-logs.ts';
import { context, firstScriptOf } from './situation.ts';

const root = mkdtempSync(join(tmpdir(), 'slipway-exec-'));
afterAll(() => rmSync(root, { recursive: true }));

test.each([
  [60, 'exec echo-0 CoreDNS-1'],
  [0, 'exec echo-0 no answer within 30 s'],
])('where the first exec says nothing, a patience of %i s ends with: %s', async (PATIENCE, said) => {
  const asked = join(root, `asked-${PATIENCE}`);
  writeFileSync(
    join(root, 'kubectl'),
    `case $3 in logs) echo '[pod/echo-0/echo]' ;; exec) [ ! -e ${asked} ] || echo CoreDNS-1; : >${asked} ;; esac`,
  );
  const script = scriptOf('checks/exec-logs', {
    KUBECTL: `sh ${root}/kubectl`,
    NAMESPACE: 'n',
    PODS: 'echo-0',
    BURST: 10,
    AT_ONCE: 1,
    PATIENCE,
    COMMAND: 30,
  });
  const { stdout } = await execa('sh', ['-c', script]);
  expect(stdout.split('\n')).toContain(said);
});

test.each([
  [{ statesAreCurrent: true, patience: 10 }, '30'],
  [{ statesAreCurrent: true, patience: 300 }, '300'],
  [{ statesAreCurrent: false, patience: 90 }, '240'],
])('a slow node has all the time that there is for one command: %j', (situation, seconds) => {
  const script = firstScriptOf(execLogs, context(situation));
  expect(/\bCOMMAND='?(\d+)/.exec(script)?.[1]).toBe(seconds);
});
