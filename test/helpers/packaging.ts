import { cp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from '@jest/globals';
import { execa } from 'execa';
import { ownVersion, packageRoot } from '../../src/base/package-root.ts';

/** Copies the working tree as a clone would have it: without dist/ and node_modules/. */
export async function copySources(to: string): Promise<void> {
  const listed = (...which: string[]) => execa('git', ['ls-files', ...which], { cwd: packageRoot(), lines: true });
  const { stdout: deleted } = await listed('--deleted');
  const { stdout: files } = await listed('--cached', '--others', '--exclude-standard');
  for (const file of files) if (!deleted.includes(file)) await cp(join(packageRoot(), file), join(to, file));
}

/** Runs an installed `slipway` in a directory outside the checkout, with commands that read the package's own files. */
export async function expectWorkingProgram(program: string, directory: string): Promise<void> {
  const slipway = async (...args: string[]) => (await execa(program, args, { cwd: directory, all: true })).all;
  expect(await slipway('version')).toContain(`slipway ${ownVersion()}`);
  expect(await slipway('explain', 'CLUSTER_FILE_INVALID')).toContain('CLUSTER_FILE_INVALID');
  await writeFile(join(directory, 'cluster.yaml'), 'spec:\n  hosts:\n    - { address: 192.0.2.11, roles: [control-plane, worker] }\n');
  expect(await slipway('validate')).toContain('cluster.yaml');
}
