import { appendFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { difference, FINGERPRINT } from '../../helpers/fingerprint.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';
import { hasKernelOfNode, survivesLossOfPower } from '../../helpers/own-kernel.ts';
import { gateStartedPods } from '../../helpers/scenarios.ts';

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

describe('a node that is a virtual machine, which others have set up', () => {
  let lab: TestLab;
  let found: string;
  beforeAll(async () => {
    lab = await testLab('used-vm', { hosts: 2, flags: ['--vm', '1'] });
    await lab.on('w-1', HOSTILE);
    found = await lab.on('w-1', FINGERPRINT);
  });
  afterAll(() => lab.down());

  test('is installed and verified', async () => {
    await lab.ok('apply', '--yes');
    await hasKernelOfNode(lab);
  });

  test('is whole again after a loss of power, whatever they have set for its boot', async () => {
    await survivesLossOfPower(lab);
    expect(await lab.on('w-1', 'swapon --show --noheadings')).toBe('');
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
    await lab.ok('reset', '--confirm', lab.name);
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
