import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { componentVersions, pinnedImageTag } from '../../../src/artifacts/catalog.ts';
import { hasDataOf, LOCAL_ETCDCTL } from '../../../src/components/etcd.ts';
import { powerOff, powerOn } from '../../../src/lab/index.ts';
import { errorsIn, killedAt, watched, whenDone } from '../../helpers/apply.ts';
import { EXITS, runRepair, spoil } from '../../helpers/bad-binary.ts';
import { testLab, WITH_PACKAGES, type Finished, type TestLab } from '../../helpers/lab.ts';
import { refused } from '../../helpers/refused.ts';
import { installAt, kubeletVersions, NEW, OLD } from '../../helpers/versions.ts';

/** What an upgrade would get stuck at: on the control plane, from which pods can move to the worker. */
function stuck(): string {
  const spec = `{ nodeName: cp-1, tolerations: [{ operator: Exists }], terminationGracePeriodSeconds: 0, volumes: [{ name: scratch, emptyDir: {} }], containers: [{ name: pause, image: '${pinnedImageTag('image-pause')}' }] }`;
  const rule = '{ apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods] }';
  return [
    `{ apiVersion: apps/v1, kind: Deployment, metadata: { name: held }, spec: { selector: { matchLabels: { app: held } }, template: { metadata: { labels: { app: held } }, spec: ${spec} } } }`,
    '{ apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: { name: held }, spec: { minAvailable: 1, selector: { matchLabels: { app: held } } } }',
    `{ apiVersion: apps/v1, kind: Deployment, metadata: { name: pinned }, spec: { replicas: 2, selector: { matchLabels: { app: pinned } }, template: { metadata: { labels: { app: pinned } }, spec: ${spec.replace('nodeName: cp-1', 'nodeSelector: { kubernetes.io/hostname: cp-1 }').replace(/volumes: .*?\], /, '')} } } }`,
    '{ apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: { name: pinned }, spec: { maxUnavailable: 1, selector: { matchLabels: { app: pinned } } } }',
    `{ apiVersion: v1, kind: Pod, metadata: { name: alone, ownerReferences: [{ apiVersion: example.com/v1, kind: NoController, name: x, uid: x }] }, spec: ${spec} }`,
    `{ apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingWebhookConfiguration, metadata: { name: gate }, webhooks: [{ name: gate.example.com, failurePolicy: Fail, sideEffects: None, admissionReviewVersions: [v1], clientConfig: { service: { namespace: default, name: gate } }, namespaceSelector: { matchLabels: { gate: 'yes' } }, rules: [${rule}] }] }`,
  ].join('\n---\n');
}

