import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { OPENED_PORTS } from '../../../src/components/forwarding.ts';
import { STATE_BEHIND } from '../../../src/view/backups.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';
import { withRoles } from '../../helpers/roles.ts';

const INSTALLED = ['network: { flannel: { store: etcd } }', 'addons: { coredns: { nodeLocalCache: true } }'];
const PENDING = [
  'network: { flannel: { store: etcd, backend: wireguard, mtu: 1300 }, proxy: { mode: nftables } }',
  'api: { endpoint: { host: nobody.example.com } }',
];

let lab: TestLab;
let text: string;
const wanting = (spec: readonly string[], without: readonly string[] = []): Promise<void> => {
  const hosts = withRoles(text, Object.fromEntries(without.map((name) => [name, undefined])));
  return writeFile(join(lab.directory, 'cluster.yaml'), hosts + spec.map((line) => `  ${line}\n`).join(''));
};
const drift = async (): Promise<unknown> =>
  (JSON.parse((await lab.slipway('status', '--drift', '-o', 'json')).stdout) as { drift: unknown }).drift;

beforeAll(async () => {
  lab = await testLab('soak-pending', { hosts: 3, controlPlanes: 2 });
  text = await readFile(join(lab.directory, 'cluster.yaml'), 'utf8');
  await wanting(INSTALLED, ['w-1']);
  await lab.ok('apply', '--yes');
});
afterAll(() => lab.down());

describe('while the cluster file has another network, and a host that has not joined', () => {
  beforeAll(() => wanting(PENDING));

  test('nothing is drift, and repair mends what the nodes have', async () => {
    expect(await drift()).toEqual([]);
    await lab.on('cp-2', 'systemctl stop api-endpoint');
    expect((await lab.ok('repair', '--yes')).stderr).toContain('slipway apply');
    expect(await lab.on('cp-2', 'systemctl is-active api-endpoint')).toBe('active');
  });

  test('the certificates of the load balancers on the nodes are renewed with the others', async () => {
    expect((await lab.ok('certs', 'renew', '--yes', '-v')).stderr).toMatch(/issue .* for cp-2 .*api-endpoint/);
  });

  test('a worker joins as the others are', async () => {
    const { stderr } = await lab.ok('join', 'w-1', '--yes');
    expect(stderr).toContain('Every node can reach the API: 127.0.0.1:6444');
    expect(await lab.on('w-1', 'cat /sys/class/net/flannel.1/mtu; pgrep -ax kube-proxy')).toMatch(/^1450\n.*--proxy-mode=iptables/);
    expect((await lab.ok('status')).stdout).toContain(' is healthy');
  });

  test('a control plane leaves, and firewalls go on letting in the tunnel and the DNS cache', async () => {
    await lab.ok('remove', 'cp-2', '--yes');
    expect(await lab.on('w-1', `cat ${OPENED_PORTS}`)).toMatch(/(?=[^]* udp 8472$)(?=[^]* udp 53$)/m);
  });

  test('it is not added to etcd by repair when its line is back, though it was added once', async () => {
    await wanting(INSTALLED);
    for (const verb of ['join', 'remove']) await lab.ok(verb, 'cp-2', '--yes');
    await wanting(INSTALLED);
    expect(await drift()).toEqual([]);
  });

  test('what is applied then takes effect', async () => {
    await wanting(['network: { flannel: { store: etcd, mtu: 1300 } }', INSTALLED[1]!], ['cp-2']);
    await lab.ok('apply', '--yes');
    expect(await lab.on('w-1', 'cat /sys/class/net/flannel.1/mtu')).toBe('1300');
  });
});

describe('what comes into the cluster file, and leaves it', () => {
  const also = (...spec: string[]): Promise<void> =>
    wanting(['network: { flannel: { store: etcd, mtu: 1300 } }', INSTALLED[1]!, ...spec], ['cp-2']);
  const backupFor = async (identity: string): Promise<string> => `backup: { recipients: [${await identityToRecipient(identity)}] }`;
  const MIRROR = 'runtime: { registryMirrors: [{ registry: docker.io, endpoints: [https://mirror.example.com] }] }';
  const HOSTS_FILE = '/etc/containerd/certs.d/docker.io/hosts.toml';

  test('is no drift the first time or the second, and a file that somebody makes of ours afterwards stays', async () => {
    const wishes = [await backupFor(await generateX25519Identity()), MIRROR];
    for (const spec of [wishes, [], wishes, []]) {
      await also(...spec);
      expect([spec, await drift()]).toEqual([spec, []]);
      await lab.ok('apply', '--yes');
      if (spec === wishes) await lab.on('w-1', `cp ${HOSTS_FILE} /root/`);
    }
    await lab.on('w-1', `install -D /root/hosts.toml ${HOSTS_FILE}`);
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
  });

  test('other recipients that a failed run has brought get the state directory from the next one, which has nothing to do', async () => {
    await also(await backupFor(await generateX25519Identity()));
    await lab.ok('apply', '--yes');
    const identity = await generateX25519Identity();
    await also(await backupFor(identity), 'components: { kube-proxy: { args: { metrics-bind-address: nowhere } } }');
    expect((await lab.slipway('apply', '--yes')).exitCode).toBe(1);
    await also(await backupFor(identity));
    expect((await lab.ok('status')).stdout).toContain(STATE_BEHIND);

    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
    await lab.on('cp-1', `echo ${identity} | /opt/slipway/bin/age -d -i - /var/lib/slipway/state/*.age >/dev/null`);
    expect((await lab.ok('status')).stdout).not.toContain(STATE_BEHIND);
  });

  test('a copy for recipients that the hosts do not have yet is warned of', async () => {
    await also(await backupFor(await generateX25519Identity()));
    await lab.ok('state', 'push');
    expect((await lab.ok('status')).stdout).toContain(STATE_BEHIND);
    await lab.ok('apply', '--yes');
    expect((await lab.ok('status')).stdout).not.toContain(STATE_BEHIND);
  });
});

describe('what a run has begun and not finished', () => {
  test('is seen: a daemon that runs the program which was replaced', async () => {
    const started = 'systemctl show -P InvocationID kube-proxy';
    const before = await lab.on('w-1', `cd /opt/slipway/kube-proxy/*/ && cp -p kube-proxy new && mv new kube-proxy && ${started}`);
    expect((await lab.ok('repair', '--yes')).stderr).toContain('runs a program that was replaced');
    expect(await lab.on('w-1', started)).not.toBe(before);
    expect(await drift()).toEqual([]);
  });

  test('and a timer whose file systemd has not read', async () => {
    await lab.on('cp-1', 'touch /etc/systemd/system/slipway-backup.timer');
    expect((await lab.ok('apply', '--yes')).stderr).toContain('systemd has not read the changed timer');
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
  });
});
