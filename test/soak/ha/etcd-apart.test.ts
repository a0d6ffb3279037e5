import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { LOCAL_ETCDCTL } from '../../../src/components/etcd.ts';
import { powerOff, powerOn } from '../../../src/lab/index.ts';
import { replaceHost } from '../../helpers/fresh-host.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';
import { withRoles } from '../../helpers/roles.ts';
import { refused } from '../../helpers/refused.ts';
import { atVersion, kubeletVersions, NEW, OLD } from '../../helpers/versions.ts';

const MEMBERS = ['w-1', 'w-2', 'w-3'];

describe('a cluster with three members of etcd on hosts of their own', () => {
  let lab: TestLab;
  let file: string;
  beforeAll(async () => {
    lab = await testLab('soak-apart', { hosts: 4, env: { SLIPWAY_BACKUP_PASSPHRASE: 'correct horse battery staple' } });
    file = join(lab.directory, 'cluster.yaml');
    const roles = { 'cp-1': 'control-plane, worker', ...Object.fromEntries(MEMBERS.map((name) => [name, 'etcd'])) };
    const backup = `  backup: { recipients: [${await identityToRecipient(await generateX25519Identity())}] }\n`;
    await writeFile(file, atVersion(withRoles(await readFile(file, 'utf8'), roles), OLD) + backup);
    await lab.ok('apply', '--yes');
    await lab.kubectl('create configmap kept');
  });
  afterAll(() => lab.down());

  const expectAsItWas = async (): Promise<void> => {
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
    expect(await lab.kubectl('get configmap -o name')).toBe('configmap/kept\nconfigmap/kube-root-ca.crt');
  };

  test('is backed up by one of them', async () => {
    for (const host of MEMBERS) await lab.on(host, 'systemctl start slipway-backup');
    expect((await lab.ok('status')).stdout).toMatch(/^Last scheduled backup: \d+ s ago, .* on w-\d$/m);
  });

  test('is upgraded', async () => {
    await lab.ok('upgrade', '--to', NEW, '--yes');
    expect(await kubeletVersions(lab)).toBe(`v${NEW}`);
    await expectAsItWas();
  });

  test.each(['certs renew', 'certs rotate-ca etcd'])('goes through %s', async (command) => {
    await lab.ok(...command.split(' '), '--yes');
    await expectAsItWas();
  });

  test('is taken back to a backup', async () => {
    await lab.ok('backup', '--output', 'before.backup');
    await lab.kubectl('create configmap later');
    await lab.ok('restore', 'before.backup', '--confirm', lab.name);
    await expectAsItWas();
  });

  test('gets its only control plane back on a host installed anew, with the networks that it had and no others', async () => {
    await replaceHost(lab, 'cp-1');
    const text = await readFile(file, 'utf8');
    await writeFile(file, `${text}  network: { podCidr: 10.200.0.0/16 }\n`);
    await refused(lab, ['plan', 'apply --yes'], { code: 'FIELD_FIXED' }).finally(() => writeFile(file, text));
    await refused(lab, ['repair --yes'], { code: 'NO_CONTROL_PLANE' });
    await lab.ok('apply', '--yes');
    await expectAsItWas();
  });

  test('is restored from the one member that is left', async () => {
    for (const host of ['w-1', 'w-3']) await powerOff({ name: lab.name, host });
    await lab.ok('restore', '--from-member', 'w-2', '--others-are-gone', '--confirm', lab.name);
    expect(await lab.kubectl('get configmap kept -o name')).toBe('configmap/kept');
    // The two are a majority among themselves.
    for (const host of ['w-1', 'w-3']) await powerOn({ name: lab.name, host });
    await lab.on('w-1', `timeout 120 sh -c 'until ${LOCAL_ETCDCTL} endpoint health; do sleep 1; done'`);
    await refused(lab, ['apply --yes', 'backup --output split.backup'], { code: 'ETCD_SPLIT' });
    for (const host of ['w-1', 'w-3']) await powerOff({ name: lab.name, host });
    await lab.on('cp-1', 'systemctl restart kube-apiserver');
    for (const host of ['w-1', 'w-3']) await lab.ok('remove', host, '--dead', '--yes');
    await lab.ok('verify');
    await expectAsItWas();
  });
});
