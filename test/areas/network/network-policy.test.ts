import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { pinnedImageTag } from '../../../src/artifacts/catalog.ts';
import { sh } from '../../../src/base/quote.ts';
import { KUBECTL } from '../../../src/components/topology.ts';
import { requireHost, requireRecord } from '../../../src/lab/record.ts';
import { readyAgain } from '../../helpers/installed-lab.ts';
import { losePower, testLab, WITH_PACKAGES, type TestLab } from '../../helpers/lab.ts';

/** Name, then namespace and node. Each listens on two ports. */
const PODS: Record<string, [string, string]> = {
  db: ['shop', 'w-1'],
  neighbor: ['shop', 'w-1'],
  web: ['shop', 'w-2'],
  batch: ['shop', 'w-2'],
  monitor: ['ops', 'w-2'],
  jailed: ['ops', 'w-1'],
};

const pod = (name: string, [namespace, node]: [string, string]): string => `apiVersion: v1
kind: Pod
metadata: { name: ${name}, namespace: ${namespace}, labels: { app: ${name} } }
spec:
  nodeName: ${node}
  terminationGracePeriodSeconds: 0
  containers:
${[1053, 1054].map((port) => `    - { name: port-${port}, image: '${pinnedImageTag('image-coredns')}', command: [/coredns, -dns.port, '${port}'] }`).join('\n')}`;

const objects = (excepted: string): string[] => [
  ...['shop', 'ops'].flatMap((name) => [
    `{ apiVersion: v1, kind: Namespace, metadata: { name: ${name} } }`,
    `{ apiVersion: v1, kind: ServiceAccount, metadata: { name: default, namespace: ${name} } }`,
  ]),
  ...Object.entries(PODS).map(([name, place]) => pod(name, place)),
  '{ apiVersion: v1, kind: Service, metadata: { name: db, namespace: shop }, spec: { selector: { app: db }, clusterIP: 10.96.0.50, ports: [{ port: 1053 }] } }',
  '{ apiVersion: v1, kind: Service, metadata: { name: empty, namespace: shop }, spec: { selector: { app: none }, clusterIP: 10.96.0.51, ports: [{ port: 1053 }] } }',
  `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: protect-db, namespace: shop }
spec:
  podSelector: { matchLabels: { app: db } }
  ingress:
    - { from: [{ podSelector: { matchLabels: { app: web } } }], ports: [{ port: 1053 }] }
    - { from: [{ namespaceSelector: { matchLabels: { kubernetes.io/metadata.name: ops } } }], ports: [{ port: 1054 }] }`,
  `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: jail, namespace: ops }
spec:
  podSelector: { matchLabels: { app: jailed } }
  policyTypes: [Egress]
  egress:
    - { to: [{ namespaceSelector: {}, podSelector: { matchLabels: { app: web } } }], ports: [{ port: 1053 }] }
    - { to: [{ ipBlock: { cidr: 0.0.0.0/0, except: [${excepted}/32] } }], ports: [{ port: 22 }] }`,
];

/** `FROM TO PORT`: what the policies allow, and what they deny. */
const ALLOWED = ['web db 1053', 'web db-service 1053', 'monitor db 1054', 'batch web 1054', 'jailed web 1053', 'jailed cp-1 22'];
const DENIED = [
  ...['web db 1054', 'batch db 1053', 'batch db-service 1053', 'neighbor db 1053', 'neighbor db-service 1053', 'monitor db 1053'],
  ...['jailed web 1054', 'jailed batch 1053', 'jailed db 1054', 'jailed w-2 22', 'jailed w-1 10250'],
];

