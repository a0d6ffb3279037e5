import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { powerOff } from '../../../src/lab/index.ts';
import { sharedStep } from '../../../src/phases/steps/step-ids.ts';
import { killedAt, whenDone } from '../../helpers/apply.ts';
import { testLab, WITH_PACKAGES, type TestLab } from '../../helpers/lab.ts';

let lab: TestLab;
beforeAll(async () => {
  lab = await testLab('soak-recover', { hosts: 2, flags: ['--offline', ...WITH_PACKAGES] });
  await lab.ok('apply', '--yes');
});
afterAll(() => lab.down());

test('a recovery gets past a dead host, a missing certificate, a pause and an interruption', async () => {
  await lab.kubectl('create secret generic kept');
  await rm(join(lab.directory, `${lab.name}.state`), { recursive: true });
  await powerOff({ name: lab.name, host: 'w-1' });
  await lab.on('cp-1', 'rm /etc/kubernetes/pki/admin.crt');
  const recover = ['state', 'recover', '--yes'];

  expect(await lab.slipway(...recover)).toMatchObject({ exitCode: 4, stderr: expect.stringContaining('slipway remove HOST --dead') });
  await lab.kubectl('wait --for=condition=Ready=Unknown node/w-1 --timeout=180s');
  await lab.ok('remove', 'w-1', '--dead', '--yes');
  expect((await lab.ok(...recover, '--pause')).stderr).toContain('the old and the new kubernetes CA are both trusted');
  expect((await lab.ok('status')).stdout).toContain('the recovery of the state directory is not finished');
  expect(await killedAt(lab, recover, whenDone(sharedStep))).toBe('SIGKILL');
  expect((await lab.ok(...recover)).stderr).toContain('Recovered in');

  expect(await lab.kubectl('get secret kept -o name')).toBe('secret/kept');
  expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
});
