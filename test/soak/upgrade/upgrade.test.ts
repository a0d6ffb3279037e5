import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { pinnedImageTag } from '../../../src/artifacts/catalog.ts';
import { powerOff, powerOn } from '../../../src/lab/index.ts';
import { installClient, served } from '../../helpers/api-client.ts';
import { killedAt, watched, whenDone } from '../../helpers/apply.ts';
import { testLab, type Finished, type TestLab } from '../../helpers/lab.ts';
import { refused } from '../../helpers/refused.ts';
import { atVersion, kubeletVersions, NEW, OLD, OLDER } from '../../helpers/versions.ts';

/** Two pods, of which one may always be away. They may go to control planes: with one worker dead there is no other place while the last one is drained. */
const WEB = `{ apiVersion: apps/v1, kind: Deployment, metadata: { name: web }, spec: { replicas: 2, selector: { matchLabels: { app: web } }, template: { metadata: { labels: { app: web } }, spec: { tolerations: [{ key: node-role.kubernetes.io/control-plane }], containers: [{ name: web, image: '${pinnedImageTag('image-coredns')}', args: [-dns.port=8080], readinessProbe: { tcpSocket: { port: 8080 } } }] } } } }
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
    whole = atVersion(await readFile(file, 'utf8'), OLD);
    await writeFile(file, whole.replace(/^.*name: w-2.*\n/m, ''));
    await lab.ok('apply', '--yes');
    await lab.kubectl(`apply -f - <<'END'\n${WEB}\nEND`);
    await lab.kubectl('rollout status deployment web --timeout=120s');
    await installClient(lab, 'w-1');
  });
  afterAll(() => lab.down());

  const atAll = (version: string): Record<string, string> =>
    Object.fromEntries(['cp-1', 'cp-2', 'cp-3', 'w-1', 'w-2'].map((host) => [host, `../kubelet/${version}/kubelet`]));

  test('is not taken a minor back', async () => {
    const back = await lab.slipway('upgrade', '--to', OLDER, '--yes');
    expect([back.exitCode, back.stderr]).toEqual([5, expect.stringContaining('[VERSION_OLDER]')]);
    const apply = await lab.slipway('apply', '--yes', '-f', file);
    expect(apply.stderr).toContain('Nothing to change');
  });

  test('is not upgraded while a member of etcd is not healthy', async () => {
    await lab.on('cp-3', 'systemctl kill --signal STOP etcd');
    await refused(lab, [`upgrade --to ${NEW} --yes`], { code: 'UPGRADE_MEMBERS' }).finally(() =>
      lab.on('cp-3', 'systemctl kill --signal CONT etcd'),
    );
    await lab.on('cp-3', "timeout 60 sh -c 'until kubectl get --raw /readyz; do sleep 0.5; done'");
  });

  /** Clients are served while it is done, and no node stays cordoned. */
  async function withClients(what: string, work: () => Promise<void>): Promise<void> {
    await served(lab, what, work);
    expect(await lab.kubectl("get nodes -o jsonpath='{.items[*].spec.unschedulable}'")).toBe('');
  }

  test('that was stopped between two versions takes a new host at the older one, keeps all at theirs, and goes back', async () => {
    await withClients('half an upgrade, and back', async () => {
      expect(await killedAt(lab, ['upgrade', '--to', NEW, '--yes'], whenDone('cp-2/kube-apiserver/serves'))).toBe('SIGKILL');
      const meanwhile = await lab.slipway('apply', '--yes');
      expect([meanwhile.exitCode, meanwhile.stderr]).toEqual([expect.any(Number), expect.stringMatching(/VERSION_FIXED|LOCKED/)]);
      await writeFile(file, whole);
      await lab.ok('join', 'w-2', '--yes');
      expect(await kubeletVersions(lab)).toBe(Array(5).fill(`v${OLD}`).join(' '));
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
    await withClients('an upgrade without w-2', async () => {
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

  test('can be taken back from the end, two nodes at once and by one operator alone, and clients hardly notice', async () => {
    await withClients('a way back', async () => {
      const away = new Set<string>();
      let most = 0;
      let second: Finished | undefined;
      const { exitCode, stderr } = await watched(lab, ['upgrade', '--rollback', '--yes', '--max-unavailable', '2'], async (event) => {
        if (event.code !== 'step.started') return;
        second ??= await lab.slipway('upgrade', '--rollback', '--yes');
        const [, what, node] = /\/(drain|uncordon)-([^/]+)$/.exec(event.step.id) ?? [];
        if (what === 'drain') most = Math.max(most, away.add(node!).size);
        else if (what === 'uncordon') away.delete(node!);
      });
      expect({ exitCode, most, second: second?.exitCode, stderr }).toEqual({ exitCode: 0, most: 2, second: 6, stderr });
    });
    expect(await lab.everywhere('readlink /opt/slipway/bin/kubelet')).toEqual(atAll(OLD));
    expect(await readFile(file, 'utf8')).toBe(whole);
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
  });
});
