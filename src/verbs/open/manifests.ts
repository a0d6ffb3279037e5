import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { codeOf, gatherErrors, SlipwayError, messageOf, type Where } from '../../base/errors.ts';
import { parseManifests, type ManifestFile, type Manifests } from '../../config/manifests.ts';
import type { LoadedCluster } from '../../config/parse.ts';

/**
 * Reads the files of spec.addons.manifests, and of directories all .yaml, .yml and .json in them, by name. Asks no host. Throws
 * MANIFEST_UNREADABLE or MANIFEST_INVALID (usage).
 */
export async function readManifests({ cluster, locate }: Pick<LoadedCluster, 'cluster' | 'locate'>): Promise<Manifests> {
  const named = await Promise.allSettled(
    cluster.addons.manifests.map(async (path, index): Promise<ManifestFile[]> => {
      const where = locate(['spec', 'addons', 'manifests', index], false);
      const files: ManifestFile[] = [];
      for (const file of await filesAt(path, where))
        files.push({ path: file, text: await reading(file, where, () => readFile(file, 'utf8')) });
      return files;
    }),
  );
  const unread = named.flatMap((result) => (result.status === 'rejected' ? [result.reason as unknown] : []));
  if (unread.length > 0) throw gatherErrors(unread, `${unread.length} manifests cannot be read`);
  const files = named.flatMap((result) => (result.status === 'fulfilled' ? result.value : []));
  // A file that is named and lies in a directory that is named too is one file.
  return parseManifests([...new Map(files.map((file) => [file.path, file])).values()]);
}

async function filesAt(path: string, where: Where): Promise<string[]> {
  return reading(path, where, async () => {
    if (!(await stat(path)).isDirectory()) return [path];
    const names = await readdir(path);
    // Not what is hidden, as the files are that macOS and editors put beside others.
    return names
      .filter((name) => /^[^.].*\.(ya?ml|json)$/.test(name))
      .sort()
      .map((name) => join(path, name));
  });
}

async function reading<T>(path: string, where: Where, read: () => Promise<T>): Promise<T> {
  try {
    return await read();
  } catch (cause) {
    const code = codeOf(cause);
    throw new SlipwayError(
      code === 'ENOENT' || code === 'ENOTDIR'
        ? `there is no manifest at ${path}`
        : `the manifest ${path} cannot be read: ${messageOf(cause)}`,
      {
        code: 'MANIFEST_UNREADABLE',
        category: 'usage',
        where,
        hint: 'Paths under spec.addons.manifests are relative to the directory of the cluster file.',
        cause,
      },
    );
  }
}
