import { appendFile, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { pinnedImageTag } from '../../../src/artifacts/catalog.ts';
import { sh } from '../../../src/base/quote.ts';
import { killedAt, whenDone } from '../../helpers/apply.ts';
import { installedLab } from '../../helpers/installed-lab.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';

/** The kubelet's unit as it is, and since when it runs. */
const KUBELET = 'sha256sum /etc/systemd/system/kubelet.service; systemctl show -P ActiveEnterTimestampMonotonic kubelet';
/** The script of a change goes on without anybody who listens; its own file goes when it ends. */
const ENDED = 'until [ -z "$(ls /run/slipway/running)" ]; do sleep 0.2; done';

describe('a setting with which all units come up, and the API never hears of the node again', () => {
  let lab: TestLab;
  let file: string;
  let text: string;
  beforeAll(async () => {
    lab = await installedLab('trio');
    file = join(lab.directory, 'cluster.yaml');
    text = await readFile(file, 'utf8');
    // The API lets no kubelet speak for another node than its own.
    await appendFile(file, '  components: { kubelet: { args: { hostname-override: nobody } } }\n');
  });
  afterAll(() => lab.down());

  test('is put back by the first node, also when the program was killed; the others stay as they were', async () => {
    const before = await lab.everywhere(KUBELET);
    expect(await killedAt(lab, ['apply', '--yes', '--limit', 'cp-1'], whenDone('cp-1/kubelet/unit'))).toBe('SIGKILL');

    const { exitCode, stderr } = await lab.slipway('apply', '--yes', '--limit', 'w-1,w-2');
    expect([exitCode, stderr]).toEqual([
      1,
      expect.stringMatching(/w-1: could not wait .*; the change was rolled back, and the component is healthy again/),
    ]);
    expect(stderr).toContain('kubelet.service is running, but has not reported the node status since it started');
    expect(stderr).toMatch(/\| +E\d{4} .*nobody/);
    expect(await lab.on('w-2', KUBELET)).toBe(before['w-2']);

    await lab.on('cp-1', ENDED);
    const unit = (told: string): string => told.split('\n')[0]!;
    const after = await lab.everywhere(KUBELET);
    expect(Object.values(after).map(unit)).toEqual(Object.values(before).map(unit));
    await lab.kubectl('wait --for=condition=Ready nodes --all --timeout=60s');
  });

  test('leaves nothing behind: with the old file there is nothing to do', async () => {
    await writeFile(file, text);
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
  });
});

/** Applies the cluster file with these settings of components, which fails, and takes them out of it again. Returns what was said. */
async function failedWith(
  lab: TestLab,
  components: string,
  end = 'the change was rolled back, and the component is healthy again',
): Promise<string> {
  const file = join(lab.directory, 'cluster.yaml');
  const text = await readFile(file, 'utf8');
  await appendFile(file, `  components: { ${components} }\n  rollout: { timeoutSeconds: 45 }\n`);
  const { exitCode, stderr } = await lab.slipway('apply', '--yes');
  await writeFile(file, text);
  expect([exitCode, stderr]).toEqual([1, expect.stringMatching(`could not wait .*; ${end}`)]);
  return stderr;
}

const SIGNER = 'cluster-signing-kube-apiserver-client';
/** It reads these files once it leads, and finds no certificate in them. */
const NO_SIGNER = `kube-controller-manager: { args: { ${SIGNER}-cert-file: /etc/issue, ${SIGNER}-key-file: /etc/issue } }`;

describe('a setting with which a daemon calls itself healthy, and does no work', () => {
  let lab: TestLab;
  beforeAll(async () => {
    lab = await installedLab('pair');
  });
  afterAll(() => lab.down());

  test('is put back where kube-proxy cannot write its rules', async () => {
    const before = await lab.on('w-1', 'systemctl show -P MainPID kube-proxy');
    const said = await failedWith(
      lab,
      'kube-proxy: { args: { detect-local-mode: BridgeInterface, pod-bridge-interface: longer-than-any-link } }',
    );
    expect(said).toContain('kube-proxy.service is running, but has not synced the Service rules since it started');
    expect(await lab.on('w-1', 'systemctl show -P MainPID kube-proxy')).toBe(before);
  });

  test.each([
    ['the kubelet lacks its resolv.conf', 'kubelet: { args: { resolv-conf: /no/such } }', 'the kubelet would start no pod'],
    ['the scheduler watches what is not served', 'kube-scheduler: { args: { feature-gates: GenericWorkload=true } }', 'sched-handler-sync'],
    ['pods have tokens for another audience', 'kube-apiserver: { args: { api-audiences: vault } }', 'rejects the tokens of existing pods'],
    [
      'the API server does not know the key that it signs with',
      'kube-apiserver: { args: { service-account-key-file: /etc/kubernetes/pki/ca.crt } }',
      'rejects the tokens that it signs',
    ],
  ])('is put back where %s', async (_, components, words) => {
    expect(await failedWith(lab, components)).toContain(words);
  });

  test('is not said to be put back where the file of its unit had been deleted, and the former settings mend it', async () => {
    await lab.on('cp-1', 'rm /etc/systemd/system/kubelet.service; systemctl daemon-reload');
    const said = await failedWith(
      lab,
      'kubelet: { args: { resolv-conf: /no/such } }',
      'the files were rolled back, but systemd cannot start from them',
    );
    expect(said).toContain('Unit kubelet.service not found');
    await lab.ok('apply', '--yes');
    expect(await lab.on('cp-1', 'pgrep -ax kubelet')).not.toContain('/no/such');
  });

  test('is put back where the kubelet turns a pod away that ran', async () => {
    const free = Number.parseInt(await lab.kubectl("get node w-1 -o jsonpath='{.status.allocatable.memory}'")) >> 10;
    const container = { name: 'large', image: pinnedImageTag('image-pause'), resources: { requests: { memory: `${free - 500}Mi` } } };
    const overrides = JSON.stringify({ spec: { nodeName: 'w-1', containers: [container] } });
    await lab.kubectl(sh`run large --image ${container.image} --overrides ${overrides}`);
    await lab.kubectl('wait pod large --for condition=Ready --timeout 90s');
    const said = await failedWith(lab, 'kubelet: { args: { system-reserved: memory=1Gi } }');
    expect(said).toMatch(/has rejected pods that were ready:\n.*default\/large.*OutOfmemory/);
    await lab.ok('apply', '--yes');
  });

  test('is put back where the only controller manager cannot lead', async () => {
    expect(await failedWith(lab, NO_SIGNER)).toMatch(/\|.*\/etc\/issue/);
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
    expect(await lab.kubectl('-n kube-system get replicasets -o name')).not.toContain('slipway-gate');
  });

  test('is put back where an audience is taken away, to which tokens have come in two steps', async () => {
    const file = join(lab.directory, 'cluster.yaml');
    const text = await readFile(file, 'utf8');
    for (const audiences of ['vault,https://kubernetes.default.svc.cluster.local', 'vault']) {
      await writeFile(file, `${text}  components: { kube-apiserver: { args: { api-audiences: "${audiences}" } } }\n`);
      await lab.ok('apply', '--yes');
      // For a new token.
      await lab.kubectl('-n kube-system rollout restart deployment/coredns');
      await lab.kubectl('-n kube-system rollout status deployment/coredns --timeout=120s');
    }
    await writeFile(file, text);
    expect(await failedWith(lab, '')).toContain('rejects the tokens of existing pods');
  });
});

describe('three controller managers, and a setting with which none can lead', () => {
  let lab: TestLab;
  beforeAll(async () => {
    lab = await testLab('soak-put-back', { hosts: 3, controlPlanes: 3 });
    await lab.ok('apply', '--yes');
  });
  afterAll(() => lab.down());

  test('one of them is left that can, and the former file mends the others', async () => {
    await failedWith(lab, NO_SIGNER);
    await lab.kubectl('create namespace after');
    await lab.kubectl('-n after wait --for=create serviceaccount/default --timeout=120s');
    await lab.ok('apply', '--yes');
    const units = await lab.everywhere('cat /etc/systemd/system/kube-controller-manager.service');
    expect(Object.values(units).join()).not.toContain('/etc/issue');
  });
});
