import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { requireHost, requireRecord } from '../../src/lab/record.ts';
import { difference, FINGERPRINT } from '../helpers/fingerprint.ts';
import { testLab, WITH_PACKAGES, type TestLab } from '../helpers/lab.ts';
import { readSecret, storeSecret } from '../helpers/stored-secret.ts';

const DAEMONS =
  'etcd kube-apiserver kube-controller-manager kube-scheduler api-endpoint containerd kubelet flanneld kube-proxy kube-router';

describe('the life cycle of a cluster, from a cluster file', () => {
  let lab: TestLab;
  let clusterFile: string;
  let asFound: Record<string, string>;

  beforeAll(async () => {
    lab = await testLab('lifecycle', { hosts: 3, flags: ['--offline', ...WITH_PACKAGES] });
    clusterFile = join(lab.directory, 'cluster.yaml');
    asFound = await lab.everywhere(FINGERPRINT);
    await edit((text) => text.replace(/^ +- \{ name: w-2,.*\n/m, ''));
  });
  afterAll(() => lab.down());

  const edit = async (change: (text: string) => string) => writeFile(clusterFile, change(await readFile(clusterFile, 'utf8')));
  const nodes = async () => (await lab.kubectl('get nodes --no-headers')).split('\n').map((line) => line.split(/ +/, 2).join(' '));
  const processIds = (units: string) => lab.everywhere(`systemctl show -P MainPID ${units}`);
  const flagsOf = (unit: string) => lab.on('cp-1', `xargs -0 </proc/$(systemctl show -P MainPID ${unit})/cmdline`);
  const changesOn = async (host: string) => difference(asFound[host]!, await lab.on(host, FINGERPRINT));

  test('apply installs it', async () => {
    await lab.ok('apply', '--yes');
    expect(await nodes()).toEqual(['cp-1 Ready', 'w-1 Ready']);
    expect(await lab.on('w-1', 'iptables -w -t mangle -S SLIPWAY-GUARD-INPUT')).toContain('--dport 8472 -j SLIPWAY-NODES-ONLY');
  });

  test('verify passes, and fails while kube-proxy is stopped', async () => {
    const checks = async () => JSON.parse((await lab.slipway('verify', '--wait', '5', '-o', 'json')).stdout).checks;
    await lab.ok('verify');
    await lab.on('w-1', 'systemctl stop kube-proxy');
    expect(await checks()).toContainEqual(expect.objectContaining({ id: 'kube-proxy', ok: 'fail' }));
    await lab.on('w-1', 'systemctl start kube-proxy');
  });

  test('a second apply changes nothing', async () => {
    const before = await processIds(DAEMONS);
    const { stdout } = await lab.ok('apply', '--yes', '-o', 'json');
    expect(JSON.parse(stdout)).toMatchObject({ result: 'unchanged' });
    expect(await processIds(DAEMONS)).toEqual(before);
  });

  test('a changed flag restarts only its component', async () => {
    const others = DAEMONS.replace('kube-scheduler', '');
    const before = await processIds(others);
    await edit((text) => `${text}  components: { kube-scheduler: { args: { v: 2 } } }\n`);
    await lab.ok('apply', '--yes');
    expect(await flagsOf('kube-scheduler')).toContain('--v=2');
    expect(await processIds(others)).toEqual(before);
  });

  test('a flag with which the API server cannot start is rolled back', async () => {
    const [good, flags] = [await readFile(clusterFile, 'utf8'), await flagsOf('kube-apiserver')];
    await edit((text) => text.replace('components: { ', '$&kube-apiserver: { args: { max-requests-inflight: many } }, '));
    const { exitCode, stderr } = await lab.slipway('apply', '--yes');
    await writeFile(clusterFile, good);
    expect([exitCode, stderr]).toEqual([1, expect.stringContaining('[STEP_FAILED]')]);
    expect(await flagsOf('kube-apiserver')).toBe(flags);
    expect(await lab.kubectl('get --raw /readyz')).toBe('ok');
    await lab.ok('plan', '--detailed-exitcode');
  });

  test('join adds a worker to the cluster and its file', async () => {
    const { address } = requireHost(await requireRecord(lab.name), 'w-2');
    await lab.ok('join', 'w-2', '--address', address, '--yes');
    expect(await nodes()).toEqual(['cp-1 Ready', 'w-1 Ready', 'w-2 Ready']);
    expect(await readFile(clusterFile, 'utf8')).toContain(address);
  });

  test('remove takes it out again, and leaves the host as it was found', async () => {
    await lab.ok('remove', 'w-2', '--yes');
    expect(await nodes()).toEqual(['cp-1 Ready', 'w-1 Ready']);
    expect(await readFile(clusterFile, 'utf8')).not.toContain('w-2');
    expect(await changesOn('w-2')).toEqual([]);
  });

  test('restore brings back a backup after etcd has lost its data', async () => {
    const identity = await generateX25519Identity();
    await writeFile(join(lab.directory, 'key.txt'), `${identity}\n`);
    await storeSecret(lab, 'in the backup');
    await lab.ok('backup', '--output', 'cluster.backup', '--recipient', await identityToRecipient(identity));
    await lab.on('cp-1', 'systemctl stop etcd && rm -r /var/lib/etcd/member');
    await lab.ok('restore', 'cluster.backup', '--identity', 'key.txt', '--confirm', lab.name);
    expect(await readSecret(lab)).toBe('in the backup');
    expect(await nodes()).toEqual(['cp-1 Ready', 'w-1 Ready']);
  });

  test('reset leaves the hosts as they were found', async () => {
    await lab.ok('reset', '--confirm', lab.name);
    expect({ 'cp-1': await changesOn('cp-1'), 'w-1': await changesOn('w-1') }).toEqual({ 'cp-1': [], 'w-1': [] });
  });
});
