import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { APT } from '../../helpers/firewalls.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';
import { withRoles } from '../../helpers/roles.ts';

/** As the images of Oracle's cloud and iptables-services of RHEL come: the policies accept, and the last rules reject. */
const IPTABLES = `${APT} iptables >/dev/null
iptables -A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
iptables -A INPUT -i lo -j ACCEPT
iptables -A INPUT -p tcp --dport 22 -j ACCEPT
iptables -A INPUT -m comment --comment 'all else' -j REJECT --reject-with icmp-host-prohibited
iptables -A FORWARD -j REJECT --reject-with icmp-host-prohibited`;
const NFTABLES = `${APT} nftables >/dev/null
nft 'table inet mine { chain input { type filter hook input priority 0; ct state established,related accept; iif lo accept; tcp dport 22 accept; counter drop; }; }'`;

/** Where containerd's own documentation puts a proxy. */
const DROP_IN = `mkdir /etc/systemd/system/containerd.service.d
printf '[Service]\\nEnvironment=HTTPS_PROXY=http://127.0.0.1:3128\\n' >/etc/systemd/system/containerd.service.d/http-proxy.conf`;

describe('a cluster behind firewalls that end in a rule against all, and admit single addresses', () => {
  let lab: TestLab;
  let text: string;
  const addressOf = (name: string): string => new RegExp(`name: ${name}, +address: ([\\d.]+)`).exec(text)![1]!;
  const wanting = (...hosts: string[]): Promise<void> => {
    const absent = ['w-2', 'cp-2'].filter((name) => !hosts.includes(name)).map((name) => [name, undefined] as const);
    const nodeCidrs = hosts.map((name) => `${addressOf(name)}/32`).join(', ');
    const roles = Object.fromEntries(absent);
    return writeFile(join(lab.directory, 'cluster.yaml'), `${withRoles(text, roles)}  network: { nodeCidrs: [${nodeCidrs}] }\n`);
  };

  beforeAll(async () => {
    const env = { SLIPWAY_BACKUP_PASSPHRASE: 'correct horse battery staple' };
    lab = await testLab('soak-firewalled', { hosts: 4, controlPlanes: 2, env });
    text = await readFile(join(lab.directory, 'cluster.yaml'), 'utf8');
    await Promise.all([lab.on('cp-1', IPTABLES), lab.on('w-1', `${NFTABLES}\n${DROP_IN}`)]);
  });
  afterAll(() => lab.down());

  test('is installed, and the rules stay', async () => {
    await wanting('cp-1', 'w-1');
    await lab.ok('apply', '--yes');
    expect(await lab.on('cp-1', 'iptables -S INPUT | tail -n 1')).toContain('-j REJECT');
  });

  test('has the proxy that the administrator gave containerd beforehand', async () => {
    expect(await lab.on('w-1', 'cat /proc/$(systemctl show -P MainPID containerd)/environ')).toContain('HTTPS_PROXY=');
  });

  test('does not take a host whom nobody would be told of', async () => {
    await wanting('cp-1', 'w-1', 'w-2');
    const { exitCode, stderr } = await lab.slipway('apply', '--yes', '--limit', 'w-2');
    expect([exitCode, stderr]).toEqual([5, expect.stringContaining('slipway join')]);
  });

  test('takes a worker, of which all are told', async () => {
    await lab.ok('join', 'w-2', '--yes');
    expect(await lab.on('w-1', 'nft list table inet mine')).toContain(addressOf('w-2'));
    await lab.ok('verify');
  });

  test('takes a control plane', async () => {
    await wanting('cp-1', 'w-1', 'w-2', 'cp-2');
    await lab.ok('join', 'cp-2', '--yes');
    await lab.ok('verify');
  });

  test('is restored to hosts that have nothing but their firewalls', async () => {
    await lab.kubectl('create configmap kept');
    await lab.ok('backup', '--output', 'all.backup');
    await lab.ok('reset', '--confirm', lab.name);
    expect(await lab.on('cp-1', 'iptables -S')).not.toContain('SLIPWAY');
    await lab.on('cp-2', NFTABLES);
    await lab.ok('restore', 'all.backup', '--confirm', lab.name);
    await lab.kubectl('get configmap kept');
  });
});
