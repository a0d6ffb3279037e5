import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { quote } from '../../../src/base/quote.ts';
import { STARTUP_SECONDS } from '../../../src/checks/verify/verify.ts';
import { installedLab } from '../../helpers/installed-lab.ts';
import type { TestLab } from '../../helpers/lab.ts';

describe('a node that needs minutes for a pod, and has no complaint', () => {
  let lab: TestLab;
  beforeAll(async () => {
    lab = await installedLab('pair');
    await lab.ok('verify');
  });
  afterAll(() => lab.down());

  /** The plugin host-local waits for this lock before it gives a pod its address. */
  const holdUp = (host: string, seconds: number, from = ':'): Promise<string> =>
    lab.on(host, `systemd-run --unit=slow sh -c ${quote(`${from}; exec flock /var/lib/cni/networks/*/lock sleep ${seconds}`)}`);

  /** A run that changes something, and so verifies. Returns what it tells meanwhile. */
  async function run(label: string): Promise<string> {
    const file = join(lab.directory, 'cluster.yaml');
    const text = await readFile(file, 'utf8');
    await writeFile(file, text.replace(/name: w-1,( labels: .*?\},)?/, `name: w-1, labels: { slow: ${label} },`));
    return (await lab.ok('apply', '--yes')).stderr;
  }

  test('fails a verification after the time that was asked for, which says how to give it more', async () => {
    await holdUp('w-1', 600);
    const { exitCode, stdout } = await lab.slipway('verify', '--wait', '20');
    await lab.on('w-1', 'systemctl stop slow');
    expect([exitCode, stdout]).toEqual([1, expect.stringMatching(/w-1: no pod starts: Pending: ContainerCreating\n.*verify --wait/)]);
  });

  test('fails no run', async () => {
    await holdUp('w-1', STARTUP_SECONDS + 60);
    expect(await run('first')).toContain('A pod starts on every node: on 2 of 2 nodes');
    expect(await lab.on('w-1', 'systemctl is-active slow || :')).toBe('inactive');
  });

  test('fails no run by the privileged pod, which is made when the others are there', async () => {
    const runs = 'crictl ps -q --label io.kubernetes.pod.name=echo-0 | grep -q .';
    await holdUp('cp-1', STARTUP_SECONDS + 60, `while ${runs}; do sleep 0.1; done; until ${runs}; do sleep 0.1; done`);
    const said = await run('privileged');
    expect(said).toContain('only in namespaces that allow them: started on cp-1');
    expect(await lab.on('cp-1', 'systemctl is-active slow || :')).toBe('inactive');
  });
});
