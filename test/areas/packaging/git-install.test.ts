import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, test } from '@jest/globals';
import { execa } from 'execa';
import { copySources, expectWorkingProgram } from '../../helpers/packaging.ts';

const directory = await mkdtemp(join(tmpdir(), 'slipway-git-install-'));
afterAll(() => rm(directory, { recursive: true, force: true }));

test('npm install from a git URL builds a working slipway', async () => {
  const [repository, project] = [join(directory, 'repository'), join(directory, 'project')];
  await copySources(repository);
  const git = (...args: string[]) =>
    execa('git', ['-c', 'user.name=test', '-c', 'user.email=test@example.com', ...args], { cwd: repository });
  await git('init');
  await git('add', '--all');
  await git('commit', '--message', 'Sources');

  await mkdir(project);
  await writeFile(join(project, 'package.json'), '{ "private": true }');
  await execa('npm', ['install', '--no-audit', '--no-fund', `git+file://${repository}`], { cwd: project });
  await rm(repository, { recursive: true });
  await expectWorkingProgram(join(project, 'node_modules/.bin/slipway'), project);
});
