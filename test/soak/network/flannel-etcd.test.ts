import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { ETCDCTL, etcdctlAt } from '../../../src/components/etcd.ts';
import { etcdStore } from '../../../src/providers/network/flannel/flanneld.ts';
import { callEtcd, nested, range } from '../../helpers/etcd-calls.ts';
import { refused } from '../../helpers/refused.ts';
import { statusOf } from '../../helpers/worker-credentials.ts';
import { losePower, testLab, type TestLab } from '../../helpers/lab.ts';

let lab: TestLab;
let clusterFile: string;
let written: string;
beforeAll(async () => {
  lab = await testLab('soak-flannel-etcd', { hosts: 3, controlPlanes: 1 });
  clusterFile = join(lab.directory, 'cluster.yaml');
  written = `${(await readFile(clusterFile, 'utf8')).trimEnd()}\n  network: { flannel: { store: etcd } }\n`;
  await writeFile(clusterFile, written);
});
afterAll(() => lab.down());

const leases = (): Promise<string> => lab.on('cp-1', `${ETCDCTL} get --prefix --keys-only ${etcdStore.prefix}/subnets/ | grep -c .`);

test('flannel keeps its leases in etcd: a verified cluster that survives a loss of power, and has nothing to do', async () => {
  await lab.ok('apply', '--yes');
  await losePower(lab, 'cp-1', 'w-1', 'w-2');
  await lab.ok('verify');
  expect((await lab.slipway('plan', '--detailed-exitcode')).exitCode).toBe(0);
  expect(await leases()).toBe('3');
});

