import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { COMING_UP } from '../../src/checks/verify/verify.ts';
import { installedLab } from '../helpers/installed-lab.ts';
import type { TestLab } from '../helpers/lab.ts';

describe('a node that needs minutes for a pod, and has no complaint', () => {
  let lab: TestLab;
  beforeAll(async () => {
    lab = await installedLab('pair');
    await lab.ok('verify');
  });
  afterAll(() => lab.down());

  /** The plugin host-local waits for this lock before it gives a pod its address. */
  const holdUp = (seconds: number): Promise<string> =>
    lab.on('w-1', `systemd-run --unit=slow flock "$(ls /var/lib/cni/networks/*/lock)" sleep ${seconds}`);

  test('fails a verification after the time that was asked for, which says how to give it more', async () => {
    await holdUp(600);
    const { exitCode, stdout } = await lab.slipway('verify', '--wait', '20');
    await lab.on('w-1', 'systemctl stop slow');
    expect([exitCode, stdout]).toEqual([1, expect.stringMatching(/w-1: no pod starts: Pending: ContainerCreating\n.*verify --wait/)]);
  });

  test('fails no run', async () => {
    const file = join(lab.directory, 'cluster.yaml');
    await writeFile(file, (await readFile(file, 'utf8')).replace('name: w-1,', '$& labels: { speed: slow },'));
    await holdUp(COMING_UP + 60);
    expect((await lab.ok('apply', '--yes')).stderr).toContain('A pod starts on every node: on 2 of 2 nodes');
    expect(await lab.on('w-1', 'systemctl is-active slow || :')).toBe('inactive');
  });
});
