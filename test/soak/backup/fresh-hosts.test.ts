import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { pinnedImageTag } from '../../../src/artifacts/catalog.ts';
import { KUBECTL } from '../../../src/components/topology.ts';
import { powerOff } from '../../../src/lab/index.ts';
import { installClient, startClients } from '../../helpers/api-client.ts';
import { killedAt, whenDone } from '../../helpers/apply.ts';
import { replaceHost } from '../../helpers/fresh-host.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';
import { refused } from '../../helpers/refused.ts';

const SERVERS = ['cp-1', 'cp-2', 'cp-3'];
const WORKERS = ['w-1', 'w-2'];
const PASSPHRASE = 'correct horse battery staple';

/** A pod on each worker that answers over HTTP, behind a Service. */
const WEB = `{ apiVersion: v1, kind: ConfigMap, metadata: { name: web }, data: { Corefile: ".:1053 {\\n health :8080\\n}" } }
---
{ apiVersion: v1, kind: Service, metadata: { name: web }, spec: { selector: { app: web }, ports: [{ port: 80, targetPort: 8080 }] } }
---
{ apiVersion: apps/v1, kind: DaemonSet, metadata: { name: web }, spec: { selector: { matchLabels: { app: web } }, template: { metadata: { labels: { app: web } }, spec: {
  automountServiceAccountToken: true,
  containers: [{ name: web, image: '${pinnedImageTag('image-coredns')}', args: [-conf, /web/Corefile], readinessProbe: { httpGet: { path: /health, port: 8080 } }, volumeMounts: [{ name: web, mountPath: /web }] }],
  volumes: [{ name: web, configMap: { name: web } }] } } } }`;

/** The pods of a node as its runtime has them, and when that was started. */
const RUNNING = 'crictl ps -q --name web; systemctl show -p ActiveEnterTimestampMonotonic containerd';
/** Of the workload: the cluster's own pods start anew. */
const TOKEN = 'cd /var/lib/kubelet/pods/*/containers/web && cat ../../volumes/kubernetes.io~projected/kube-api-access-*/token';
const OBJECTS = "get secrets,daemonsets,pods,nodes,serviceaccounts,services -o jsonpath='{.items[*].metadata.uid}'";