describe('NetworkPolicy', () => {
  let lab: TestLab;
  let clusterFile: string;
  let hosts: Record<string, string>;

  const setNetwork = (fields: string) => writeFile(join(lab.directory, 'cluster.yaml'), `${clusterFile}  network: { ${fields} }\n`);

  /** Prints `connected`, or the reason why not. */
  const connect = (from: string, address: string, port: string): Promise<string> =>
    lab.on(
      PODS[from]![1],
      `pid=$(crictl inspectp -o go-template --template '{{.info.pid}}' $(crictl pods -q --state ready --name '^${from}$') 2>&1) || exit 0
nsenter --net=/proc/$pid/ns/net timeout 3 bash -c ': </dev/tcp/${address}/${port} && echo connected' 2>&1 || :`,
    );

  async function reachable(): Promise<string[]> {
    const pods = await lab.kubectl('get pods -A -o custom-columns=:.metadata.name,:.status.podIP --no-headers');
    const addresses = { ...hosts, 'db-service': '10.96.0.50', ...Object.fromEntries(pods.split('\n').map((line) => line.split(/ +/))) };
    const reached = [];
    for (const way of [...ALLOWED, ...DENIED]) {
      const [from, to, port] = way.split(' ') as [string, string, string];
      if ((await connect(from, addresses[to], port)) === 'connected') reached.push(way);
    }
    return reached;
  }

  /** Pods start, and rules follow them, asynchronously. */
  async function expectReachable(ways: string[]): Promise<void> {
    const deadline = Date.now() + 180_000;
    let reached = await reachable();
    while (String(reached) !== String(ways) && Date.now() < deadline) reached = await reachable();
    expect(reached).toEqual(ways);
  }

  async function reboot(): Promise<void> {
    await losePower(lab, 'w-1', 'w-2');
    await Promise.all(['w-1', 'w-2'].map((node) => readyAgain(lab, node)));
  }

  beforeAll(async () => {
    lab = await testLab('policy', { flags: WITH_PACKAGES });
    const record = await requireRecord(lab.name);
    hosts = Object.fromEntries(['cp-1', 'w-1', 'w-2'].map((name) => [name, requireHost(record, name).address]));
    clusterFile = await readFile(join(lab.directory, 'cluster.yaml'), 'utf8');
    await setNetwork('networkPolicy: false');
    await lab.ok('apply', '--yes');
    await lab.on('cp-1', `${sh`printf %s ${objects(hosts['w-2']!).join('\n---\n')}`} | ${KUBECTL} apply --server-side -f -`);
  });
  afterAll(() => lab.down());

  test('that is not enforced is a problem in status', async () => {
    await expectReachable([...ALLOWED, ...DENIED]);
    const { exitCode, stdout } = await lab.slipway('status', '--exit-code');
    expect([exitCode, stdout]).toEqual([2, expect.stringContaining('ops/jail, shop/protect-db')]);
  });

  test('is listed in the plan that starts to enforce it, and enforced across nodes', async () => {
    await setNetwork('');
    const { stdout, stderr } = await lab.ok('plan');
    expect(stdout + stderr).toContain('2 NetworkPolicy objects will start to be enforced: ops/jail, shop/protect-db');
    await lab.ok('apply', '--yes');
    await expectReachable(ALLOWED);
    await lab.ok('status', '--exit-code');
  });

  test('does not let allowed traffic bypass the host’s firewall or kube-proxy', async () => {
    const rule = 'INPUT -i cni0 -p tcp --dport 22 -j REJECT';
    expect(await connect('web', hosts['w-2']!, '22')).toBe('connected');
    await lab.on('w-2', `iptables -w -A ${rule}`);
    expect(await connect('web', hosts['w-2']!, '22')).toContain('refused');
    await lab.on('w-2', `iptables -w -D ${rule}`);
    expect(await connect('web', '10.96.0.51', '1053')).toContain('refused');
  });

  test('fails verify on a node where kube-router has stopped, until repair', async () => {
    await lab.on('w-1', 'systemctl stop kube-router');
    const { checks } = JSON.parse((await lab.slipway('verify', '--wait', '5', '-o', 'json')).stdout);
    expect(checks).toContainEqual(
      expect.objectContaining({ id: 'network-policy', ok: 'fail', message: expect.stringMatching(/^w-1: NetworkPolicy is not enforced/) }),
    );
    await lab.ok('repair', '--yes');
    expect(await lab.on('w-1', 'systemctl is-active kube-router')).toBe('active');
  });

  test('is enforced after a reboot', async () => {
    await reboot();
    await expectReachable(ALLOWED);
  });

  test('is enforced with kube-proxy in nftables mode, also after a reboot', async () => {
    await setNetwork('proxy: { mode: nftables }');
    await lab.ok('apply', '--yes');
    await expectReachable(ALLOWED);
    await reboot();
    await expectReachable(ALLOWED);
  });

  test('leaves no rules when it is turned off', async () => {
    await setNetwork('proxy: { mode: nftables }, networkPolicy: false');
    await lab.ok('apply', '--yes');
    await expectReachable([...ALLOWED, ...DENIED]);
    const left = await lab.everywhere('iptables-save | grep -E "ROUTER|NWPLCY|POD-FW|POLICY"; ipset list -name; pgrep kube-router || :');
    expect(Object.values(left)).toEqual(['', '', '']);
    await lab.ok('plan', '--detailed-exitcode');
  });
});
