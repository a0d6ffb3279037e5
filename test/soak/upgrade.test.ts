import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { keptImage, kubernetesVersions } from '../../src/artifacts/catalogue.ts';
import { DEFAULT_KUBERNETES_VERSION as NEW } from '../../src/config/schema.ts';
import { powerOff, powerOn } from '../../src/lab/index.ts';
import { installClient, MODES, startClients } from '../helpers/api-client.ts';
import { killedAt, whenDone } from '../helpers/apply.ts';
import { testLab, type TestLab } from '../helpers/lab.ts';

const minorOf = (version: string): number => Number(version.split('.')[1]);
const OLD = kubernetesVersions.findLast((version) => minorOf(version) === minorOf(NEW) - 1)!;
const OLDER = kubernetesVersions.findLast((version) => minorOf(version) === minorOf(NEW) - 2)!;

/** Two pods, of which one may always be away. They may go to control planes: with one worker dead there is no other place while the last one is drained. */
const WEB = `{ apiVersion: apps/v1, kind: Deployment, metadata: { name: web }, spec: { replicas: 2, selector: { matchLabels: { app: web } }, template: { metadata: { labels: { app: web } }, spec: { tolerations: [{ key: node-role.kubernetes.io/control-plane }], containers: [{ name: web, image: '${keptImage('image-coredns')}', args: [-dns.port=8080], readinessProbe: { tcpSocket: { port: 8080 } } }] } } } }
---
{ apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: { name: web }, spec: { maxUnavailable: 1, selector: { matchLabels: { app: web } } } }`;

describe('a cluster of the minor before', () => {
  let lab: TestLab;
  let file: string;
  /** The cluster file with w-2, which joins later. */
  let whole: string;
  beforeAll(async () => {
    lab = await testLab('upgrade', { hosts: 5, controlPlanes: 3 });
    file = join(lab.directory, 'cluster.yaml');
    whole = (await readFile(file, 'utf8')).replace(/^spec:\n/m, `$&  kubernetes: { version: ${OLD} }\n`);
    await writeFile(file, whole.replace(/^.*name: w-2.*\n/m, ''));
    await lab.ok('apply', '--yes');
    await lab.kubectl(`apply -f - <<'END'\n${WEB}\nEND`);
    await lab.kubectl('rollout status deployment web --timeout=120s');
  });
  afterAll(() => lab.down());

  const atAll = (version: string): Record<string, string> =>
    Object.fromEntries(['cp-1', 'cp-2', 'cp-3', 'w-1', 'w-2'].map((host) => [host, `../kubelet/${version}/kubelet`]));
  const versions = (): Promise<string> => lab.kubectl("get nodes -o jsonpath='{.items[*].status.nodeInfo.kubeletVersion}'");

  test('is not taken two minors further, nor back', async () => {
    const back = await lab.slipway('upgrade', '--to', OLDER, '--yes');
    expect([back.exitCode, back.stderr]).toEqual([5, expect.stringContaining('[VERSION_OLDER]')]);
    const apply = await lab.slipway('apply', '--yes', '-f', file);
    expect(apply.stderr).toContain('Nothing to change');
  });

  /** What clients missed while something was done. */
  async function watched(what: string, work: () => Promise<void>): Promise<void> {
    const clients = await startClients(lab, 'w-1');
    await work();
    for (const [i, { requests, failed, gap }] of (await clients.end()).entries()) {
      process.stderr.write(
        `${what}, ${MODES[i]} connections: ${failed.length} of ${requests} requests failed, longest gap ${gap.toFixed(1)} s\n`,
      );
      expect([failed.slice(0, 20), failed.length < requests / 50]).toEqual([failed.slice(0, 20), true]);
    }
    expect(await lab.kubectl("get nodes -o jsonpath='{.items[*].spec.unschedulable}'")).toBe('');
  }

  test('that was stopped between two versions takes a new host at the older one, keeps all at theirs, and goes back', async () => {
    await installClient(lab, 'w-1');
    await watched('half an upgrade, and back', async () => {
      expect(await killedAt(lab, ['upgrade', '--to', NEW, '--yes'], whenDone('cp-2/kube-apiserver/serves'))).toBe('SIGKILL');
      const meanwhile = await lab.slipway('apply', '--yes');
      expect([meanwhile.exitCode, meanwhile.stderr]).toEqual([expect.any(Number), expect.stringMatching(/VERSION_FIXED|LOCKED/)]);
      await writeFile(file, whole);
      await lab.ok('join', 'w-2', '--yes');
      expect(await versions()).toBe(Array(5).fill(`v${OLD}`).join(' '));
      const servers = await lab.everywhere('readlink /opt/slipway/bin/kube-apiserver || :');
      await lab.on('cp-1', 'systemctl stop kube-scheduler && rm /opt/slipway/bin/kube-scheduler');
      await lab.ok('repair', '--yes');
      expect(await lab.everywhere('readlink /opt/slipway/bin/kube-apiserver || :')).toEqual(servers);
      expect(await lab.on('cp-1', 'readlink /opt/slipway/bin/kube-scheduler')).toContain(NEW);
      await lab.ok('upgrade', '--rollback', '--yes');
    });
    expect(await lab.everywhere('readlink /opt/slipway/bin/kubelet')).toEqual(atAll(OLD));
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
  });

  test('is taken to the next one without a worker that is dead, which follows when it is back', async () => {
    await powerOff({ name: lab.name, host: 'w-2' });
    // Until the API has noticed, pods are sent there too.
    await lab.kubectl('wait --for=condition=Ready=Unknown node/w-2 --timeout=120s');
    await watched('an upgrade without w-2', async () => {
      await lab.ok('upgrade', '--to', NEW, '--yes', '--skip-unreachable');
    });
    expect(await readFile(file, 'utf8')).toContain(`version: ${NEW}`);
    await powerOn({ name: lab.name, host: 'w-2' });
    await lab.kubectl('wait --for=condition=Ready node/w-2 --timeout=120s');
    await lab.ok('upgrade', '--to', NEW, '--yes');
    expect(await lab.everywhere('readlink /opt/slipway/bin/kubelet')).toEqual(atAll(NEW));
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
    expect((await lab.ok('upgrade', '--to', NEW, '--yes')).stderr).toContain('Nothing to change');
  });

  test('can be taken back from the end, and clients hardly notice', async () => {
    await watched('a way back', async () => {
      await lab.ok('upgrade', '--rollback', '--yes');
    });
    expect(await lab.everywhere('readlink /opt/slipway/bin/kubelet')).toEqual(atAll(OLD));
    expect(await readFile(file, 'utf8')).toContain(`version: ${OLD}`);
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
  });
});
