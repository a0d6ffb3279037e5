import { appendFile, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { killedAt } from '../../helpers/apply.ts';
import { EXITS, HANGS, runRepair, spoil, withFlags } from '../../helpers/bad-binary.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';
import { installAt, NEW, OLD } from '../../helpers/versions.ts';

let lab: TestLab;
let file: string;
beforeAll(async () => {
  lab = await testLab('bad-binaries', { hosts: 2 });
  file = join(lab.directory, 'cluster.yaml');
  await installAt(lab, OLD);
  await appendFile(file, '  rollout: { timeoutSeconds: 60 }\n');
});
afterAll(() => lab.down());

/** What a unit runs from, and whether it does. */
const runs = (host: string, unit: string): Promise<string> =>
  lab.on(
    host,
    `systemctl is-active ${unit}; sha256sum /etc/systemd/system/${unit}.service /usr/lib/systemd/system/${unit}.service 2>/dev/null; readlink /opt/slipway/bin/${unit}`,
  );

/** Nodes and daemons are as they were; which versions they have is no matter here. */
async function isWell(): Promise<void> {
  await lab.kubectl('wait --for=condition=Ready nodes --all --timeout=120s');
  // Asked for several, systemctl is content with one.
  const allActive = (units: string): string => `for unit in ${units}; do systemctl is-active $unit || exit; done`;
  await lab.everywhere(allActive('containerd kubelet kube-proxy kube-router flanneld'));
  await lab.on('cp-1', allActive('etcd kube-apiserver kube-controller-manager kube-scheduler'));
}

describe('an upgrade to a program that does not do its work puts the one before back', () => {
  beforeAll(async () => {
    // All bytes are there then, and nothing that serves has changed.
    await killedAt(
      lab,
      ['upgrade', '--to', NEW, '--yes'],
      (event) => event.code === 'step.started' && event.step.id === 'cp-1/save-etcd/snapshot',
    );
  });

  const programs = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kubelet', 'kube-proxy'];
  /** Healthy, and wrong: the first two have no objects; the API knows no such node. */
  const wrong: Record<string, string> = {
    etcd: '--data-dir=/var/lib/etcd/other',
    'kube-apiserver': '--etcd-prefix=/other',
    kubelet: '--hostname-override=nobody',
  };
  const cases = programs.flatMap((name) => [
    { name, how: 'ends at once', script: EXITS },
    { name, how: 'runs, and is never healthy', script: HANGS },
    ...(wrong[name] === undefined ? [] : [{ name, how: 'is healthy, and wrong', script: withFlags({ name }, wrong[name]) }]),
  ]);

  test.each(cases)('$name $how', async ({ name, script }) => {
    const version = await lab.on('cp-1', `ls -v /opt/slipway/${name} | tail -n 1`);
    const program = { host: 'cp-1', name, version };
    const before = await runs('cp-1', name);
    await spoil(lab, program, script);
    const { exitCode, stderr } = await lab.slipway('upgrade', '--to', NEW, '--yes').finally(() => runRepair(lab, program));
    expect([exitCode, stderr]).toEqual([1, expect.stringContaining('the change was rolled back, and the component is healthy again')]);
    expect(stderr).toMatch(script === EXITS ? /\| +Error: cannot start in this test/ : /^ +\| \S/m);
    expect(await runs('cp-1', name)).toBe(before);
    await isWell();
    // The scheduler ends without its API server, and may have been started with the new program meanwhile.
    const scheduler = 'readlink /proc/$(systemctl show -p MainPID --value kube-scheduler)/exe; readlink -f /opt/slipway/bin/kube-scheduler';
    const [running, linked] = (await lab.on('cp-1', scheduler)).split('\n');
    expect(running).toBe(linked);
  });

  test('and goes on when it does', async () => {
    await lab.ok('upgrade', '--to', NEW, '--yes');
    await lab.ok('verify');
  });
});

describe('a change after which the runtime or the network of a node does not work is put back', () => {
  test.each([
    ['containerd', 'ends at once', { 'log-level': 'nonsense' }],
    ['containerd', 'is where nobody looks for it', { address: '/run/containerd/other.sock' }],
    ['containerd', 'answers, and finds no CNI plugins for a new pod', { config: '/dev/null' }],
    ['flanneld', 'ends at once', { iface: 'nonsense0' }],
  ])('%s %s', async (name, _, args) => {
    const text = await readFile(file, 'utf8');
    const before = await runs('cp-1', name);
    await writeFile(file, `${text}  components: ${JSON.stringify({ [name]: { args } })}\n`);
    const { exitCode, stderr } = await lab.slipway('apply', '--yes').finally(() => writeFile(file, text));
    expect([exitCode, stderr]).toEqual([1, expect.stringContaining('the change was rolled back, and the component is healthy again')]);
    expect(await runs('cp-1', name)).toBe(before);
    await isWell();
  });
});
