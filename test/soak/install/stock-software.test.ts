import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { well } from '../../helpers/installed-lab.ts';
import { losePower, testLab, type TestLab } from '../../helpers/lab.ts';

const install = (name: string): string =>
  `apt-get -qq update && DEBIAN_FRONTEND=noninteractive apt-get -qq -o DPkg::Lock::Timeout=300 install -y --no-install-recommends ${name} >/dev/null`;

/** As on Ubuntu: a link of netplan's, which has an address and a route from somebody else too, as from keepalived. */
const NETPLAN = `${install('netplan.io')}
ip link add back0 type veth peer name back1 && ip link set back1 up
mkdir -p /etc/netplan && (umask 077; echo 'network: { version: 2, ethernets: { back0: { addresses: [192.0.2.5/24] } } }' >/etc/netplan/50-back.yaml)
netplan generate && networkctl reload
until networkctl list back0 | grep -q configured; do sleep 0.1; done
ip address add 192.0.2.99/32 dev back0 && ip route add 198.51.100.0/24 via 192.0.2.7`;
const OF_KEEPALIVED = 'ip -o address show to 192.0.2.99 | wc -l; ip route show 198.51.100.0/24 | wc -l';

/** As on RHEL: NetworkManager writes resolv.conf, and somebody else has written there since. */
const NETWORK_MANAGER = `mkdir -p /etc/NetworkManager/conf.d
printf '[main]\\nrc-manager=file\\n[keyfile]\\nunmanaged-devices=interface-name:host0\\n' >/etc/NetworkManager/conf.d/host.conf
cp /etc/resolv.conf /root/resolv.conf
${install('network-manager')}
systemctl start NetworkManager && nm-online -sq
cat /root/resolv.conf >/etc/resolv.conf`;

/** Like cloud-init, it begins early at every boot and ends when all services have started. */
const CLOUD_INIT = `echo 'f /run/cloud-init/status.json' >/etc/tmpfiles.d/cloud-init.conf
printf '[Unit]\\nAfter=multi-user.target\\n[Service]\\nType=oneshot\\nExecStart=touch /run/cloud-init/result.json\\n[Install]\\nWantedBy=multi-user.target\\n' >/etc/systemd/system/cloud-final.service
systemctl -q enable cloud-final.service`;

describe('hosts with what servers come with', () => {
  let lab: TestLab;
  beforeAll(async () => {
    lab = await testLab('soak-stock', { hosts: 3 });
    await lab.everywhere('sysctl -qw net.ipv4.ip_forward=0');
    await lab.on('w-2', 'sysctl -qw fs.inotify.max_user_watches=2000000');
    await Promise.all([lab.on('w-1', NETPLAN), lab.on('w-2', NETWORK_MANAGER)]);
  });
  afterAll(() => lab.down());

  async function haveWhatTheyHad(): Promise<void> {
    expect(await lab.on('w-1', OF_KEEPALIVED)).toBe('1\n1');
    expect(await lab.on('w-2', 'sysctl -n fs.inotify.max_user_watches')).toBe('2000000');
    expect(await lab.on('w-2', 'cat /etc/resolv.conf')).toBe(await lab.on('w-2', 'cat /root/resolv.conf'));
  }

  test('are refused where they are containers that are kept from the kernel', async () => {
    const confined = '/proc/sys/kernel/panic';
    await lab.on('w-1', `echo 0 >${confined}; mount -o remount,bind,ro ${confined}; mount --bind -o nodev /dev/null /dev/kmsg`);
    const { exitCode, stderr } = await lab.slipway('apply', '--yes');
    await lab.on('w-1', `mount -o remount,bind,rw ${confined}; umount /dev/kmsg`);
    expect(exitCode).toBe(5);
    expect(stderr).toMatch(/sysctl -w .*kernel.panic=10/);
    expect(stderr).toContain('cannot read /dev/kmsg');
  });

  test('keep the addresses, routes, name servers and limits of others, through the installation and a restart of flanneld', async () => {
    await lab.ok('apply', '--yes');
    await haveWhatTheyHad();
    await lab.everywhere('systemctl daemon-reload; systemctl restart flanneld');
    await haveWhatTheyHad();
    expect(await lab.on('w-2', 'nmcli --terse --fields DEVICE,STATE device')).toContain('flannel.1:unmanaged');
  });

  test('are told of rules of the cluster that were saved with their own, and how to keep those alone', async () => {
    const saved = '/etc/iptables/rules.v4';
    await lab.on('w-1', `iptables -A INPUT -p tcp --dport 23 -j DROP; mkdir -p /etc/iptables; iptables-save >${saved}`);
    const advice = /sed -i .*rules\.v4/.exec((await lab.ok('plan')).stderr)![0];
    const atBoot = await lab.on('w-1', `${advice}; unshare --net sh -ec 'iptables-restore <${saved}; iptables -S | grep -v ^-P'`);
    expect(atBoot).toBe('-A INPUT -p tcp -m tcp --dport 23 -j DROP');
    expect((await lab.ok('plan')).stderr).not.toContain(saved);
  });

  test('stay connected to the only API server while its etcd stands still', async () => {
    const connections = (): Promise<string> =>
      lab.on('w-1', `ss -Htnp state established dst 127.0.0.1 | awk '/"kube-proxy"/ { print $3 }'`);
    const before = await connections();
    expect(before).not.toBe('');
    // For less time than the fence allows, and for more than two questions of a load balancer take.
    await lab.on('cp-1', 'systemctl kill --signal=STOP etcd; sleep 8; systemctl kill --signal=CONT etcd');
    expect(await connections()).toBe(before);
  });

  test('have their API server again after a boot that has emptied /var/log', async () => {
    await lab.on('cp-1', `echo 'R! /var/log/kubernetes' >/etc/tmpfiles.d/volatile.conf; touch /var/log/kubernetes/mark; sync`);
    await losePower(lab, 'cp-1');
    await well(lab);
    expect(await lab.on('cp-1', 'ls /var/log/kubernetes; stat -c %a /var/log/kubernetes')).toBe('audit.log\n700');
  });

  test('are repaired while cloud-init waits for what is broken', async () => {
    await lab.on('cp-1', `${CLOUD_INIT}\nrm /opt/slipway/bin/kube-apiserver; sync`);
    await losePower(lab, 'cp-1');
    await lab.on('cp-1', 'until systemctl list-jobs | grep -q "flanneld.*running"; do sleep 0.2; done');
    expect(await lab.on('cp-1', 'ls /run/cloud-init')).toBe('status.json');
    expect((await lab.ok('repair', '--yes')).stderr).not.toContain('cloud-init');
  });

  test('are given back with all that, and one that has become a router goes on forwarding', async () => {
    await lab.on('w-1', 'echo net.ipv4.ip_forward = 1 >/etc/sysctl.d/99-vpn.conf');
    await lab.ok('reset', '--confirm', lab.name);
    await haveWhatTheyHad();
    expect(await lab.everywhere('sysctl -n net.ipv4.ip_forward')).toEqual({ 'cp-1': '0', 'w-1': '1', 'w-2': '0' });
  });
});
