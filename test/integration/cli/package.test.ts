import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { packageRoot } from '../../../src/base/package-root.ts';
import { slipwayBin } from '../../helpers/lab.ts';
import { copySources, expectWorkingProgram } from '../../helpers/packaging.ts';

const directory = await mkdtemp(join(tmpdir(), 'slipway-package-'));
afterAll(() => rm(directory, { recursive: true, force: true }));

test('npm install -g of the packed tarball gives a working slipway', async () => {
  // npm pack would build again, under the tests that are running the program. test/areas/packaging installs with the build.
  const sources = join(directory, 'sources');
  await copySources(sources);
  await cp(join(packageRoot(), 'dist/cli'), join(sources, 'dist/cli'), { recursive: true });
  await execa('npm', ['pkg', 'delete', 'scripts.prepare'], { cwd: sources });
  const { stdout: tarball } = await execa('npm', ['pack', '--silent', '--pack-destination', directory], { cwd: sources });
  // Without the optional native parts of ssh2: not every machine has a compiler.
  const flags = ['--prefix', directory, '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund'];
  await execa('npm', ['install', '--global', ...flags, join(directory, tarball)], { cwd: directory });
  await expectWorkingProgram(join(directory, 'bin/slipway'), directory);
}, 300_000);

test('on native Windows the program says in one line that it needs WSL', async () => {
  const asWindows = "data:text/javascript,Object.defineProperty(process, 'platform', { value: 'win32' })";
  const { exitCode, all } = await execa(process.execPath, ['--import', asWindows, slipwayBin, 'version'], { reject: false, all: true });
  expect([exitCode, all]).toEqual([3, expect.stringMatching(/^[^\n]*WSL[^\n]*$/)]);
});
