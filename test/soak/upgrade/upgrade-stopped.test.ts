import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { killedAt } from '../../helpers/apply.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';
import { installAt, kubeletVersions, NEW, OLD } from '../../helpers/versions.ts';

let lab: TestLab;
beforeAll(async () => {
  lab = await testLab('upgrade-stopped', { hosts: 3 });
  await installAt(lab, OLD);
});
afterAll(() => lab.down());

const cordoned = (): Promise<string> => lab.kubectl("get nodes -o jsonpath='{.items[?(@.spec.unschedulable)].metadata.name}'");

async function stopAt(step: string): Promise<void> {
  const signal = await killedAt(lab, ['upgrade', '--to', NEW, '--yes'], (event) => event.code === 'step.started' && event.step.id === step);
  expect(signal).toBe('SIGKILL');
  // A turn that was under way comes to its end without us.
  await lab.everywhere('[ ! -e /run/slipway/steps ] || flock -w 400 /run/slipway/steps true');
}

test('apply leaves the kubelets that an upgrade has not come to, and names what drains them', async () => {
  await stopAt('cp-1/drain-nodes/drain-w-1');
  const file = join(lab.directory, 'cluster.yaml');
  const text = await readFile(file, 'utf8');
  await writeFile(file, text.replace(OLD, NEW));
  const { exitCode, stderr } = await lab.slipway('apply', '--yes');
  await writeFile(file, text);
  expect([exitCode, stderr]).toEqual([5, expect.stringContaining(`slipway upgrade --to ${NEW}`)]);
  expect(await kubeletVersions(lab)).toBe(`v${NEW} v${OLD} v${OLD}`);
});

test('an upgrade that was stopped after its last kubelet is finished by one that names no version', async () => {
  await stopAt('w-2/ready/units');
  expect(await cordoned()).toBe('w-2');
  await lab.ok('upgrade', '--yes');
  expect([await kubeletVersions(lab), await cordoned()]).toEqual([`v${NEW} v${NEW} v${NEW}`, '']);
});

test('the way back does not wait for a kubelet that hangs', async () => {
  // It has the pods that left w-2.
  await lab.on('w-1', 'systemctl kill --kill-whom=main -s STOP kubelet');
  await lab.kubectl('wait --for=condition=Ready=Unknown node/w-1 --timeout=120s');
  await lab.ok('upgrade', '--rollback', '--yes');
  expect([await kubeletVersions(lab), await cordoned()]).toEqual([`v${OLD} v${OLD} v${OLD}`, '']);
  await lab.ok('verify');
});

test('a host is taken out of a cluster that has another version than its file', async () => {
  const file = join(lab.directory, 'cluster.yaml');
  await writeFile(file, (await readFile(file, 'utf8')).replace(OLD, NEW));
  await lab.ok('remove', 'w-2', '--yes');
  expect(await kubeletVersions(lab)).toBe(`v${OLD} v${OLD}`);
});
