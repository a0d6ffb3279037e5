import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { requireHost, requireRecord } from '../../../src/lab/record.ts';
import { CTR } from '../../../src/providers/runtime/containerd/containerd.ts';
import { testLab, WITH_PACKAGES, type TestLab } from '../../helpers/lab.ts';

const IMAGE = 'example.com/bridge-cni:1';
const CONFIG = '/etc/cni/net.d/05-bridge.conflist';
const NODES = ['cp-1', 'w-1'];

/** Builds an image of the host's own shell, sleep and ip, and imports it. */
const BUILD_IMAGE = `set -e; cd "$(mktemp -d)"; mkdir -p root/bin
for name in sh sleep ip; do
  cp -L "$(command -v $name)" root/bin/$name
  cp -L --parents $(ldd root/bin/$name | grep -o '/[^ ]*') root
done
tar -C root -cf layer.tar .
printf '{"architecture":"%s","os":"linux","config":{"Env":["PATH=/bin"]},"rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' "$(dpkg --print-architecture)" "$(sha256sum <layer.tar | cut -c-64)" >config.json
echo '[{"Config":"config.json","RepoTags":["${IMAGE}"],"Layers":["layer.tar"]}]' >manifest.json
tar -cf image.tar manifest.json config.json layer.tar
${CTR} images import --local image.tar`;

/** A minimal CNI plugin: a bridge with a fixed subnet on each node, and a route to the other one. */
function cniManifest(addresses: readonly string[]): string {
  const bridge = { type: 'bridge', bridge: 'pods0', isDefaultGateway: true, hairpinMode: true, ipam: { type: 'host-local', subnet: '%s' } };
  const config = JSON.stringify({ cniVersion: '1.0.0', name: 'pods', plugins: [bridge] });
  const script = `case $NODE in cp-1) own=200 other=201 via=${addresses[1]} ;; *) own=201 other=200 via=${addresses[0]} ;; esac
ip route replace 10.244.$other.0/24 via $via
printf '${config}' 10.244.$own.0/24 >${CONFIG}
exec sleep infinity`;
  const labels = { app: 'bridge-cni' };
  const container = {
    name: 'cni',
    image: IMAGE,
    imagePullPolicy: 'Never',
    command: ['sh', '-ec', script],
    env: [{ name: 'NODE', valueFrom: { fieldRef: { fieldPath: 'spec.nodeName' } } }],
    securityContext: { capabilities: { add: ['NET_ADMIN'] } },
    volumeMounts: [{ name: 'config', mountPath: '/etc/cni/net.d' }],
  };
  const pod = {
    hostNetwork: true,
    terminationGracePeriodSeconds: 0,
    tolerations: [{ operator: 'Exists' }],
    containers: [container],
    volumes: [{ name: 'config', hostPath: { path: '/etc/cni/net.d' } }],
  };
  return JSON.stringify({
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name: 'bridge-cni', namespace: 'kube-system' },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } },
  });
}

describe('a cluster with network.provider: none', () => {
  let lab: TestLab;
  let addresses: string[];
  const edit = async (change: (text: string) => string): Promise<void> => {
    const file = join(lab.directory, 'cluster.yaml');
    await writeFile(file, change(await readFile(file, 'utf8')));
  };
  const statuses = (): Promise<string> => lab.kubectl(`get nodes --no-headers | awk '{ print $1, $2 }'`);
  const checks = async (): Promise<Record<string, string>> =>
    Object.fromEntries(JSON.parse((await lab.ok('verify', '-o', 'json')).stdout).checks.map(({ id, ok }) => [id, ok]));

  beforeAll(async () => {
    lab = await testLab('no-cni', { hosts: 2, flags: ['--offline', ...WITH_PACKAGES] });
    const record = await requireRecord(lab.name);
    addresses = NODES.map((name) => requireHost(record, name).address);
    await edit((text) => `${text}  network: { provider: none, networkPolicy: false }\n`);
    // Pod traffic must pass a host that drops forwarded packets.
    await lab.everywhere('iptables -P FORWARD DROP');
  });
  afterAll(() => lab.down());

  test('is installed with NotReady nodes, and says what comes next', async () => {
    const { stdout, stderr } = await lab.ok('apply', '--yes');
    expect(stdout + stderr).toContain('install a CNI plugin for the pod CIDR');
    expect(await statuses()).toBe('cp-1 NotReady\nw-1 NotReady');
    await lab.ok('plan', '--detailed-exitcode');
    await lab.ok('apply', '--yes');
    const results = await checks();
    expect(results).toMatchObject({ nodes: 'pass', cni: 'warn', encryption: 'pass' });
    expect(results).not.toHaveProperty('pods');
  });

  test('can lose a node and get it back before it has a network', async () => {
    await lab.ok('remove', 'w-1', '--yes');
    await lab.ok('join', 'w-1', '--address', addresses[1]!, '--yes');
    expect(await statuses()).toBe('cp-1 NotReady\nw-1 NotReady');
  });

  test('becomes Ready with a CNI plugin from its add-ons', async () => {
    await lab.everywhere(BUILD_IMAGE);
    await writeFile(join(lab.directory, 'cni.yaml'), cniManifest(addresses));
    await edit((text) => `${text}  addons: { manifests: [cni.yaml] }\n`);
    await lab.ok('apply', '--yes');
    expect(await statuses()).toBe('cp-1 Ready\nw-1 Ready');
    const results = await checks();
    expect(results).toMatchObject({ pods: 'pass', 'pod-network': 'pass', services: 'pass', dns: 'pass' });
    expect(results).not.toHaveProperty('cni');
    await lab.ok('plan', '--detailed-exitcode');
  });

  test('refuses to change to flannel, and keeps the files of the plugin in a reset', async () => {
    await edit((text) => text.replace('provider: none', 'provider: flannel'));
    const { exitCode, stderr } = await lab.slipway('apply', '--yes');
    expect([exitCode, stderr]).toEqual([5, expect.stringContaining('network.provider is flannel, and the cluster was made with none')]);
    await lab.ok('reset', '--confirm', lab.name);
    expect(await lab.everywhere(`ls -d ${CONFIG} /opt/slipway 2>/dev/null || :`)).toEqual({ 'cp-1': CONFIG, 'w-1': CONFIG });
  });
});
