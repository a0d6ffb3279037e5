import { mkdtemp, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { build } from 'esbuild';
import { packageRoot } from '../../src/base/package-root.ts';

/** Makes `file` of a program that imports our sources as from the root of the repository. Returns its new directory, which the caller removes. */
export async function builtProgram(file: string, contents: string): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'slipway-program-'));
  await symlink(join(packageRoot(), 'node_modules'), join(directory, 'node_modules'));
  await build({
    ...{ bundle: true, platform: 'node', format: 'esm', packages: 'external', outfile: join(directory, file) },
    stdin: { contents, resolveDir: packageRoot() },
  });
  return directory;
}
