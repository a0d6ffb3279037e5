import { appendFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { KEYS } from '../../helpers/encryption-keys.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';
import { withPolicy } from '../../helpers/policy.ts';

let lab: TestLab;
beforeAll(async () => {
  lab = await testLab('refused', { hosts: 2 });
  await lab.ok('apply', '--yes');
});
afterAll(() => lab.down());

test('a rotation names the Secret that a policy does not let it write, keeps its key, and goes on without the policy', async () => {
  await lab.kubectl('create secret generic frozen --from-literal=word=kept');
  // More than are read from etcd at once.
  await lab.on('cp-1', `seq -f '{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"one-of-%g"}}' 250 | kubectl create -f -`);
  const applyFilled = `kubectl create secret generic filled --from-literal=mine=a --dry-run=client -o yaml | kubectl apply -f -`;
  await lab.on('cp-1', `${applyFilled} && kubectl patch secret filled -p '{"stringData":{"theirs":"b"}}'`);
  const policy = { resource: 'secrets', admits: "object.metadata.name != 'frozen'", refuses: 'label secret frozen tried=yes' };
  await withPolicy(lab, policy, async () => {
    const { exitCode, stderr } = await lab.slipway('secrets', 'rotate', 'encryption-key', '--yes');
    expect({ exitCode, stderr }).toEqual({
      exitCode: 1,
      stderr: expect.stringMatching(/'theirs'.* denied request[^]*Secret default\/frozen/),
    });
    expect(await lab.kubectl('get secret frozen -o jsonpath={.data.word} | base64 -d')).toBe('kept');
  });
  await lab.ok('secrets', 'rotate', 'encryption-key', '--yes');
  expect(await lab.on('cp-1', KEYS)).toBe('k8s:enc:secretbox:v1:key-2');
  expect(await lab.kubectl('get configmaps -o name | grep -c one-of')).toBe('250');
  // What a controller has added does not count as applied by whoever made the Secret.
  await lab.on('cp-1', applyFilled);
  expect(await lab.kubectl('get secret filled -o jsonpath={.data.theirs} | base64 -d')).toBe('b');
});

test('a rotation does not begin where backups would not get its keys', async () => {
  const backup = '  backup: { recipients: [age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj] }\n';
  await appendFile(join(lab.directory, 'cluster.yaml'), backup);
  await lab.ok('apply', '--yes');
  // As somebody else leaves it.
  await lab.on('cp-1', 'cd /var/lib/slipway/state && mv *.age 0123456789abcdef.age');
  const { exitCode, stderr } = await lab.slipway('secrets', 'rotate', 'encryption-key', '--yes');
  expect([exitCode, stderr]).toEqual([5, expect.stringContaining('[STATE_COPY_NEWER]')]);
  expect(await lab.on('cp-1', KEYS)).toBe('k8s:enc:secretbox:v1:key-2');
});

test('a backup that fails where it cannot even note that is told of', async () => {
  await lab.on('cp-1', 'systemctl start slipway-backup');
  await lab.on('cp-1', 'for d in /var/backups/slipway /var/lib/slipway/backup; do mount --bind -o ro $d $d; done');
  // Times are told in whole seconds.
  await lab.on('cp-1', 'until [ "$(date +%s)" -gt "$(cut -d " " -f 1 /var/lib/slipway/backup/success)" ]; do sleep 0.1; done');
  await lab.on('cp-1', '! systemctl start slipway-backup');
  expect(await lab.slipway('verify')).toMatchObject({ exitCode: 1, stdout: expect.stringContaining('the cause could not be recorded') });
});
