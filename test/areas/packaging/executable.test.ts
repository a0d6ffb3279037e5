import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { ownVersion } from '../../../src/base/package-root.ts';
import { makeOperator } from '../../helpers/executable.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';

let lab: TestLab;
beforeAll(async () => {
  lab = await testLab('executable', { hosts: 2 });
  await makeOperator(lab, 'w-1');
});
afterAll(() => lab?.down());

const onOperator = (command: string): Promise<string> => lab.on('w-1', `cd cluster && ${command}`);

test('the executable runs where there is no Node.js', async () => {
  expect(await onOperator('(command -v node npm || :); slipway version')).toMatch(new RegExp(`^slipway ${ownVersion()}, Node\\.js \\d+`));
});

test('has the texts of the package, and reaches hosts over SSH', async () => {
  expect(await onOperator('slipway explain LOGIN_SHELL_REFUSED')).toContain('LOGIN_SHELL_REFUSED');
  await onOperator('slipway validate');
  const plan = JSON.parse(await onOperator('slipway plan --limit cp-1 -o json')) as { steps: { host: string }[] };
  expect(new Set(plan.steps.map(({ host }) => host))).toEqual(new Set(['operator', 'cp-1']));
});
