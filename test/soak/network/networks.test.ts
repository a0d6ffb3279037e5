import { appendFile, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, expect, test } from '@jest/globals';
import { image } from '../../../src/lab/image.ts';
import { accelerator } from '../../../src/lab/vm.ts';
import { well } from '../../helpers/installed-lab.ts';
import { losePower, testLab, type TestLab } from '../../helpers/lab.ts';

// Containers have this machine's kernel, whatever that lacks; virtual machines have Debian's, which has all of it.

let lab: TestLab;
afterEach(() => lab.down());

/** Makes cp-1 and w-1. Returns what writes the cluster file with other settings of the network. */
async function hosts(flags: string[]): Promise<(network: string) => Promise<void>> {
  lab = await testLab('soak-networks', { hosts: 2, flags });
  const file = join(lab.directory, 'cluster.yaml');
  const text = await readFile(file, 'utf8');
  return (network) => writeFile(file, `${text.trimEnd()}\n  network: { ${network} }\n`);
}

async function wholeLife(network: string, flags: string[] = []): Promise<void> {
  const write = await hosts(flags);
  await write(network);
  await lab.ok('apply', '--yes');
  await losePower(lab, 'cp-1', 'w-1');
  await lab.ok('apply', '--yes');
  await lab.ok('verify');
  expect((await lab.ok('status', '--drift')).stdout).toContain('No drift');
  expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
  await lab.ok('reset', '--confirm', lab.name);
}

test.each(['flannel: { backend: host-gw }', 'flannel: { backend: udp }', 'proxy: { mode: nftables }', 'forwarding: accept'])(
  'network: { %s } makes a verified cluster that survives a loss of power, and is given back',
  (network) => wholeLife(network),
);

test('flanneld that is to masquerade no more does so at once', async () => {
  lab = await testLab('soak-networks', { hosts: 1 });
  const rules = 'iptables -t nat -S FLANNEL-POSTRTG | grep -c MASQUERADE || :';
  await lab.ok('apply', '--yes');
  expect(await lab.on('cp-1', rules)).not.toBe('0');
  await appendFile(join(lab.directory, 'cluster.yaml'), '  components: { flanneld: { args: { ip-masq: false } } }\n');
  await lab.ok('apply', '--yes');
  expect(await lab.on('cp-1', rules)).toBe('0');
});

test.each([
  ['host-gw', 'br0'],
  ['vxlan', 'br1'],
])('with %s, pods get their network back when the bridge br0 below it is made anew as %s', async (backend, name) => {
  const write = await hosts([]);
  await write(`flannel: { backend: ${backend} }`);
  const bridge = (link: string): Promise<string> =>
    lab.on(
      'w-1',
      `own=$(ip -o -4 address show scope global | awk '$2 ~ /^(host0|br0)$/ { print $4 }') gateway=$(ip route show default | cut -d' ' -f3)
ip address flush dev host0; ip link delete br0
ip link add ${link} address "$(cat /sys/class/net/host0/address)" up type bridge && ip link set host0 master ${link}
ip address add "$own" dev ${link} && ip route replace default via "$gateway"`,
    );
  await lab.on('w-1', 'systemctl mask --now systemd-networkd.socket systemd-networkd.service');
  await bridge('br0');
  await lab.ok('apply', '--yes');
  await bridge(name);
  await lab.on('w-1', `timeout 60 sh -c 'until ip route show root 10.244.0.0/16 | grep -q via; do sleep 0.5; done'`);
  await lab.ok('verify');
});

// Every node needs it, and on an emulated processor a control plane loses its leases.
const withKvm = (await accelerator(await image({ release: 'bookworm', vm: true }, () => {}))) === 'kvm' ? test : test.skip;

withKvm('so does wireguard, where KVM works', () => wholeLife('flannel: { backend: wireguard }', ['--vm']));

test('a worker with ipvs is verified, survives a loss of power, changes to iptables and back, and is given back', async () => {
  const write = await hosts(['--vm', '1']);
  // Nodes need not agree on it; but join would give the worker the mode that runs.
  await lab.ok('apply', '--yes', '--limit', 'cp-1');
  await write('proxy: { mode: ipvs }');
  await lab.ok('apply', '--yes', '--limit', 'w-1');
  /** 10.96.0.1:443, the Service of the API. */
  const service = "grep -c '^TCP *0A600001:01BB' /proc/net/ip_vs || :";
  expect(await lab.on('w-1', service)).toBe('1');

  await losePower(lab, 'w-1');
  await lab.on('w-1', 'timeout 600 systemctl is-system-running --wait');
  await well(lab);
  expect(await lab.on('w-1', service)).toBe('1');
  expect((await lab.ok('verify', '--wait', '300')).stdout).toContain('on 2 nodes, 1 with iptables and 1 with ipvs');

  const left = `${service}; ls /sys/class/net | grep ipvs || :`;
  await write('proxy: { mode: iptables }');
  await lab.ok('apply', '--yes');
  expect(await lab.on('w-1', left)).toBe('0');
  await write('proxy: { mode: ipvs }');
  await lab.ok('apply', '--yes', '--limit', 'w-1');
  expect(await lab.on('w-1', service)).toBe('1');
  expect(await lab.on('w-1', "iptables-save | grep -E 'KUBE-(EXTERNAL-SERVICES|SVC-|SEP-)' || :")).toBe('');

  await lab.ok('reset', '--confirm', lab.name);
  expect(await lab.on('w-1', left)).toBe('0');
});
