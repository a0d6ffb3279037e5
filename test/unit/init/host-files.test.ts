import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { type InitOptions, runInit } from '../../../src/cli/init/init.ts';
import { parseCluster } from '../../../src/config/parse.ts';
import { fakeIo } from './io.ts';

const start = process.cwd();
let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'slipway-hosts-'));
  process.chdir(directory);
});
afterEach(() => {
  process.chdir(start);
  rmSync(directory, { recursive: true });
});

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

async function init(host: string, more: Partial<InitOptions> = {}) {
  const io = fakeIo({ interactive: false, env: { HOME: join(directory, 'home') } });
  const options = { file: 'cluster.yaml', yes: true, input: true, connect: false, host: [host], ...more };
  await runInit(options, io);
  const text = readFileSync(options.file, 'utf8');
  const { cluster } = parseCluster(text, options.file);
  return { text, cluster, printed: io.err(), roles: cluster.hosts.map(({ name, roles }) => `${name} ${roles.join()}`) };
}

test.each(['hosts.csv', './hosts.csv', 'hosts', 'my lists/all hosts.csv'])('--host %s reads that file', async (path) => {
  write(path, '\uFEFFname,ip\r\na,10.0.0.1\r\nb,10.0.0.2\r\n');
  const { roles, printed } = await init(path);
  expect(roles).toEqual(['a control-plane,etcd,worker', 'b worker']);
  expect(printed).toContain('Roles:\n  control-plane, worker  a\n  worker                 b\n');
});

test.each(['hosts.csv', 'my hosts.csv', 'inventory/hosts'])('the missing file %s is an error, not a host', async (path) => {
  await expect(init(path)).rejects.toMatchObject({ code: 'HOSTS_INVALID', message: expect.stringContaining(`--host: ${path}: `) });
});

test('a file above the size limit is refused', async () => {
  write('hosts.txt', '#'.repeat(5 * 2 ** 20));
  await expect(init('hosts.txt')).rejects.toThrow('hosts.txt: the file is larger than 4 MiB, which is the limit');
});

const KUBESPRAY = `n[1:4]
n1 ip=10.3.0.1
[kube_control_plane]
n[1:2]
[etcd]
n[1:3]
[kube_node]
n[2:4]
`;

test('the roles and private addresses of an inventory are written as they are', async () => {
  write('hosts.ini', KUBESPRAY);
  const { roles, cluster, printed } = await init('hosts.ini');
  expect(roles).toEqual(['n1 control-plane,etcd', 'n2 control-plane,etcd,worker', 'n3 etcd,worker', 'n4 worker']);
  expect(cluster.hosts[0]!.privateAddress).toBe('10.3.0.1');
  expect(printed).toContain('Roles, as in the host list:');
});

test('two control planes stay two, with a warning about etcd', async () => {
  write('hosts.ini', '[masters]\na\nb\n[workers]\nc\nd\n');
  const { roles, printed } = await init('hosts.ini');
  expect(roles).toEqual(['a control-plane,etcd', 'b control-plane,etcd', 'c worker', 'd worker']);
  expect(printed).toContain('2 etcd members both have to be up');
});

test('every role that a flag changes is printed', async () => {
  write('hosts.ini', KUBESPRAY);
  expect((await init('hosts.ini', { controlPlanes: 1 })).printed).toContain(`Roles that differ from the host list:
  worker instead of control-plane, etcd, worker: n2
  worker instead of etcd, worker: n3
`);
});

test('group_vars and host_vars beside an inventory are read', async () => {
  write('prod/hosts', '[all]\na\nb\n');
  write('prod/group_vars/all/main.yml', 'ansible_user: ops\n');
  write('prod/group_vars/all/vault.yml', '$ANSIBLE_VAULT;1.1;AES256\n6162\n');
  write('prod/host_vars/b.yml', 'ansible_host: 10.0.0.2\n');
  const { cluster, printed } = await init('prod/hosts');
  expect(cluster.hosts.map(({ address, ssh }) => `${ssh.user}@${address}`)).toEqual(['ops@a', 'ops@10.0.0.2']);
  expect(printed).toContain('prod/hosts: not read, because it is encrypted: group_vars/all/vault.yml');
});

const SSH_CONFIG = 'Host gate\n  HostName 203.0.113.9\nHost a b\n  HostName %h.example.com\n  User ops\n  ProxyJump gate\n';

test('the aliases of ~/.ssh/config stay the addresses, and its bastion gets no role', async () => {
  write('home/.ssh/config', SSH_CONFIG);
  const { text, cluster } = await init('~/.ssh/config');
  expect(cluster.hosts.map(({ address }) => address)).toEqual(['a', 'b']);
  expect(text).toContain('  ssh: { user: ops }');
});

test('the settings of another ssh_config file are copied, because ssh does not read it', async () => {
  write('ssh.cfg', SSH_CONFIG);
  const { text, cluster } = await init('ssh.cfg', { user: 'root' });
  expect(cluster.hosts.map(({ address }) => address)).toEqual(['a.example.com', 'b.example.com']);
  expect(text).toContain('  ssh: { user: root, jump: [203.0.113.9] }');
});

test('a relative path stays relative, seen from the cluster file', async () => {
  write('hosts.ini', 'a ansible_ssh_private_key_file=keys/id\n');
  mkdirSync('prod');
  expect((await init('hosts.ini', { file: 'prod/cluster.yaml' })).text).toContain('identityFile: ../keys/id');
});

test('10,000 hosts get a pod network that has room for them and contains none of them', async () => {
  const { cluster } = await init('10.130.[1-40].[1-250]');
  expect([cluster.hosts.length, cluster.network.podCidr]).toEqual([10_000, '10.0.0.0/10']);
}, 120_000);
