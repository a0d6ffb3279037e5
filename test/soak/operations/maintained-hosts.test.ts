import { appendFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { pinnedImageTag } from '../../../src/artifacts/catalog.ts';
import { quote, sh } from '../../../src/base/quote.ts';
import { KUBECTL } from '../../../src/components/topology.ts';
import { APT } from '../../helpers/firewalls.ts';
import { readyAgain, well } from '../../helpers/installed-lab.ts';
import { losePower, testLab, type TestLab } from '../../helpers/lab.ts';

const PINNED = `  components:
    kubelet:
      args: { cpu-manager-policy: static, memory-manager-policy: Static, kube-reserved: "cpu=100m,memory=500Mi", reserved-memory: "0:memory=600Mi" }
`;

/** As under another kernel: a page fewer. */
const LESS_MEMORY = `info=/sys/devices/system/node/node0/meminfo
awk '/MemTotal/ { $4 -= 4 } { print }' $info >/run/meminfo && mount --bind /run/meminfo $info`;

const RESOLVED = `${APT} systemd-resolved >/dev/null
mkdir -p /etc/systemd/resolved.conf.d && printf '[Resolve]\\nDNS=192.0.2.53\\n' >/etc/systemd/resolved.conf.d/own.conf`;

/** Stands in for gVisor: a shim that is not ours. */
const OTHER_RUNTIME = `cp /opt/slipway/bin/containerd-shim-runc-v2 /usr/local/bin/containerd-shim-other-v2
mkdir -p /etc/containerd/conf.d
printf "version = 3\\n[plugins.'io.containerd.cri.v1.runtime'.containerd.runtimes.other]\\nruntime_type = 'io.containerd.other.v2'\\n" >/etc/containerd/conf.d/other.toml
systemctl restart containerd`;
const OTHER_SHIMS = `find /proc -maxdepth 2 -name exe -lname '*/containerd-shim-other-v2' 2>/dev/null | wc -l`;

describe('nodes whose systems are looked after', () => {
  let lab: TestLab;
  beforeAll(async () => {
    lab = await testLab('soak-maintained', { hosts: 2, flags: ['--release', 'bookworm'] });
    await appendFile(join(lab.directory, 'cluster.yaml'), PINNED);
    await lab.ok('apply', '--yes');
    await lab.on('w-1', 'cp /etc/resolv.conf /root/resolv.conf');
  });
  afterAll(() => lab.down());

  async function startPod(name: string, spec: object): Promise<void> {
    const overrides = JSON.stringify({ spec: { nodeName: 'w-1', ...spec } });
    await lab.kubectl(sh`run ${name} --image ${pinnedImageTag('image-pause')} --overrides ${overrides}`);
    await lab.kubectl(`wait pod ${name} --for condition=Ready --timeout 90s`);
  }

  /** Those that a new pod gets from its node, as CoreDNS does. */
  async function nameServersAfterBoot(pod: string): Promise<string> {
    await lab.on('w-1', 'sync');
    await losePower(lab, 'w-1');
    await readyAgain(lab, 'w-1');
    await startPod(pod, { dnsPolicy: 'Default' });
    return lab.on('w-1', `grep ^nameserver /var/lib/containerd/*.cri/sandboxes/$(crictl pods -q --name ${pod})/resolv.conf`);
  }

  test('start pods with another amount of memory than was shared out', async () => {
    await lab.on('w-1', `${LESS_MEMORY}\ntimeout 60 systemctl restart kubelet`);
    await startPod('less-memory', {});
  });

  test('have a containerd again after a package has taken it for its own, and are warned of that', async () => {
    await lab.on('w-1', `apt-get -qq update && ${APT} -o Dpkg::Options::=--force-confold containerd >/dev/null`);
    expect((await lab.ok('plan')).stderr).toContain('a package installed another containerd');
    await lab.on('w-1', 'DEBIAN_FRONTEND=noninteractive apt-get -qq purge -y containerd runc >/dev/null');
    expect(await lab.on('w-1', 'systemctl is-active containerd || :')).toBe('inactive');
    await lab.ok('repair', '--yes');
    await well(lab);
    expect((await lab.ok('plan')).stdout).toContain('Nothing to change');
  });

  test('give pods the name servers behind systemd-resolved when that has come', async () => {
    await lab.on('w-1', RESOLVED);
    const servers = await nameServersAfterBoot('with-resolved');
    expect(await lab.on('w-1', 'grep ^nameserver /etc/resolv.conf')).toBe('nameserver 127.0.0.53');
    expect(servers).toContain('nameserver 192.0.2.53');
  });

  test('start pods when it has gone', async () => {
    await lab.ok('apply', '--yes');
    await lab.on('w-1', 'dpkg --purge systemd-resolved >/dev/null; cp --remove-destination /root/resolv.conf /etc/resolv.conf');
    expect(await nameServersAfterBoot('without-resolved')).toBe(await lab.on('w-1', 'grep ^nameserver /etc/resolv.conf'));
  });

  test('are given back without the shims of another runtime', async () => {
    await lab.on('w-1', OTHER_RUNTIME);
    const runtime = { apiVersion: 'node.k8s.io/v1', kind: 'RuntimeClass', metadata: { name: 'other' }, handler: 'other' };
    await lab.on('cp-1', `echo ${quote(JSON.stringify(runtime))} | ${KUBECTL} create -f -`);
    await startPod('sandboxed', { runtimeClassName: 'other' });
    expect(await lab.on('w-1', OTHER_SHIMS)).toBe('1');
    await lab.ok('reset', '--confirm', lab.name);
    expect(await lab.on('w-1', OTHER_SHIMS)).toBe('0');
  });
});
