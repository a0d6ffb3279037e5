import { appendFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { difference, FINGERPRINT } from '../helpers/fingerprint.ts';
import { readyAgain } from '../helpers/installed-lab.ts';
import { losePower, testLab, type TestLab } from '../helpers/lab.ts';
import { gateStartedPods } from '../helpers/scenarios.ts';

/** What only a host with a kernel of its own shows: modules that are loaded, control groups of systemd, settings that somebody must make at each boot. */
const KERNEL = `stat -f -c %T /sys/fs/cgroup
grep -o 'SystemdCgroup = true' /etc/containerd/config.toml
grep '^cgroupDriver:' /var/lib/kubelet/config.yaml
for m in br_netfilter overlay vxlan; do [ -d /sys/module/$m ] && echo $m; done
sysctl -n net.ipv4.ip_forward net.bridge.bridge-nf-call-iptables vm.overcommit_memory kernel.panic
ls -d /sys/fs/cgroup/kubepods.slice`;

/**
 * What others have put on such a machine: a hardening guide's kernel parameters, swap that comes at boot, and a second daemon that looks after links, but for
 * the one that the first has.
 */
const HOSTILE = `printf 'net.ipv4.ip_forward = 0\\nvm.overcommit_memory = 2\\nkernel.panic = 0\\n' >/etc/sysctl.d/99-hardening.conf
fallocate -l 64M /swap.img && chmod 0600 /swap.img && mkswap -q /swap.img && echo '/swap.img none swap sw 0 0' >>/etc/fstab
mkdir -p /etc/NetworkManager/conf.d && printf '[main]\\ndns=none\\n[keyfile]\\nunmanaged-devices=interface-name:eth0\\n' >/etc/NetworkManager/conf.d/host.conf
export DEBIAN_FRONTEND=noninteractive
apt-get -qq update && apt-get -qq install -y --no-install-recommends network-manager >/dev/null`;

/** A bridge with a link that is made of the network card and two guests, behind a firewall that forwards nothing. */
const GUESTS = `DEBIAN_FRONTEND=noninteractive apt-get -qq install -y --no-install-recommends iptables iputils-ping >/dev/null
systemctl stop NetworkManager
ip link add br0 up type bridge && ip link add link eth0 name eth0.7 up master br0 type vlan id 7
for n in 1 2; do
  ip netns add guest-$n && ip link add tap$n up master br0 type veth peer name eth0 netns guest-$n
  ip -n guest-$n address add 192.0.2.$n/24 dev eth0 && ip -n guest-$n link set eth0 up
done
iptables -P FORWARD DROP`;

/** What kube-proxy sets by itself. The fingerprint leaves these out, since they come with a module. */
const CONNTRACK =
  'modprobe nf_conntrack; cd /proc/sys/net/netfilter; cat nf_conntrack_max nf_conntrack_tcp_timeout_established nf_conntrack_tcp_timeout_close_wait';

/** MiB that a node of 3 GiB keeps from its pods (docs/nodes.md). */
const RESERVED = 768;

describe('a cluster with a node that is a virtual machine', () => {
  let lab: TestLab;
  let found: string;
  let conntrack: string;
  beforeAll(async () => {
    lab = await testLab('vm', { hosts: 2, flags: ['--vm', '1'] });
    await lab.on('w-1', HOSTILE);
    conntrack = await lab.on('w-1', CONNTRACK);
    found = await lab.on('w-1', FINGERPRINT);
  });
  afterAll(() => lab.down());

  const kernel = (): Promise<string> => lab.on('w-1', KERNEL);
  const expected = [
    'cgroup2fs',
    'SystemdCgroup = true',
    'cgroupDriver: "systemd"',
    'br_netfilter',
    'overlay',
    'vxlan',
    '1',
    '1',
    '1',
    '10',
  ];

  test('is installed and verified, with control groups of systemd on v2', async () => {
    await lab.ok('apply', '--yes');
    expect((await kernel()).split('\n')).toEqual([...expected, '/sys/fs/cgroup/kubepods.slice']);
    expect((await lab.slipway('plan', '--detailed-exitcode')).exitCode).toBe(0);
  });

  test('keeps from pods what the host needs for itself', async () => {
    const capacity = await lab.kubectl("get node w-1 -o jsonpath='{.status.capacity.memory}'");
    const most = await lab.on('w-1', 'cat /sys/fs/cgroup/kubepods.slice/memory.max');
    expect(Number.parseInt(capacity) / 1024 - Number(most) / 2 ** 20).toBe(RESERVED);
  });

  test('is whole again after the machine has lost its power', async () => {
    const boot = await lab.on('w-1', 'cat /proc/sys/kernel/random/boot_id');
    await losePower(lab, 'w-1');
    expect(await lab.on('w-1', 'cat /proc/sys/kernel/random/boot_id')).not.toBe(boot);
    await lab.on('w-1', 'timeout 600 systemctl is-system-running --wait');
    // Emulated and just booted, it may take more than a minute for a pod.
    await readyAgain(lab, 'w-1');
    await lab.ok('verify', '--wait', '300');
    expect(await lab.on('w-1', 'swapon --show --noheadings')).toBe('');
    expect((await kernel()).split('\n')).toEqual([...expected, '/sys/fs/cgroup/kubepods.slice']);
    expect((await lab.slipway('plan', '--detailed-exitcode')).exitCode).toBe(0);
  });

  test('has links of pods that NetworkManager leaves alone', async () => {
    const links = await lab.on('w-1', 'nmcli --terse --fields DEVICE,STATE device');
    expect(links.split('\n')).toEqual(expect.arrayContaining(['cni0:unmanaged', 'flannel.1:unmanaged']));
  });

  test('starts a pod in a slice of systemd at the gate of a change of its runtime', async () => {
    await appendFile(join(lab.directory, 'cluster.yaml'), '  components: { containerd: { args: { log-level: info } } }\n');
    await lab.ok('apply', '--yes');
    await gateStartedPods(lab, 'w-1');
  });

  test('gives the machine back as it was', async () => {
    expect(await lab.on('w-1', CONNTRACK)).not.toBe(conntrack);
    await lab.ok('reset', '--confirm', lab.name);
    expect(await lab.on('w-1', CONNTRACK)).toBe(conntrack);
    expect(difference(found, await lab.on('w-1', FINGERPRINT))).toEqual([]);
  });

  test('is refused while a hardening guide keeps a module out, or its guests would be cut off', async () => {
    await lab.on('w-1', `${GUESTS}\necho 'install overlay /bin/false' >/etc/modprobe.d/cis.conf`);
    const { exitCode, stderr } = await lab.slipway('apply', '--yes');
    expect(exitCode).toBe(5);
    expect(stderr).toContain('/etc/modprobe.d/cis.conf keeps the kernel module overlay from being loaded');
    expect(stderr).toContain('the guests on br0 would be cut off');
    await lab.on('w-1', 'rm /etc/modprobe.d/cis.conf');
  });

  test('has them on the network as a node with the rule that is advised, and without it when it is given back', async () => {
    const rule = 'FORWARD -i br0 -o br0 -j ACCEPT';
    const guestsTalk = (): Promise<string> =>
      lab.on('w-1', 'ip netns exec guest-1 ping -c1 -W5 192.0.2.2 >/dev/null && echo yes || echo no');
    await lab.on('w-1', `iptables -I ${rule}`);
    await lab.ok('apply', '--yes', '--skip-check', 'firewall');
    expect(await guestsTalk()).toBe('yes');
    await lab.on('w-1', `iptables -D ${rule}`);
    expect(await guestsTalk()).toBe('no');
    await lab.ok('reset', '--confirm', lab.name);
    expect(await guestsTalk()).toBe('yes');
  });
});
