import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { LOCAL_ETCDCTL } from '../../../src/components/etcd.ts';
import { KUBECTL } from '../../../src/components/topology.ts';
import { powerOff, powerOn } from '../../../src/lab/index.ts';
import { killedAt, whenDone } from '../../helpers/apply.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';

describe('a cluster that lost two of three control planes for good', () => {
  let lab: TestLab;
  let text: string;
  beforeAll(async () => {
    const env = { SLIPWAY_BACKUP_PASSPHRASE: 'correct horse battery staple' };
    lab = await testLab('soak-restore', { hosts: 4, controlPlanes: 3, env });
    text = await readFile(join(lab.directory, 'cluster.yaml'), 'utf8');
    await lab.ok('apply', '--yes');
    await lab.kubectl('create configmap kept --from-literal=n=1');
  });
  afterAll(() => lab.down());

  test('is not restored while etcd answers', async () => {
    const { exitCode, stderr } = await lab.slipway('restore', '--from-member', 'cp-2', '--confirm', lab.name);
    expect([exitCode, stderr]).toEqual([5, expect.stringContaining('etcd answers: most of its members are up [RESTORE_NEEDLESS]')]);
  });

  test('is not restored beside another member that is there', async () => {
    for (const host of ['cp-1', 'cp-3']) await lab.on(host, 'systemctl stop etcd');
    const { exitCode, stderr } = await lab.slipway('restore', '--from-member', 'cp-2', '--confirm', lab.name);
    expect([exitCode, stderr]).toEqual([5, expect.stringContaining('cp-1 and cp-3: also reachable, with etcd data [RESTORE_OTHERS]')]);
  });

  test('is restored from the one that is left, and verified', async () => {
    for (const host of ['cp-1', 'cp-3']) await powerOff({ name: lab.name, host });
    const unconfirmed = await lab.slipway('restore', '--from-member', 'cp-2', '--others-are-gone', '--yes');
    expect([unconfirmed.exitCode, unconfirmed.stderr]).toEqual([3, expect.stringContaining(`--confirm ${lab.name}`)]);
    const unreachable = await lab.slipway('restore', '--from-member', 'cp-2', '--confirm', lab.name);
    expect([unreachable.exitCode, unreachable.stderr]).toEqual([5, expect.stringContaining('cp-1 and cp-3 cannot be reached from here')]);
    const address = /name: cp-2, +address: ([\d.]+)/.exec(text)![1]!;
    const { stderr } = await lab.ok('restore', '--from-member', address, '--others-are-gone', '--confirm', lab.name);
    expect(stderr).toContain('slipway remove cp-1 --dead\n  slipway remove cp-3 --dead\n');
    expect(stderr).not.toContain('remove cp-2');
    await lab.ok('remove', 'cp-1', '--dead', '--yes');
    await lab.ok('remove', 'cp-3', '--dead', '--yes');
    await lab.ok('verify');
    expect(await lab.on('cp-2', `${KUBECTL} get configmap kept -o jsonpath='{.data.n}'`)).toBe('1');
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
  });

  test('tells those that come back that they were removed, and cleans one that joins again', async () => {
    // Two of the three that were: a majority among themselves.
    for (const host of ['cp-1', 'cp-3']) await powerOn({ name: lab.name, host });
    for (const host of ['cp-1', 'cp-3'])
      await lab.on(
        host,
        'timeout 120 sh -c \'until journalctl -b -u etcd | grep -q "data-dir used by this member must be removed"; do sleep 1; done\'',
      );
    expect(await lab.on('cp-2', `${KUBECTL} get nodes -o name`)).toBe('node/cp-2\nnode/w-1');
    await writeFile(join(lab.directory, 'cluster.yaml'), text.replace(/^.*name: cp-3,.*\n/m, ''));
    await lab.ok('join', 'cp-1', '--yes');
    await lab.ok('verify');
    expect(await lab.on('cp-2', `${KUBECTL} get nodes -o name`)).toBe('node/cp-1\nnode/cp-2\nnode/w-1');
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
  });

  test('is taken back to a backup, when it has three members again, by a restore that was killed between its members', async () => {
    await writeFile(join(lab.directory, 'cluster.yaml'), text);
    await lab.ok('join', 'cp-3', '--yes');
    await lab.ok('backup', '--output', 'all.backup');
    await lab.kubectl('create configmap later');
    const restore = ['restore', 'all.backup', '--confirm', lab.name];
    const killed = await killedAt(lab, restore, whenDone('cp-1/restore/etcd'));
    expect(killed).toBe('SIGKILL');
    await lab.ok(...restore);
    for (const host of ['cp-1', 'cp-2', 'cp-3']) {
      expect(await lab.on(host, `${KUBECTL} get configmap kept later --ignore-not-found -o name`)).toBe('configmap/kept');
      expect((await lab.on(host, `${LOCAL_ETCDCTL} member list`)).split('\n')).toHaveLength(3);
    }
    await lab.ok('verify');
    await lab.ok('restore', '--discard', '--yes');
    expect(await lab.on('cp-2', 'ls /var/lib/etcd')).toBe('member\nrestored-from');
  });

  test('takes no second etcd for its own, which members make that it cannot tell any more that they were removed', async () => {
    const lost = ['cp-1', 'cp-3'];
    for (const host of lost) await powerOff({ name: lab.name, host });
    await lab.ok('restore', '--from-member', 'cp-2', '--others-are-gone', '--confirm', lab.name);
    for (const host of lost) await lab.ok('remove', host, '--dead', '--yes');
    await lab.on('cp-2', `${KUBECTL} create configmap since`);
    for (const host of lost) await powerOn({ name: lab.name, host });
    for (const host of lost) await lab.on(host, `timeout 120 sh -c 'until ${LOCAL_ETCDCTL} endpoint health; do sleep 1; done'`);

    await writeFile(join(lab.directory, 'cluster.yaml'), text.replace(/^.*name: cp-3,.*\n/m, ''));
    for (const command of ['join cp-1 --yes', 'apply --yes', 'backup --output split.backup', `reset --limit cp-1 --confirm ${lab.name}`]) {
      const { exitCode, stderr } = await lab.slipway(...command.split(' '));
      expect([command, exitCode, stderr]).toEqual([command, 5, expect.stringContaining('on cp-2, and another on cp-1 [ETCD_SPLIT]')]);
    }
    expect((await lab.slipway('verify')).stdout).toContain('there are two etcd clusters');
    for (const host of lost) await lab.on(host, 'systemctl stop etcd');
    const server = (): Promise<string> => lab.on('cp-1', 'systemctl show -P InvocationID kube-apiserver');
    const ofTheOther = await server();
    await lab.ok('join', 'cp-1', '--yes');
    // From its caches flanneld would learn that the node has told of its lease already.
    expect(await server()).not.toBe(ofTheOther);
    await lab.ok('verify');
    expect(await lab.on('cp-1', `${KUBECTL} get configmap since -o name`)).toBe('configmap/since');
  });
});