describe('an upgrade that was killed when the control plane had had its turn', () => {
  let lab: TestLab;
  let file: string;
  let before: string;
  beforeAll(async () => {
    lab = await testLab('upgrade', { hosts: 2, flags: WITH_PACKAGES });
    file = join(lab.directory, 'cluster.yaml');
    await installAt(lab, OLD);
    await lab.kubectl('create secret generic kept --from-literal=word=harbour');
    before = await objects();
  });
  afterAll(() => lab.down());

  /** What no change of version may touch. */
  const objects = (): Promise<string> =>
    lab.kubectl(
      `get node/cp-1 node/w-1 namespace/default namespace/kube-system service/kubernetes secret/kept -o jsonpath='{range .items[*]}{.metadata.uid} {.data.word}{"\\n"}{end}'`,
    );

  test('was refused with nothing touched while it would have got stuck, and said at what', async () => {
    const manifest = `-f - <<'END'\n${stuck()}\nEND`;
    await lab.kubectl(`apply ${manifest}`);
    await lab.kubectl('wait --for=condition=Ready pod/alone --timeout=60s');
    await lab.kubectl("wait --for=jsonpath='{.status.currentHealthy}'=1 pdb/held --timeout=60s");
    await lab.kubectl("wait --for=jsonpath='{.status.disruptionsAllowed}'=1 pdb/pinned --timeout=60s");
    await lab.on('cp-1', `${LOCAL_ETCDCTL} put /registry/workloads/default/old scheduling.k8s.io/v1alpha2`);
    const ours = (): Promise<Record<string, string>> =>
      lab.everywhere('ls /opt/slipway/*; find /var/lib/slipway -type f -exec sha256sum {} +');
    const untouched = await ours();
    const { exitCode, stderr } = await lab.slipway('upgrade', '--to', NEW, '--yes');
    expect([exitCode, ...new Set(stderr.match(/UPGRADE_[A-Z_]+/g))]).toEqual([
      5,
      'UPGRADE_BUDGETS',
      'UPGRADE_PINNED_PODS',
      'UPGRADE_LONE_PODS',
      'UPGRADE_WEBHOOKS',
      'UPGRADE_STORED_VERSIONS',
    ]);
    expect(stderr).toMatch(/emptyDir volumes is lost when its pod moves: default\/alone and default\/held-/);
    expect(stderr).not.toContain('could not check:');
    expect(await ours()).toEqual(untouched);
    await lab.on('cp-1', `${LOCAL_ETCDCTL} del /registry/workloads/default/old`);
    await lab.kubectl(`delete ${manifest}`);
  });

  test('was refused without room for both versions', async () => {
    // The same contents on a small file system.
    await lab.on(
      'w-1',
      `set -e
mkdir /mnt/opt; mount --bind /opt/slipway /mnt/opt; mount --make-private /mnt/opt; mount -t tmpfs -o size=300m,mode=0755 tmpfs /opt/slipway
cd /mnt/opt
for d in *; do if [ -L $d ]; then cp -P $d /opt/slipway; else mkdir /opt/slipway/$d; mount --bind $d /opt/slipway/$d; fi; done`,
    );
    await refused(lab, [`upgrade --to ${NEW} --yes`], { code: 'UPGRADE_ROOM' }).finally(() =>
      lab.on('w-1', 'umount -Rl /opt/slipway /mnt/opt'),
    );
  });

  test.each([
    ['a flag', 'kubelet: { args: { event-storage-age-limit: default=0 } }'],
    ['a feature gate', 'kube-apiserver: { args: { feature-gates: SidecarContainers=true } }'],
  ])('was refused with %s that the new version has removed', async (_, settings) => {
    const text = await readFile(file, 'utf8');
    await writeFile(file, `${text}  components: { ${settings} }\n`);
    try {
      await lab.ok('validate');
      await refused(lab, [`upgrade --to ${NEW} --yes`], { code: 'CLUSTER_FILE_INVALID', exits: 3 });
    } finally {
      await writeFile(file, text);
    }
  });

  test('was refused with a node whose kubelet would have been too old', async () => {
    const node = '{ apiVersion: v1, kind: Node, metadata: { name: forgotten }, status: { nodeInfo: { kubeletVersion: v1.33.0 } } }';
    await lab.kubectl(`create -f - <<'END'\n${node}\nEND`);
    await refused(lab, [`upgrade --to ${NEW} --yes`], { code: 'NODE_TOO_OLD' }).finally(() => lab.kubectl('delete node forgotten'));
  });

  test('had put back an API server that did not start, and left etcd at the version that its data have', async () => {
    expect(await killedAt(lab, ['upgrade', '--to', NEW, '--yes'], whenDone('cp-1/deliver-artifacts/kube-apiserver'))).toBe('SIGKILL');
    const program = { host: 'cp-1', name: 'kube-apiserver', version: NEW };
    await spoil(lab, program, EXITS);
    const { exitCode, stderr } = await lab.slipway('upgrade', '--to', NEW, '--yes').finally(() => runRepair(lab, program));
    expect([exitCode, ...errorsIn(stderr)]).toEqual([
      1,
      expect.stringContaining('the change was rolled back, and the component is healthy again'),
    ]);
    expect(await objects()).toBe(before);
    await lab.on('cp-1', hasDataOf(componentVersions(NEW).etcd));
  });

  test('leaves a cluster whose status says so, and whose hosts are mended at the versions that they have', async () => {
    expect(await killedAt(lab, ['upgrade', '--to', NEW, '--yes'], whenDone('cp-1/kube-apiserver/serves'))).toBe('SIGKILL');
    const { stdout } = await lab.ok('status');
    expect(stdout).toContain(`slipway upgrade --to ${NEW} completes the upgrade.\n  or roll back to ${OLD}: slipway upgrade --rollback`);
    await lab.on('w-1', 'systemctl stop kube-proxy && rm /opt/slipway/bin/kube-proxy');
    await lab.ok('repair', '--yes');
    expect(await lab.on('w-1', 'systemctl is-active kube-proxy && readlink /opt/slipway/bin/kube-proxy')).toBe(
      `active\n../kube-proxy/${OLD}/kube-proxy`,
    );
  });

  test('goes on without a worker that is dead, and leaves pods where they are that have no other place', async () => {
    await powerOff({ name: lab.name, host: 'w-1' });
    await lab.kubectl('wait --for=condition=Ready=Unknown node/w-1 --timeout=120s');
    await lab.ok('upgrade', '--to', NEW, '--yes', '--skip-unreachable').finally(() => powerOn({ name: lab.name, host: 'w-1' }));
    await lab.kubectl('wait --for=condition=Ready node/w-1 --timeout=120s');
    expect(await kubeletVersions(lab)).toBe(`v${NEW} v${OLD}`);
  });

  test('goes no further than the first node on which the new version does not start, and puts that one back', async () => {
    const program = { host: 'w-1', name: 'kube-proxy', version: NEW };
    await spoil(lab, program, EXITS);
    const { exitCode, stderr } = await lab.slipway('upgrade', '--to', NEW, '--yes').finally(() => runRepair(lab, program));
    expect([exitCode, stderr]).toEqual([
      1,
      expect.stringMatching(/w-1: .*; the change was rolled back, and the component is healthy again/),
    ]);
    expect(stderr).toContain('cannot start in this test');
    expect(await kubeletVersions(lab)).toBe(`v${NEW} v${OLD}`);
    expect(await lab.on('w-1', 'systemctl is-active kube-proxy')).toBe('active');
  });

  test('goes on by the same command, of one operator alone', async () => {
    await lab.on('w-1', `cp -a /opt/slipway/kubelet/${OLD} /opt/slipway/kubelet/1.30.0`);
    const upgrade = ['upgrade', '--to', NEW, '--yes'];
    let second: Finished | undefined;
    const first = await watched(lab, upgrade, async (event, running) => {
      if (second !== undefined || event.code !== 'step.started') return;
      running.kill('SIGSTOP');
      second = await lab.slipway(...upgrade).finally(() => running.kill('SIGCONT'));
    });
    expect([first, second]).toMatchObject([{ exitCode: 0 }, { exitCode: 6 }]);
    expect([await kubeletVersions(lab), await objects()]).toEqual([`v${NEW} v${NEW}`, before]);
    // What a way back needs stays, and nothing older.
    expect(await lab.on('w-1', 'ls /opt/slipway/kubelet')).toBe(`${OLD}\n${NEW}`);
  });

  test('is not taken a minor down as if that were an upgrade', () =>
    refused(lab, [`upgrade --to ${OLD} --yes`], { code: 'VERSION_OLDER' }));

  test('can be taken back to the version before, with everything that is in the cluster', async () => {
    expect((await lab.ok('upgrade', '--rollback', '--plan')).stdout).toContain('slipway upgrade --rollback');
    await lab.ok('upgrade', '--rollback', '--yes');
    expect([await kubeletVersions(lab), await objects()]).toEqual([`v${OLD} v${OLD}`, before]);
    expect(JSON.parse(await lab.kubectl('version -o json'))).toMatchObject({ serverVersion: { gitVersion: `v${OLD}` } });
    expect(await readFile(file, 'utf8')).toContain(`version: ${OLD}`);
    expect((await lab.ok('status')).stdout).toContain(`etcd ${componentVersions(NEW).etcd} on cp-1 is newer than`);
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
  });

  test('gets back the data that it had before the upgrade, when somebody asks for them', async () => {
    await lab.kubectl('create configmap later');
    const withKey = (from: string, to: string): Promise<string> =>
      lab.on('cp-1', `LC_ALL=C sed -i 's/:v1:${from}:/:v1:${to}:/g' /var/lib/slipway/before-upgrade/${OLD}-to-${NEW}.db`);
    // As one that was saved before the last rotation.
    await withKey('key-1', 'key-0');
    await refused(lab, [`restore --before-upgrade --confirm ${lab.name}`], { code: 'RESTORE_KEY_DROPPED' });
    await withKey('key-0', 'key-1');
    const { stderr } = await lab.ok('restore', '--before-upgrade', '--confirm', lab.name);
    expect(stderr).toContain('and is healthy');
    expect([await kubeletVersions(lab), await objects()]).toEqual([`v${OLD} v${OLD}`, before]);
    expect(await lab.kubectl('get configmap later --ignore-not-found')).toBe('');
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
  });
});
