import { mkdir, readFile, readdir, symlink, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { transform } from 'esbuild';
import { packageRoot } from '../../../src/base/package-root.ts';

/** Compiles rooms of src/ to plain JavaScript under `directory`, for child processes that are to be killed. */
export async function compileRooms(rooms: readonly string[], directory: string): Promise<void> {
  await writeFile(join(directory, 'package.json'), '{"type":"module"}');
  await symlink(join(packageRoot(), 'node_modules'), join(directory, 'node_modules'));
  for (const room of rooms) {
    const source = join(packageRoot(), 'src', room);
    for (const file of (await readdir(source, { recursive: true })).filter((name) => name.endsWith('.ts'))) {
      const { code } = await transform(await readFile(join(source, file), 'utf8'), { loader: 'ts', target: 'node20' });
      const target = join(directory, room, file.replace(/\.ts$/, '.js'));
      await mkdir(dirname(target), { recursive: true });
      await writeFile(target, code.replaceAll(/("\.[^"]+)\.ts"/g, '$1.js"'));
    }
  }
}
