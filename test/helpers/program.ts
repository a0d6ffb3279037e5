import { mkdtemp, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { build } from 'esbuild';
import { packageRoot } from '../../src/base/package-root.ts';

/** Makes `file` of a program that imports our sources as from the root of the repository. Returns its new directory, which the caller removes. */
export async function builtProgram(file: string, contents: string): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'slipway-program-'));
  // A module may read a script of ours as soon as it is loaded.
  for (const name of ['node_modules', 'package.json', 'templates']) await symlink(join(packageRoot(), name), join(directory, name));
  await build({
    ...{ bundle: true, platform: 'node', format: 'esm', packages: 'external', outfile: join(directory, file) },
    stdin: { contents, resolveDir: packageRoot() },
  });
  return directory;
}
