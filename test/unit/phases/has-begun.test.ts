import { spawnSync } from 'node:child_process';
import { expect, test } from '@jest/globals';
import { scriptOf } from '../../../src/base/scripts.ts';

const PREPARED = { status: 1, stdout: 'the start of x.service is still being prepared\n' };
const BEGUN = { status: 0, stdout: '' };

test.each([
  ['a command ahead of its program runs', 'MainPID=0 SubState=start-pre', PREPARED],
  ['its process is still systemd', 'MainPID=7 SubState=start', PREPARED],
  ['its program runs', 'MainPID=42 SubState=start', BEGUN],
  ['systemd says that in another order', 'SubState=start MainPID=42', BEGUN],
  ['it is ready', 'MainPID=42 SubState=running', BEGUN],
  ['it has failed, which a later wait explains', 'MainPID=0 SubState=auto-restart', BEGUN],
])('whether a unit has begun when %s', (_, said, expected) => {
  const input = `systemctl() { printf '%s\\n' ${said}; }\ns_runs_program() { [ "$1" = 42 ]; }\n${scriptOf('phases/has-begun', { UNIT: 'x.service' })}`;
  expect(spawnSync('sh', ['-e'], { input, encoding: 'utf8' })).toMatchObject(expected);
});
