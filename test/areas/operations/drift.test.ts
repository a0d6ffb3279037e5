import { appendFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { LEASES } from '../../../src/providers/network/flannel/flanneld.ts';
import { DELETED, repaired, MIXTURE } from '../../helpers/hands.ts';
import { installedLab } from '../../helpers/installed-lab.ts';
import type { TestLab } from '../../helpers/lab.ts';
import { callServer, startServer } from '../../helpers/server-pod.ts';

const UNITS = 'containerd kubelet kube-proxy flanneld api-endpoint slipway-forwarding';
const started = `systemctl show -p Id -p ActiveEnterTimestampMonotonic -p MainPID ${UNITS.split(' ')
  .map((unit) => `${unit}.service`)
  .join(' ')} | paste -sd' '`;
const written = `find /etc /opt/slipway /var/lib/slipway -printf '%p %C@\\n' | grep -v -e '^/etc/cni/net.d ' | sort | sha256sum`;

/** Everything that hands do to a worker, each with what the report must name. */
const HANDS: readonly [command: string, line: RegExp][] = [
  ['echo "# mine" >>/etc/systemd/system/flanneld.service', /write \S*flanneld.service +content differs/],
  ['rm /etc/kubernetes/pki/kubelet-server.crt', /write \S*kubelet-server.crt +missing/],
  ['systemctl stop kube-proxy', /start kube-proxy.service +is inactive/],
  ['systemctl disable --quiet containerd', /start containerd.service +not enabled/],
  ['sysctl -qw net.ipv4.ip_forward=0', /set kernel parameters +net.ipv4.ip_forward is 0, should be 1/],
  ['chmod 0644 /etc/kubernetes/kubelet.conf', /write \S*kubelet.conf +mode 0644, should be 0600/],
  ['chown daemon: /etc/kubernetes/proxy.conf', /write \S*proxy.conf +owner daemon:daemon, should be root:root/],
  ['f=$(readlink -f /opt/slipway/bin/kube-proxy) && cp -p /bin/true $f.new && mv $f.new $f', /deliver kube-proxy \S+ +missing or changed/],
];

describe('drift', () => {
  let lab: TestLab;
  beforeAll(async () => {
    lab = await installedLab('trio');
  });
  afterAll(() => lab.down());

  test('is not there after an installation', async () => {
    const { stdout } = await lab.ok('status', '--drift');
    expect(stdout).toContain('No drift');
    const { stderr } = await lab.ok('repair', '--yes');
    expect(stderr).toContain('Nothing to repair');
  });

  test('is shown line by line, and mended alone', async () => {
    await lab.on('w-1', HANDS.map(([command]) => command).join('\n'));
    const before = {
      own: await lab.on('w-1', started),
      'cp-1': await lab.on('cp-1', `${started}; ${written}`),
      'w-2': await lab.on('w-2', `${started}; ${written}`),
    };

    const status = await lab.slipway('status', '--drift');
    expect(status.exitCode).toBe(2);
    for (const [, line] of HANDS) expect(status.stdout).toMatch(line);
    expect(status.stdout).not.toMatch(/^(cp-1|w-2) .* (content differs|missing|is inactive)/m);

    await lab.ok('repair', '--yes');
    expect((await lab.ok('status', '--drift')).stdout).toContain('No drift');
    expect(await lab.on('cp-1', `${started}; ${written}`)).toBe(before['cp-1']);
    expect(await lab.on('w-2', `${started}; ${written}`)).toBe(before['w-2']);
    const processes = (text: string) =>
      Object.fromEntries([...text.matchAll(/MainPID=(\d+) Id=(\S+?)\.service/g)].map(([, pid, unit]) => [unit, pid]));
    const [was, is] = [processes(before.own), processes(await lab.on('w-1', started))];
    expect(Object.keys(was).filter((unit) => was[unit] !== is[unit])).toEqual(['kube-proxy']);
    await lab.ok('verify');
  });

  test.each([
    ['deleted', DELETED],
    ['a mixture of all else, and a repair that is killed', MIXTURE],
  ])('of every file, link and directory of a control plane and a worker is repaired: %s', (_, hands) => repaired(lab, hands));

  test('of a file that nobody may replace is named with its path, and mended when somebody may', async () => {
    await lab.on('w-1', 'chmod 0644 /etc/kubernetes/pki/flannel-node.key && chattr +i /etc/kubernetes/pki/flannel-node.key');
    const { exitCode, stderr } = await lab.slipway('repair', '--yes');
    expect([exitCode, stderr]).toEqual([
      1,
      expect.stringMatching(
        /could not write \S+flannel-node.key: .*\[PATH_PROTECTED\][^]*lsattr -d \/etc\/kubernetes\/pki\/flannel-node.key/,
      ),
    ]);
    expect(await lab.on('w-1', 'chattr -i /etc/kubernetes/pki/flannel-node.key; ls -A /etc/kubernetes/pki | grep slipway-new || :')).toBe(
      '',
    );
    await lab.ok('repair', '--yes');
  });

  test('of units that only look after others is warned of, and they are started, also where a file is gone: their own, or of what they need', async () => {
    const companions = ['etcd-defrag.timer', 'kube-apiserver-fence.service', 'slipway-certificates.timer'];
    const gone = 'etcd-defrag.service kube-apiserver.service slipway-certificates.timer';
    await lab.on('cp-1', `systemctl stop ${companions.join(' ')} && cd /etc/systemd/system && rm ${gone} && systemctl daemon-reload`);
    const { stdout } = await lab.slipway('status');
    for (const name of companions) expect(stdout).toContain(name);

    await lab.ok('repair', '--yes');
    expect(await lab.on('cp-1', `systemctl is-active ${companions.join(' ')}`)).toBe('active\nactive\nactive');
  });

  test('of a pod network that was cleaned away, as forums advise, is mended under pods that go on running', async () => {
    const address = await startServer(lab, 'server');
    await lab.on('w-1', 'ip link delete cni0; rm -r /var/lib/cni /run/flannel; mv /etc/cni /tmp/cni');
    await lab.on('w-2', 'rm /run/containerd/containerd.sock');
    await expect(callServer(lab, address)).rejects.toThrow();
    await lab.on('cp-1', 'ip route flush root 10.244.0.0/16');

    await lab.ok('repair', '--yes');
    await callServer(lab, address);
    expect(await lab.kubectl('get pod server -o jsonpath={..restartCount}')).toBe('0');
    // The plugins take the file for one of their own.
    expect(await lab.on('w-1', `ls ${LEASES}`)).toMatch(new RegExp(`^${address}$`, 'm'));
    await lab.kubectl('delete pod server');
    expect(await lab.on('w-1', `ls ${LEASES}`)).not.toMatch(new RegExp(`^${address}$`, 'm'));
  });

  test('that has made a node NotReady is mended, and the node is given the time to tell so', async () => {
    await lab.on('w-1', 'systemctl stop containerd');
    await lab.kubectl('wait --for=condition=Ready=False node/w-1 --timeout=120s');
    await lab.ok('repair', '--yes');
    await lab.kubectl('wait --for=condition=Ready node/w-1 --timeout=0');
  });

  test('a node that was deleted from the API is registered again, and its pods talk', async () => {
    await lab.kubectl('delete node w-1');
    // By hand that is half of it: flanneld goes on with a lease that nobody else knows of.
    await lab.on('w-1', 'systemctl restart kubelet');
    await lab.kubectl('wait --for=create node/w-1 --timeout=60s');
    const status = await lab.slipway('status', '--drift');
    expect([status.exitCode, status.stdout]).toEqual([2, expect.stringContaining('register the node w-1 again')]);
    // It verifies as well: a node was away.
    await lab.ok('repair', '--yes');
    expect((await lab.ok('status', '--drift')).stdout).toContain('No drift');
  });

  test('a worker that was installed anew is refused until its new key is known, and then made what it was', async () => {
    await lab.ok('reset', '--limit', 'w-1', '--confirm', lab.name);
    const anew = await lab.on(
      'w-1',
      "rm /etc/ssh/ssh_host_* && ssh-keygen -A >/dev/null && systemctl restart ssh; hostname -I; cut -d' ' -f1,2 /etc/ssh/ssh_host_ed25519_key.pub",
    );
    const refused = await lab.slipway('repair', '--yes');
    expect([refused.exitCode, refused.stderr]).toEqual([4, expect.stringMatching(/host key of w-1 .* has changed/)]);

    const [address, key] = anew.split(/ .*\n|\n/) as [string, string];
    const known = join(lab.directory, 'known_hosts');
    await execa('ssh-keygen', ['-R', address, '-f', known]);
    await appendFile(known, `${address} ${key}\n`);

    const status = await lab.slipway('status', '--drift');
    expect([status.exitCode, status.stdout]).toEqual([2, expect.stringMatching(/w-1 +start kubelet.service +new/)]);
    await lab.ok('repair', '--yes');
    expect((await lab.ok('status', '--drift')).stdout).toContain('No drift');
  });
});
