import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { defaultCacheDirectory } from '../../src/artifacts/directories.ts';
import { packageRoot } from '../../src/base/package-root.ts';

/** The `slipway` of an earlier commit of this repository, built once into the user's cache. The checkout must have its history. */
export async function slipwayAt(commit: string): Promise<string> {
  const releases = join(defaultCacheDirectory(), 'test-releases');
  const directory = join(releases, commit);
  if (!existsSync(directory)) {
    await mkdir(releases, { recursive: true });
    const partial = await mkdtemp(`${directory}.partial-`);
    try {
      await execa('git', ['archive', commit], { cwd: packageRoot(), buffer: { stdout: false } }).pipe('tar', ['-x', '-C', partial]);
      await execa('npm', ['install', '--no-audit', '--no-fund'], { cwd: partial });
      await execa('npm', ['run', 'build'], { cwd: partial });
      await rename(partial, directory);
    } finally {
      await rm(partial, { recursive: true, force: true });
    }
  }
  return join(directory, 'bin/slipway.js');
}
