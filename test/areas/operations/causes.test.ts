import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test } from '@jest/globals';
import { requireHost, requireRecord } from '../../../src/lab/record.ts';
import { CNI_CONFIG } from '../../../src/providers/network/flannel/cni-config.ts';
import { killedAt, whenDone } from '../../helpers/apply.ts';
import { well } from '../../helpers/installed-lab.ts';
import { losePower, testLab, WITH_PACKAGES, type TestLab } from '../../helpers/lab.ts';

const bridge = (name: string) => ({
  ...{ cniVersion: '1.0.0', name, type: 'bridge', bridge: name, isGateway: true },
  ipam: { type: 'host-local', subnet: '198.51.100.0/24' },
});

const WEBHOOK = `{ apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: { name: guard }, webhooks: [{
  name: guard.example.com, admissionReviewVersions: [v1], sideEffects: None, failurePolicy: Fail, clientConfig: { url: 'https://127.0.0.1:1/' },
  rules: [{ apiGroups: ['*'], apiVersions: ['*'], operations: [UPDATE], resources: [leases, nodes/status] }] }] }`;

describe('a cluster of one control plane and one worker', () => {
  let lab: TestLab;
  let clusterFile: string;
  let text: string;

  beforeAll(async () => {
    lab = await testLab('causes', { hosts: 2, flags: ['--offline', ...WITH_PACKAGES] });
    clusterFile = join(lab.directory, 'cluster.yaml');
    text = await readFile(clusterFile, 'utf8');
  });
  afterEach(() => writeFile(clusterFile, text));
  afterAll(() => lab.down());

  const writeCni = (host: string, file: string, config: object) =>
    lab.on(host, `mkdir -p /etc/cni/net.d && echo '${JSON.stringify(config)}' >/etc/cni/net.d/${file}`);
  const problems = async () => JSON.parse((await lab.slipway('status', '-o', 'json')).stdout).problems;
  const podAddresses = async () => (await lab.kubectl('get pods -A -o jsonpath={.items[*].status.podIP}')).split(' ');

  test('is refused a CNI configuration that sorts first, and installed beside one that sorts last', async () => {
    await writeCni('w-1', '00-old.json', bridge('old'));
    const { exitCode, stderr } = await lab.slipway('apply', '--yes');
    expect([exitCode, stderr]).toEqual([5, expect.stringMatching(/00-old\.json \[PREFLIGHT_LEFTOVERS\]/)]);
    await lab.on('w-1', 'rm /etc/cni/net.d/00-old.json');

    for (const host of ['cp-1', 'w-1']) await writeCni(host, '87-podman-bridge.conf', bridge('podman'));
    await lab.ok('apply', '--yes');
    expect((await podAddresses()).filter((address) => !address.startsWith('10.244.'))).toEqual([]);
    await lab.ok('plan', '--detailed-exitcode');
  });

  test('names a CNI configuration that has taken over, and does not call the address that it gave out', async () => {
    await writeCni('w-1', '00-old.json', bridge('old'));
    const found = await problems();
    const { checks } = JSON.parse((await lab.slipway('verify', '--deep', '-o', 'json')).stdout);
    await lab.on('w-1', 'rm /etc/cni/net.d/00-old.json');
    expect(found).toContainEqual(
      expect.objectContaining({ severity: 'error', hosts: ['w-1'], what: expect.stringContaining('00-old.json') }),
    );
    expect(checks).toContainEqual(expect.objectContaining({ id: 'pods', ok: 'fail', message: expect.stringContaining('198.51.100.') }));
    expect(checks.find(({ id }: { id: string }) => id === 'pod-network').data.pairs).toEqual([{ from: 'cp-1', to: 'cp-1', ok: true }]);
  });

  test('keeps its Corefile when CoreDNS rejects a new one, and shows the message of CoreDNS', async () => {
    const dns = () => lab.kubectl('-n kube-system get configmaps,pods -o jsonpath="{.items[*].data.Corefile} {.items[*].metadata.name}"');
    const before = await dns();
    await writeFile(clusterFile, `${text}  addons: { coredns: { corefile: ".:1053 {\\nhealth\\nready\\nnonsense\\n}\\n" } }\n`);
    const { exitCode, stderr } = await lab.slipway('apply', '--yes');
    expect([exitCode, stderr]).toEqual([1, expect.stringContaining("Unknown directive 'nonsense'")]);
    expect(await dns()).toBe(before);
  });

  test('restarts a daemon that was started with an edited configuration', async () => {
    const process = () => lab.on('w-1', 'systemctl show -P MainPID containerd');
    await lab.on('w-1', "echo '# edited' >>/etc/containerd/config.toml && systemctl restart containerd");
    const edited = await process();
    const { exitCode, stdout } = await lab.slipway('status', '--drift');
    expect([exitCode, stdout]).toEqual([2, expect.stringContaining('was started with an edited /etc/containerd/config.toml')]);
    await lab.ok('repair', '--yes');
    expect(await process()).not.toBe(edited);
    await lab.ok('status', '--drift');
  });

  test('rolls a bad flag back at boot when the power fails in the middle of the change', async () => {
    const unit = () => lab.on('cp-1', 'cat /etc/systemd/system/kube-apiserver.service');
    const before = await unit();
    await writeFile(clusterFile, `${text}  components: { kube-apiserver: { args: { max-requests-inflight: many } } }\n`);
    expect(await killedAt(lab, ['apply', '--yes'], whenDone('cp-1/kube-apiserver/unit'))).toBe('SIGKILL');
    expect(await unit()).toContain('many');
    await losePower(lab, 'cp-1');
    await writeFile(clusterFile, text);
    expect(await unit()).toBe(before);
    await well(lab);
    await lab.ok('plan', '--detailed-exitcode');
    expect(await lab.on('cp-1', "find /etc/systemd -name 'slipway-rollback*'")).toBe('');
    // No pod has started on the network of the other configuration while flanneld was coming up.
    expect(await lab.on('cp-1', `ip -br link | grep -c ^podman; grep -c cni0 ${CNI_CONFIG}`)).toBe('0\n1');
  });

  test('names a webhook that blocks the control plane first, with the command that removes it', async () => {
    const { checks } = JSON.parse((await lab.slipway('verify', '-o', 'json')).stdout);
    expect(checks.find(({ id }: { id: string }) => id === 'admission')).toMatchObject({ ok: 'pass' });
    await lab.kubectl(`apply -f - <<'END'\n${WEBHOOK}\nEND`);
    await lab.on('cp-1', 'systemctl restart kube-controller-manager');
    const [first] = await problems();
    await lab.kubectl('delete validatingwebhookconfiguration/guard');
    expect(first).toMatchObject({
      severity: 'error',
      next: expect.stringContaining('kubectl delete validatingwebhookconfiguration/guard'),
    });
    await well(lab);
  });

  test('does not switch a node to a load balancer that rejects it, and names the load balancer', async () => {
    const record = await requireRecord(lab.name);
    const [server, worker] = ['cp-1', 'w-1'].map((name) => requireHost(record, name).address);
    const timeouts = 'timeout connect 2s\n timeout client 1h\n timeout server 1h';
    const config = `listen api\n bind :7443\n ${timeouts}\n tcp-request connection reject if { src ${worker} }\n server cp-1 ${server}:6443`;
    await lab.on('w-1', `echo '${config}' >/etc/haproxy/haproxy.cfg && systemctl restart haproxy`);
    const node = () => lab.on('w-1', 'systemctl show -P MainPID kubelet flanneld kube-proxy; grep server: /etc/kubernetes/kubelet.conf');
    const before = await node();
    await writeFile(clusterFile, `${text}  api: { endpoint: { host: ${worker}, port: 7443, noticeSeconds: 1 } }\n`);
    const { exitCode, stderr } = await lab.slipway('apply', '--yes');
    expect([exitCode, stderr]).toEqual([1, expect.stringMatching(/^error w-1: .*the load balancer at /m)]);
    expect(await node()).toBe(before);
  });
});
