import { readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { packageRoot } from '../../../src/base/package-root.ts';
import { powerOff, powerOn } from '../../../src/lab/index.ts';
import { END_DEAD, mountDead } from '../../helpers/dead-mount.ts';
import { difference, FINGERPRINT } from '../../helpers/fingerprint.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';

/** What an administrator's host has of its own, in places where we work too. */
const OWN = `
mkdir -p /etc/cni/net.d /opt/cni/bin && echo mine >/etc/cni/README && chmod 0750 /etc/cni
iptables -w -N MINE && iptables -w -A MINE -s 192.0.2.0/24 -j DROP && iptables -w -I INPUT -j MINE && iptables -w -I FORWARD -s 198.51.100.7 -m comment --comment "not -j KUBE-FORWARD" -j DROP
iptables -w -t nat -A POSTROUTING -s 192.0.2.0/24 -j MASQUERADE
ip route add 198.18.77.0/24 dev lo
sysctl -qw kernel.panic=3 net.ipv4.ip_forward=0 net.ipv4.conf.all.accept_redirects=0`;

/** Waits until dpkg is between unpacking and the end. */
const UNPACKED = `until dpkg-query -W -f '\${Package} \${db:Status-Status}\\n' | grep -qe unpacked -e 'haproxy installed'; do :; done`;

/** Disks of their own as mkfs leaves them, a file that the kubelet is to find and one of a user beside our programs, a group with the name of ours, and a directory that hands down its setgid bit. */
const PREPARED = `for d in /var/lib/etcd /var/lib/containerd /var/lib/slipway /opt/slipway; do mkdir -p $d/lost+found && mount --bind $d $d || exit; done
mkdir -p /var/lib/kubelet/seccomp && echo '{}' >/var/lib/kubelet/seccomp/mine.json
echo mine >/opt/slipway/cluster.yaml && chown nobody /opt/slipway
groupadd --system etcd && chmod g+s /etc`;

/** Outside what a fingerprint looks at. */
const DATA = '/var/tmp/data';

/**
 * What storage drivers and administrators mount while a cluster runs. All of it is of the file system that our directories are on, where `rm --one-file-system`
 * sees no border, but for the last.
 */
const MOUNTS = `set -e
at() { mkdir -p "$1" "$2" && mount --bind "$1" "$2"; }
at ${DATA}/volume /var/lib/kubelet/plugins/local/volume && echo kept >${DATA}/volume/file
at /var/lib/kubelet/plugins/local /var/lib/kubelet/plugins/peer && at ${DATA}/volume /var/lib/kubelet/plugins/local/twice
at ${DATA}/theirs '/var/lib/containerd/of others/mounted 1' && echo kept >${DATA}/theirs/file
at ${DATA}/theirs /var/lib/slipway/before-upgrade
cp -a /etc/kubernetes ${DATA}/moved && at ${DATA}/moved /etc/kubernetes
${mountDead('/var/lib/kubelet/plugins/dead')}`;

/** Prints what is left of the data, and takes the administrator's mounts away. */
const UNMOUNT = `set -e
find ${DATA} /var/lib/containerd /var/lib/slipway -type f | sort
umount '/var/lib/containerd/of others/mounted 1' /var/lib/slipway/before-upgrade /etc/kubernetes
rm -r ${DATA} /var/lib/containerd /var/lib/slipway /etc/kubernetes
${END_DEAD}`;

/** Does what kube-vip does, as one more process of some pod. */
const VIRTUAL_ADDRESS = `ip address add 192.0.2.99/32 dev lo
setsid sh -c 'trap "ip address delete 192.0.2.99/32 dev lo; exit" TERM; while :; do sleep 1; done' >/dev/null 2>&1 </dev/null &
echo $! >"$(find /sys/fs/cgroup -depth -type d -path '*kubepods*/*pod*' | head -n 1)/cgroup.procs"`;

/**
 * A container of somebody else in our containerd, as of a Docker that came later. Without --local, ctr ends before the archive is written: one time in five on a
 * busy machine.
 */
const GUEST = `set -e; PATH=$PATH:/opt/slipway/bin
image=$(ctr -n k8s.io images ls -q | grep '/pause:')
ctr -n k8s.io images export --local - $image | ctr -n moby images import --local - && ctr -n moby run --detach --null-io $image guest`;

/** With its image, for which the data directory of containerd would be kept. */
const END_GUEST = `set -e; PATH=$PATH:/opt/slipway/bin
ctr -n moby tasks delete --force guest; ctr -n moby containers rm guest; ctr -n moby images rm $(ctr -n moby images ls -q)
find /sys/fs/cgroup -maxdepth 2 -name moby -delete`;

/** A pod of a cluster in a container, as kind makes them: starts it, and tells whether it still runs. */
const NESTED = '/sys/fs/cgroup/$(test -e /sys/fs/cgroup/cgroup.controllers || echo pids)/docker-1/kubepods';
const START_NESTED = `mkdir -p ${NESTED}; setsid sleep infinity >/dev/null 2>&1 </dev/null & echo $! >${NESTED}/cgroup.procs`;
const END_NESTED = `kill $(cat ${NESTED}/cgroup.procs) && echo ran || exit
until rmdir ${NESTED} $(dirname ${NESTED}) 2>/dev/null; do sleep 0.1; done`;

const DROP_IN = '/etc/systemd/system/docker.service.d/override.conf';

/** Installs a package that depends on one of ours, as a firewall would. */
const DEPENDENT = `set -e
cd $(mktemp -d) && mkdir -p mine/DEBIAN
printf '%s\\n' 'Package: mine' 'Version: 1' 'Architecture: all' 'Maintainer: me' 'Description: mine' 'Depends: haproxy' >mine/DEBIAN/control
dpkg-deb -b mine && dpkg -i mine.deb && rm -r "$PWD"`;
const UNDO_DEPENDENT = `for p in mine haproxy; do dpkg-query -W -f '\${Package} \${db:Status-Status}\\n' $p; done
apt-get -y purge --autoremove haproxy >/dev/null 2>&1`;

describe('reset', () => {
  let lab: TestLab;
  let before: Record<string, string>;
  beforeAll(async () => {
    lab = await testLab('reset', { hosts: 2 });
    const file = join(lab.directory, 'cluster.yaml');
    // The pod networks of both nodes lie within one /24.
    await writeFile(
      file,
      `${await readFile(file, 'utf8')}  network: { nodeCidrMaskSize: 25 }\n  addons: { coredns: { nodeLocalCache: true } }\n`,
    );
    await lab.everywhere(OWN);
    await lab.on('cp-1', PREPARED);
    before = await lab.everywhere(FINGERPRINT);
  });
  afterAll(() => lab.down());

  async function changes(): Promise<Record<string, string[]>> {
    const after = await lab.everywhere(FINGERPRINT);
    return Object.fromEntries(Object.keys(before).map((host) => [host, difference(before[host]!, after[host]!)]));
  }
  const none = { 'cp-1': [], 'w-1': [] };

  test('gives the hosts of a running cluster back as they were found', async () => {
    await lab.ok('apply', '--yes');
    await lab.ok('plan', '--detailed-exitcode');
    // Put there by an administrator while the cluster runs: it stays.
    const mirror = '/etc/containerd/certs.d/registry.example.com';
    await lab.on('w-1', `mkdir ${mirror} && echo 'server = "https://192.0.2.7"' >${mirror}/hosts.toml`);
    const subnets = await lab.everywhere('sed -n s/^FLANNEL_SUBNET=//p /run/flannel/subnet.env');
    expect(Object.values(subnets).sort()).toEqual(['10.244.0.1/25', '10.244.0.129/25']);
    // They forwarded nothing, and forward nothing for others now.
    const last = await lab.everywhere('iptables -w -S FORWARD | tail -n 1');
    expect(Object.values(last)).toEqual(['-A FORWARD -j SLIPWAY-OTHERS', '-A FORWARD -j SLIPWAY-OTHERS']);
    const unconfirmed = await lab.slipway('reset', '--yes');
    expect(unconfirmed.exitCode).toBe(3);
    expect(unconfirmed.stderr).toContain(`--confirm ${lab.name}`);
    const misnamed = await lab.slipway('reset', '--confirm', 'another');
    expect(misnamed.exitCode).toBe(3);
    await lab.on('w-1', GUEST);
    const shared = await lab.slipway('reset', '--confirm', lab.name);
    expect([shared.exitCode, shared.stderr]).toEqual([5, expect.stringContaining('(ctr namespaces: moby) [RUNTIME_SHARED]')]);
    await lab.on('w-1', END_GUEST);
    await lab.on('cp-1', START_NESTED);
    await lab.on('w-1', MOUNTS);
    await lab.on('w-1', VIRTUAL_ADDRESS);
    await lab.on('w-1', `echo '[Service]' >${DROP_IN}`);
    await lab.on('w-1', DEPENDENT);
    await lab.on('w-1', 'echo mine >/opt/slipway/later');
    // Edited for the next cluster: the hosts have a route of their own in it.
    const file = join(lab.directory, 'cluster.yaml');
    const text = await readFile(file, 'utf8');
    await writeFile(file, text.replace('network: { ', 'network: { podCidr: 198.18.0.0/16, '));
    const { stderr } = await lab.ok('reset', '--confirm', lab.name);
    await writeFile(file, text);
    expect(stderr).toContain('the hosts are back in their original state');
    expect(await lab.on('cp-1', END_NESTED)).toBe('ran');
    expect(await lab.on('cp-1', 'ls -A /opt/slipway && stat -c %U /opt/slipway')).toBe('cluster.yaml\nlost+found\nnobody');
    expect(await lab.on('w-1', 'ls -A /opt/slipway && rm -r /opt/slipway')).toBe('later');
    await lab.on('w-1', `rm ${DROP_IN} && rmdir ${dirname(DROP_IN)}`);
    expect(await lab.on('w-1', UNDO_DEPENDENT)).toBe('mine installed\nhaproxy installed');
    expect((await lab.on('w-1', UNMOUNT)).split('\n')).toEqual([
      '/var/lib/containerd/of others/mounted 1/file',
      '/var/lib/slipway/before-upgrade/file',
      `${DATA}/theirs/file`,
      `${DATA}/volume/file`,
    ]);
    expect(await lab.on('w-1', `find /etc/containerd -type f; rm -r /etc/containerd`)).toBe(`${mirror}/hosts.toml`);
    expect(await changes()).toEqual(none);
    expect(await lab.on('w-1', 'sysctl -n net.ipv4.conf.all.accept_redirects')).toBe('0');
  });

  test('finds nothing to do the second time', async () => {
    const { stderr } = await lab.ok('reset', '--confirm', lab.name);
    expect(stderr).toContain('Nothing to do');
    expect(await changes()).toEqual(none);
  });

  test.each([
    ['the kubelet was started', 'step.done', 'w-1/kubelet/unit', ':'],
    ['packages were unpacked', 'step.started', 'w-1/deliver-artifacts/package-haproxy', UNPACKED],
  ])('gives half an installation back, after a loss of power when %s', async (_, code, step, moment) => {
    const child = execa(process.execPath, [join(packageRoot(), 'bin/slipway.js'), 'apply', '--yes', '--events', '-'], {
      cwd: lab.directory,
      reject: false,
      stdin: 'ignore',
      buffer: { stdout: false },
    });
    for await (const line of createInterface({ input: child.stdout })) {
      const event = JSON.parse(line) as { code: string; step?: { id: string } };
      if (event.code !== code || event.step?.id !== step) continue;
      await lab.on('w-1', moment);
      child.kill('SIGKILL');
    }
    expect((await child).signal).toBe('SIGKILL');
    await powerOff({ name: lab.name, host: 'w-1' });
    await powerOn({ name: lab.name, host: 'w-1' });
    await lab.ok('reset', '--confirm', lab.name);
    // What lives in memory went with the power.
    await lab.on('w-1', OWN.split('\n').slice(2).join('\n'));
    expect(await changes()).toEqual(none);
  });
});