describe('a cluster that has lost all its control planes with their disks', () => {
  let lab: TestLab;
  let clusterFile: string;
  let text: string;
  let web: string;
  /** What must be the same afterwards. */
  let before: { objects: string; running: string[]; tokens: string[] };
  beforeAll(async () => {
    const env = { SLIPWAY_BACKUP_PASSPHRASE: PASSPHRASE, SLIPWAY_STATE_PASSPHRASE: 'staple battery horse correct' };
    // The fourth is there for the day on which the others are not.
    lab = await testLab('fresh-hosts', { hosts: 6, controlPlanes: 4, env });
    clusterFile = join(lab.directory, 'cluster.yaml');
    text = (await readFile(clusterFile, 'utf8')).replace(/^.*name: cp-4,.*\n/m, '');
    await writeFile(clusterFile, text);
    await lab.ok('apply', '--yes');
    await lab.ok('state', 'encrypt');
    await lab.ok('certs', 'renew', 'cp-1/etcd-peer', '--yes');
    await lab.kubectl(`apply -f - <<'END'\n${WEB}\nEND`);
    await lab.kubectl('create secret generic hidden --from-literal=word=found');
    await lab.kubectl('rollout status daemonset web --timeout=120s');
    web = await lab.kubectl("get service web -o jsonpath='{.spec.clusterIP}'");
    await installClient(lab, 'w-1');
    await lab.ok('backup', '--output', 'all.backup');
    before = { objects: await lab.kubectl(OBJECTS), running: await onWorkers(RUNNING), tokens: await onWorkers(TOKEN) };
    await lab.kubectl('create configmap later');
  });
  afterAll(() => lab.down());

  const onWorkers = (command: string): Promise<string[]> => Promise.all(WORKERS.map((host) => lab.on(host, command)));

  /** Restores the cluster while pods are asked through their Service, and looks at it on a control plane. */
  async function restored(from: string, lose: () => Promise<void>): Promise<void> {
    const kubectl = (command: string): Promise<string> => lab.on(from, `${KUBECTL} ${command}`);
    const clients = await startClients(lab, 'w-1', web);
    await lose();
    const begun = Date.now();
    await lab.ok('restore', 'all.backup', '--confirm', lab.name);
    const took = Math.round((Date.now() - begun) / 1000);
    const [{ requests, failed } = { requests: 0, failed: [] }] = await clients.end();
    process.stderr.write(`restored on ${from} in ${took} s: ${failed.length} of ${requests} requests to pods failed\n`);
    expect(failed).toEqual([]);

    expect(await kubectl(OBJECTS)).toBe(before.objects);
    expect(Buffer.from(await kubectl('get secret hidden -o jsonpath="{.data.word}"'), 'base64').toString()).toBe('found');
    expect(await kubectl('get configmap later --ignore-not-found')).toBe('');
    await kubectl(`wait --for=condition=Ready --timeout=1s ${WORKERS.map((name) => `node/${name}`).join(' ')}`);
    expect(await onWorkers(RUNNING)).toEqual(before.running);
    for (const token of before.tokens) {
      const review = `{ apiVersion: authentication.k8s.io/v1, kind: TokenReview, spec: { token: '${token}' } }`;
      expect(await kubectl(`create -o jsonpath='{.status.authenticated}' -f - <<'END'\n${review}\nEND`)).toBe('true');
    }
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
  }

  test('is as it was on hosts installed anew, and nobody who asks its pods has noticed', async () => {
    await restored('cp-1', async () => {
      for (const host of SERVERS) await replaceHost(lab, host);
      await refused(lab, ['apply --yes', `apply --yes --limit ${SERVERS.join(',')}`, 'repair --yes'], { code: 'ETCD_DATA_GONE' });
      for (const lost of ['cluster.yaml', 'cluster.lock', `${lab.name}.state`]) await rm(join(lab.directory, lost), { recursive: true });
      await lab.on('cp-2', 'mkdir /var/lib/etcd && mount -t tmpfs -o size=64m none /var/lib/etcd');
      const { exitCode, stderr } = await lab.slipway('restore', 'all.backup', '--confirm', lab.name);
      expect([exitCode, stderr]).toEqual([5, expect.stringContaining('cp-2: 64 MiB free for /var/lib/etcd')]);
      await lab.on('cp-2', 'umount /var/lib/etcd');
    });
    expect(await readFile(clusterFile, 'utf8')).toBe(text);
  });

  test('goes on with a single control plane, which has another address, also after an interruption', async () => {
    await lab.ok('state', 'encrypt');
    await restored('cp-4', async () => {
      for (const host of SERVERS) await powerOff({ name: lab.name, host });
      await lab.on('cp-4', 'hostname cp-1 && echo cp-1 >/etc/hostname');
      const address = (await lab.on('cp-4', 'hostname -I')).split(' ')[0]!;
      await writeFile(clusterFile, text.replace(/^.*name: cp-[23],.*\n/gm, '').replace(/(name: cp-1, +address: )[\d.]+/, `$1${address}`));
      // No worker knows the new address yet.
      const restore = ['restore', 'all.backup', '--confirm', lab.name];
      expect(await killedAt(lab, restore, whenDone('cp-1/kube-apiserver/unit'))).toBe('SIGKILL');
    });
    // See "After a restore" in docs/disaster-recovery.md.
    for (const [line, name] of text.matchAll(/^.*name: (cp-[23]),.*\n/gm)) {
      await writeFile(clusterFile, (await readFile(clusterFile, 'utf8')).replace(/^.*name: cp-1,.*\n/m, `$&${line}`));
      await lab.ok('remove', name!, '--dead', '--yes');
    }
    expect(await lab.on('cp-4', `${KUBECTL} get nodes -o name`)).not.toMatch(/cp-[23]/);
    await lab.ok('verify');
  });
});