test('may read its settings in etcd and write subnets, and nothing else', async () => {
  const certificate = await lab.on('w-1', `cat ${etcdStore.certificate} ${etcdStore.key} ${etcdStore.authority}`);
  await lab.on('cp-1', `umask 077; cat >/run/flannel.pem <<'END'\n${certificate}\nEND`);
  const asked = (words: string): Promise<string> =>
    lab.on(
      'cp-1',
      `/opt/slipway/bin/etcdctl --endpoints=https://127.0.0.1:2379 --cacert=/etc/kubernetes/pki/etcd-ca.crt --cert=/run/flannel.pem --key=/run/flannel.pem ${words} 2>&1 || :`,
    );
  expect(await asked(`get ${etcdStore.prefix}/config`)).toContain('"SubnetLen": 24');
  const settings = [`put ${etcdStore.prefix}/config {}`, `del ${etcdStore.prefix}/config`];
  for (const words of [
    ...settings,
    'get --prefix --limit=1 /registry/secrets',
    'put /registry/x y',
    'member remove 1',
    'user list',
    'auth disable',
  ])
    expect(await asked(words)).toContain('permission denied');
  const host = /address: ([\d.]+), roles: \[control-plane/.exec(written)![1]!;
  const status = (port: number) => statusOf({ host, port, pem: certificate, method: 'GET', path: '/version' });
  expect([await status(2379), await status(2380)]).toEqual([200, undefined]);

  // What older patches of etcd let through.
  const flannel = { host, pem: certificate };
  const own = await callEtcd(flannel, 'Range', range(`${etcdStore.prefix}/config`, ''));
  expect({ itself: own.includes('SubnetLen'), beyond: own.includes('/registry/') }).toEqual({ itself: true, beyond: false });
  expect(await callEtcd(flannel, 'Txn', nested(range(`${etcdStore.prefix}/config`, '')))).toContain('SubnetLen');
  expect(await callEtcd(flannel, 'Txn', nested(range('/registry/namespaces/default', '')))).toContain('permission denied');
});

test('loses the right to write its settings, which an earlier Slipway gave it', async () => {
  await lab.on('cp-1', `${ETCDCTL} role grant-permission ${etcdStore.user} --prefix=true readwrite ${etcdStore.prefix}/`);
  await lab.ok('apply', '--yes');
  expect(await lab.on('cp-1', `${ETCDCTL} role get ${etcdStore.user}`)).not.toContain(`(prefix ${etcdStore.prefix}/)`);
  expect((await lab.slipway('plan', '--detailed-exitcode')).exitCode).toBe(0);
});

test('hears of a node that comes, also when etcd has forgotten where its watch stood', async () => {
  await lab.ok('remove', 'w-2', '--yes');
  const revision = `$(${ETCDCTL} put /beside flannel -w fields | sed -n 's/^"Revision" : //p')`;
  await lab.on('cp-1', `${ETCDCTL} put /beside it && ${ETCDCTL} compact ${revision} && systemctl restart etcd`);
  await lab.ok('verify');
  await writeFile(clusterFile, written);
  // Its verification may end before the others listen again.
  await lab.slipway('join', 'w-2', '--yes');
  for (const host of ['cp-1', 'w-1'])
    await lab.on(host, `timeout 240 sh -c 'until [ $(ip route show dev flannel.1 | wc -l) = 2 ]; do sleep 1; done'`);
  await lab.ok('verify');
});

test('tells of the MAC address of a link that was made anew', async () => {
  await lab.on(
    'w-1',
    `before=$(systemctl show -P InvocationID flanneld); ip link delete flannel.1
timeout 60 sh -c "while [ \\$(systemctl show -P InvocationID flanneld) = $before ]; do sleep 0.5; done"`,
  );
  await lab.ok('verify');
});

test('gets another backend on all nodes at once, and only if the outage is accepted', async () => {
  await writeFile(clusterFile, written.replace('store: etcd', 'store: etcd, backend: host-gw'));
  await refused(lab, ['plan', 'apply --yes'], { code: 'OUTAGE_NOT_ACCEPTED' });
  await refused(lab, ['apply --yes --limit cp-1 --accept-outage'], { code: 'BACKEND_SPLIT' });
  await lab.ok('apply', '--yes', '--accept-outage');
  await writeFile(clusterFile, written);
  await lab.ok('apply', '--yes', '--accept-outage');
});

test('a node that is removed leaves no lease', async () => {
  await lab.ok('remove', 'w-2', '--yes');
  expect(await leases()).toBe('2');
  await lab.ok('verify');
});

test('a second control plane joins etcd as its users know it, a third while the member that is asked does not lead, and both leave', async () => {
  const addressOf = (name: string): string =>
    /address: ([\d.]+)/.exec(written.split('\n').find((line) => line.includes(`name: ${name},`))!)![1]!;
  const host = addressOf('w-2');
  const endpoints = (): Promise<string> =>
    lab.on('w-1', `tr '\\0' '\\n' </proc/$(systemctl show -P MainPID flanneld)/cmdline | grep -c ${host}`);
  await lab.ok('join', 'w-2', '--address', host, '--role', 'control-plane', '--yes');
  await lab.ok('verify');
  expect(await lab.on('cp-1', `${ETCDCTL} member list`)).toContain(' w-2,');
  expect(await endpoints()).toBe('1');
  await lab.on('w-2', 'systemctl start etcd-defrag.service');

  await lab.ok('remove', 'w-1', '--yes');
  const second = await lab.on('cp-1', `${ETCDCTL} member list | awk -F', ' '$3 == "w-2" { print $1 }'`);
  await lab.on('cp-1', `${etcdctlAt(`https://${addressOf('cp-1')}:2379,https://${host}:2379`)} move-leader ${second}`);
  await lab.ok('join', 'w-1', '--address', addressOf('w-1'), '--role', 'control-plane', '--yes');
  expect(await lab.on('cp-1', `${ETCDCTL} member list`)).toMatch(/ w-1,.*, false$/m);
  await lab.ok('remove', 'w-1', '--yes');

  await lab.ok('remove', 'w-2', '--yes');
  await lab.ok('verify');
  expect(await lab.on('cp-1', `${ETCDCTL} user list`)).not.toContain('w-2');
});

test('another store is refused while the cluster lives', async () => {
  await writeFile(clusterFile, (await readFile(clusterFile, 'utf8')).replace('store: etcd', 'store: kubernetes'));
  const { exitCode, stderr } = await lab.slipway('apply', '--yes');
  expect([exitCode, stderr]).toEqual([5, expect.stringContaining('FIELD_FIXED')]);
});
