import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { makeOperator } from '../../helpers/executable.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';
import { withRoles } from '../../helpers/roles.ts';

let lab: TestLab;
beforeAll(async () => {
  lab = await testLab('soak-executable', { hosts: 2 });
  const file = join(lab.directory, 'cluster.yaml');
  const text = withRoles(await readFile(file, 'utf8'), { 'cp-1': 'control-plane, worker', 'w-1': undefined });
  await writeFile(file, `${text}  artifacts: { source: { bundle: one.bundle } }\n`);
  await lab.ok('bundle', 'create');
  await makeOperator(lab, 'w-1');
});
afterAll(() => lab?.down());

test('a machine without Node.js installs a cluster on another host, and gives the host back', async () => {
  await lab.on('w-1', 'cd cluster && slipway apply --yes');
  expect(await lab.kubectl('get nodes --no-headers')).toMatch(/^cp-1 +Ready/);
  expect(await lab.on('w-1', 'cd cluster && slipway verify 2>&1')).toMatch(/: \d+ passed \(/);
  await lab.on('w-1', `cd cluster && slipway reset --confirm ${lab.name}`);
});
