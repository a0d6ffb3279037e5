import { copyFile, mkdir, readFile, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { parse } from 'yaml';
import { packageRoot } from '../../../src/base/package-root.ts';
import { installedLab } from '../../helpers/installed-lab.ts';
import { slipwayBin, type TestLab } from '../../helpers/lab.ts';

let lab: TestLab;
beforeAll(async () => {
  lab = await installedLab('trio');
});
afterAll(() => lab?.down());

describe('what docs/automation.md has to be copied', () => {
  let page: string;
  beforeAll(async () => {
    page = await readFile(join(packageRoot(), 'docs/automation.md'), 'utf8');
    await mkdir(join(lab.directory, 'bin'));
    await symlink(slipwayBin, join(lab.directory, 'bin/slipway'));
  });
  const blocks = (language: string): string[] =>
    [...page.matchAll(new RegExp(`^\`\`\`${language}\\n(.*?)^\`\`\``, 'gms'))].map(([, text]) => text!);
  const run = async (script: string, directory = lab.directory): Promise<string> => {
    const env = { PATH: `${join(lab.directory, 'bin')}:${process.env['PATH']}`, SLIPWAY_BACKUP_PASSPHRASE: 'of the runners' };
    return (await execa('bash', ['-euo', 'pipefail', '-c', script], { cwd: directory, env, stdin: 'ignore' })).stdout;
  };

  test('as shell runs on a cluster that is as its file says', async () => {
    // The programs of others are not here.
    const scripts = blocks('sh').filter((text) => !text.includes('grype'));
    expect(scripts.length).toBeGreaterThan(2);
    const printed: string[] = [];
    for (const script of scripts) printed.push(await run(script));
    expect(printed[0]).toBe('unchanged');
  });

  test('as a job of CI applies from a fresh clone', async () => {
    await run('slipway state push');
    const clone = join(lab.directory, 'clone');
    await mkdir(clone);
    for (const name of ['cluster.yaml', 'cluster.lock', 'known_hosts', 'id_ed25519'])
      await copyFile(join(lab.directory, name), join(clone, name));
    const workflow = blocks('yaml').map((text) => parse(text) as { jobs?: { apply: { steps: { run?: string }[] } } });
    const steps = workflow.flatMap(({ jobs }) => jobs?.apply.steps ?? []).flatMap((step) => step.run ?? []);
    expect(steps).toContain('slipway state pull');
    for (const step of steps) await run(step, clone);
  });

  test('as a task of Ansible tells that nothing was changed', async () => {
    const tasks = blocks('yaml').flatMap((text) => parse(text) as Record<string, { cmd: string }>[]);
    const [task] = tasks.filter((one) => 'ansible.builtin.command' in one);
    expect(JSON.parse(await run(task!['ansible.builtin.command']!.cmd))).toMatchObject({ result: 'unchanged' });
  });
});
