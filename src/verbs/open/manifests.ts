import { readdir, readFile, realpath, stat } from 'node:fs/promises';
import { join } from 'node:path';
import pLimit from 'p-limit';
import { codeOf, gatherErrors, isSlipwayError, SlipwayError, messageOf, type Where } from '../../base/errors.ts';
import { unlessMissing } from '../../base/files.ts';
import { enforceLimit } from '../../config/manifest-limits.ts';
import { parseManifests, type ManifestFile, type Manifests } from '../../config/manifests.ts';
import type { LoadedCluster } from '../../config/parse.ts';

/** A path of spec.addons.manifests, with its position in the cluster file. */
interface Named {
  path: string;
  where: Where;
}

interface FoundFile extends Named {
  /** Identifies a file that several paths or symbolic links lead to. */
  real: string;
  size: number;
}

const MANIFEST_NAME = /\.(ya?ml|json)$/;
const OPEN_FILES = 16;

/**
 * Reads the files of spec.addons.manifests and, in its directories and their subdirectories, all .yaml, .yml and .json files in order of
 * name. Connects to no host. Throws MANIFEST_UNREADABLE, MANIFEST_TOO_LARGE, MANIFEST_INVALID or MANIFEST_EMPTY (usage).
 */
export async function readManifests({ cluster, locate }: Pick<LoadedCluster, 'cluster' | 'locate'>): Promise<Manifests> {
  const named = cluster.addons.manifests.map((path, index) => ({ path, where: locate(['spec', 'addons', 'manifests', index], false) }));
  const found = await everyOne(named.map(filesAt));
  const files = new Map<string, FoundFile>();
  let bytes = 0;
  for (const file of found.flat()) {
    if (files.has(file.real)) continue;
    enforceLimit('files', files.set(file.real, file).size, () => file.where);
    enforceLimit('bytes', (bytes += file.size), () => file.where);
  }
  const limit = pLimit(OPEN_FILES);
  const texts = await everyOne([...files.values()].map((file) => limit(readText, file)));
  const manifests = parseManifests(texts);
  // An empty path is usually a mistake, such as a failed checkout, and would delete every object that came from it.
  const empty = named.filter((_, i) => !found[i]!.some(({ real }) => manifests.sources.has(files.get(real)!.path)));
  if (empty.length > 0) throw gatherErrors(empty.map(noObjects), `${empty.length} paths of spec.addons.manifests contain no object`);
  return manifests;
}

const readText = async ({ path, where }: FoundFile): Promise<ManifestFile> => ({
  path,
  text: await reading(path, where, () => readFile(path, 'utf8')),
});

/** Like Promise.all, but reports all failures together. */
async function everyOne<T>(work: readonly Promise<T>[]): Promise<T[]> {
  const results = await Promise.allSettled(work);
  const errors = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as unknown] : []));
  if (errors.length > 0) throw gatherErrors(errors, `${errors.length} manifests cannot be read`);
  return results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
}

async function filesAt({ path: root, where }: Named): Promise<FoundFile[]> {
  const files: FoundFile[] = [];
  const visited = new Set<string>();
  const visit = (path: string, known?: string): Promise<void> =>
    reading(path, where, async () => {
      const [real, stats] = await Promise.all([known ?? realpath(path), stat(path)]);
      // A symbolic link may lead back to a parent directory.
      if (visited.has(real)) return;
      visited.add(real);
      if (stats.isFile()) return enforceLimit('files', files.push({ path, where, real, size: stats.size }), () => where);
      if (!stats.isDirectory()) throw new Error('it is not a regular file');
      const entries = await readdir(path, { withFileTypes: true });
      // Hidden names are those of version control, editors and macOS.
      for (const entry of entries.filter(({ name }) => !name.startsWith('.')).sort((a, b) => (a.name < b.name ? -1 : 1))) {
        const inner = join(path, entry.name);
        const target = entry.isSymbolicLink() ? await unlessMissing(stat(inner)) : entry;
        if (target?.isDirectory() || MANIFEST_NAME.test(entry.name))
          await visit(inner, entry.isSymbolicLink() ? undefined : join(real, entry.name));
      }
    });
  await visit(root);
  return files;
}

const noObjects = ({ path, where }: Named): SlipwayError =>
  new SlipwayError(`${path} contains no Kubernetes object`, {
    code: 'MANIFEST_EMPTY',
    category: 'usage',
    where,
    hint: 'Only .yaml, .yml and .json files of a directory are read. To delete the objects that came from this path, remove it from spec.addons.manifests.',
  });

async function reading<T>(path: string, where: Where, read: () => Promise<T>): Promise<T> {
  try {
    return await read();
  } catch (cause) {
    if (isSlipwayError(cause)) throw cause;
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
