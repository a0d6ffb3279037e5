import { mkdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { pinnedImageTag } from '../../../src/artifacts/catalog.ts';
import { sh } from '../../../src/base/quote.ts';
import { powerOff } from '../../../src/lab/index.ts';
import { installedLab } from '../../helpers/installed-lab.ts';
import type { TestLab } from '../../helpers/lab.ts';

const CLAIM = "{ storageClassName: '', accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }";

const statefulSet = (name: string, spec: string): string => `apiVersion: apps/v1
kind: StatefulSet
metadata: { name: ${name} }
spec:
  ${spec}
  selector: { matchLabels: { app: ${name} } }
  volumeClaimTemplates: [{ metadata: { name: data }, spec: ${CLAIM} }]
  template:
    metadata: { labels: { app: ${name} } }
    spec:
      terminationGracePeriodSeconds: 0
      volumes: [{ name: cache, emptyDir: {} }]
      containers: [{ name: pause, image: '${pinnedImageTag('image-pause')}', volumeMounts: [{ name: data, mountPath: /data }] }]
`;

const SHOP = `{ apiVersion: v1, kind: Namespace, metadata: { name: shop } }
---
{ apiVersion: v1, kind: PersistentVolumeClaim, metadata: { name: orders, namespace: shop }, spec: ${CLAIM} }
---
{ apiVersion: v1, kind: ConfigMap, metadata: { name: note, namespace: shop }, data: { a: b } }
---
${statefulSet('queue', 'replicas: 0\n  persistentVolumeClaimRetentionPolicy: { whenDeleted: Delete }')}`;

/** It has no rules, so it is never called. */
const webhook = (caBundle: string, timeout: number): string => `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: { name: hook }
webhooks:
  - name: hook.example.com
    sideEffects: None
    admissionReviewVersions: [v1]
    timeoutSeconds: ${timeout}
    clientConfig: { service: { namespace: default, name: hook }, caBundle: ${btoa(caBundle)} }
`;

const DATABASE = `apiVersion: v1
kind: PersistentVolume
metadata: { name: disk }
spec:
  capacity: { storage: 1Gi }
  accessModes: [ReadWriteOnce]
  local: { path: /var/tmp }
  claimRef: { namespace: default, name: data-db-0 }
  nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [{ key: kubernetes.io/hostname, operator: In, values: [w-2] }] }] } }
---
${statefulSet('db', 'replicas: 1')}`;

const STATIC_PODS = ['/etc/kubernetes/manifests/mine.yaml', '/etc/slipway/pods/mine.yaml'];
const ADD_STATIC_PODS = `mkdir -p /etc/kubernetes/manifests /etc/slipway/pods && touch ${STATIC_PODS.join(' ')}`;
const CONFIGURATION = 'find /etc/kubernetes /etc/slipway ! -type d -o -empty | sort';

/** Stores an image as a Docker does that was installed after the cluster, and keeps a containerd to read it with afterwards. */
const ADD_DOCKER_IMAGE = `set -e; PATH=$PATH:/opt/slipway/bin
ctr -n k8s.io images export --local /var/tmp/image.tar ${pinnedImageTag('image-pause')} && ctr -n moby images import --local /var/tmp/image.tar
cp -L /opt/slipway/bin/containerd /opt/slipway/bin/ctr /var/tmp`;
const STORED_IMAGES = `set -e; systemd-run --quiet --service-type=notify --unit theirs /var/tmp/containerd
echo complete: $(/var/tmp/ctr -n moby images check -q); echo cluster: $(/var/tmp/ctr -n k8s.io images ls -q; /var/tmp/ctr -n k8s.io containers ls -q)`;

describe('user data', () => {
  let lab: TestLab;
  const path = (name: string): string => join(lab.directory, name);
  const isThere = async (what: string): Promise<boolean> => (await lab.kubectl(`get ${what} --ignore-not-found -o name`)) !== '';

  beforeAll(async () => {
    lab = await installedLab('trio');
    await mkdir(path('manifests/shop'), { recursive: true });
    await writeFile(path('manifests/shop.yaml'), SHOP);
    await writeFile(path('manifests/hook.yaml'), webhook('placeholder', 5));
    const bare = await readFile(path('cluster.yaml'), 'utf8');
    await writeFile(path('cluster.yaml'), `${bare.trimEnd()}\n  addons: { manifests: [manifests] }\n`);
    await lab.ok('apply', '--yes');
    await lab.kubectl('-n shop create secret generic by-hand --from-literal=a=b');
  });
  afterAll(() => lab.down());

  test('stays when its manifest moves to a subdirectory', async () => {
    await rename(path('manifests/shop.yaml'), path('manifests/shop/all.yaml'));
    await lab.ok('plan', '--detailed-exitcode');
  });

  const hook = (): Promise<string> =>
    lab.kubectl(`get validatingwebhookconfiguration hook -o jsonpath='{.webhooks[0].clientConfig.caBundle} {.webhooks[0].timeoutSeconds}'`);

  test('stays when its manifest is deleted, and so does a field that a controller filled in', async () => {
    const patch = JSON.stringify({ webhooks: [{ name: 'hook.example.com', clientConfig: { caBundle: btoa('injected') } }] });
    await lab.kubectl(sh`patch validatingwebhookconfiguration hook --field-manager=injector -p ${patch}`);
    await writeFile(path('manifests/hook.yaml'), webhook('placeholder', 7));
    await rm(path('manifests/shop/all.yaml'));
    const { stderr } = await lab.ok('apply', '--yes', '-v');
    const kept = 'to protect user data: PersistentVolumeClaim shop/orders, StatefulSet default/queue, Namespace shop';
    expect(stderr).toContain(kept);
    expect(stderr).toContain('This plan deletes:\n  - ConfigMap shop/note\n\n');
    expect(stderr).toContain('except fields that other controllers own: webhooks.hook.example.com.clientConfig.caBundle');
    expect(await hook()).toBe(`${btoa('injected')} 7`);
    const objects = ['-n shop secret by-hand', '-n shop pvc orders', 'statefulset queue', '-n shop configmap note'];
    expect(await Promise.all(objects.map(isThere))).toEqual([true, true, true, false]);
    expect((await lab.ok('plan', '--detailed-exitcode')).stderr).toContain(kept);
  });

  test('is deleted with --delete-data, and a field of a controller changes when the files change it', async () => {
    await writeFile(path('manifests/hook.yaml'), webhook('mine', 7));
    const { stdout } = await lab.ok('plan', '--delete-data', '--out', 'plan.json');
    expect(stdout).toContain('  - Namespace shop, with everything in it\n');
    const unasked = await lab.slipway('apply', 'plan.json', '--yes');
    expect([unasked.exitCode, unasked.stderr]).toEqual([5, expect.stringContaining('it was made with --delete-data')]);
    await lab.ok('apply', 'plan.json', '--yes', '--delete-data');
    await lab.kubectl('wait --for=delete namespace/shop statefulset/queue --timeout=120s');
    expect(await hook()).toBe(`${btoa('mine')} 7`);
  });

  test('on a local volume keeps its node from being removed', async () => {
    await lab.kubectl(`apply -f - <<'END'\n${DATABASE}END`);
    await lab.kubectl('rollout status statefulset db --timeout=180s');
    const { exitCode, stderr } = await lab.slipway('remove', 'w-2', '--yes');
    expect([exitCode, stderr]).toEqual([
      5,
      expect.stringContaining('PersistentVolume disk on w-2: claim default/data-db-0, used by pod default/db-0'),
    ]);
    expect(await lab.kubectl('get node w-2 -o jsonpath={.spec.unschedulable}')).toBe('');
  });

  test('on a local volume is given up with --delete-data; static pods and the images of Docker stay on the host', async () => {
    await lab.on('w-2', ADD_STATIC_PODS);
    await lab.on('w-2', ADD_DOCKER_IMAGE);
    const { stderr } = await lab.ok('remove', 'w-2', '--yes', '--delete-data');
    expect(stderr).toContain('  - w-2: emptyDir or ephemeral data of pod default/db-0 (cache)\n');
    expect(stderr).toContain('  - w-2: PersistentVolume disk and its claim default/data-db-0\n');
    await lab.kubectl('wait --for=delete pv/disk --timeout=120s');
    expect((await lab.on('w-2', CONFIGURATION)).split('\n')).toEqual(STATIC_PODS);
    expect(await lab.on('w-2', STORED_IMAGES)).toBe(`complete: ${pinnedImageTag('image-pause')}\ncluster:`);
  });

  test('is safe from a second writer: --dead is refused until the node is off', async () => {
    const { exitCode, stderr } = await lab.slipway('remove', 'w-1', '--dead', '--yes');
    expect([exitCode, stderr]).toEqual([5, expect.stringContaining('its kubelet is renewing the node lease [REMOVE_UNSAFE]')]);
    await powerOff({ name: lab.name, host: 'w-1' });
    await lab.ok('remove', 'w-1', '--dead', '--yes');
  });

  test('in etcd is backed up before a reset, which changes nothing when that fails', async () => {
    await lab.kubectl('create secret generic last --from-literal=a=b');
    await lab.on('cp-1', ADD_STATIC_PODS);
    // The snapshot needs this path for a directory.
    await lab.on('cp-1', 'touch /var/lib/etcd/backup');
    const failed = await lab.slipway('reset', '--confirm', lab.name);
    expect([failed.exitCode, failed.stderr]).toEqual([1, expect.stringMatching(/RESET_BACKUP_FAILED[^]*--skip-backup/)]);
    expect(await isThere('secret last')).toBe(true);
    await lab.on('cp-1', 'rm /var/lib/etcd/backup');

    const { stderr } = await lab.ok('reset', '--confirm', lab.name);
    expect((await lab.on('cp-1', CONFIGURATION)).split('\n')).toEqual(STATIC_PODS);
    expect(await lab.on('cp-1', 'ls -d /var/lib/etcd /var/lib/containerd 2>/dev/null || :')).toBe('');
    const restore = /^ {2}slipway (restore .*)$/m.exec(stderr)![1]!.split(' ');
    await lab.ok(...restore, '--confirm', lab.name);
    expect(await lab.kubectl('get secret last -o jsonpath={.data.a}')).toBe(btoa('b'));
  });
});
