import { codeOf, messageOf, SlipwayError } from '../base/errors.ts';
import { readLimited } from '../base/read-limited.ts';
import { size } from '../base/words.ts';
import { MAX_FILE_BYTES } from './input-limits.ts';
import { type LoadedCluster, parseCluster } from './parse.ts';

/**
 * Reads a cluster file. Throws SlipwayError CLUSTER_FILE_MISSING or CLUSTER_FILE_UNREADABLE, or SlipwayErrors CLUSTER_FILE_INVALID (all
 * usage).
 */
export async function loadCluster(path: string): Promise<LoadedCluster> {
  return parseCluster(await readClusterFile(path), path);
}

/** Reads the text of a cluster file without validating it. Throws CLUSTER_FILE_MISSING or CLUSTER_FILE_UNREADABLE (usage). */
export async function readClusterFile(path: string): Promise<string> {
  let bytes: Buffer | undefined;
  try {
    bytes = readLimited(path, MAX_FILE_BYTES);
  } catch (error) {
    const code = codeOf(error);
    if (code === 'ENOENT' || code === 'ENOTDIR') {
      throw new SlipwayError(`There is no cluster file at ${path}`, {
        code: 'CLUSTER_FILE_MISSING',
        category: 'usage',
        where: { file: path },
        hint: 'Write one with slipway init, or name another with -f FILE.',
        cause: error,
      });
    }
    throw new SlipwayError(`Cannot read the cluster file ${path}: ${messageOf(error)}`, {
      code: 'CLUSTER_FILE_UNREADABLE',
      category: 'usage',
      where: { file: path },
      hint: 'Name a file that you can read: -f FILE.',
      cause: error,
    });
  }
  if (bytes === undefined) {
    throw new SlipwayError(`${path} is larger than ${size(MAX_FILE_BYTES)}, which is the limit for a cluster file`, {
      code: 'CLUSTER_FILE_UNREADABLE',
      category: 'usage',
      where: { file: path },
      hint: 'Check that this is the right file. Settings that many hosts share take less space in spec.ssh or behind a YAML anchor.',
    });
  }
  // A UTF-16 byte order mark, in either byte order.
  if (['fffe', 'feff'].includes(bytes.toString('hex', 0, 2))) {
    throw new SlipwayError(`The cluster file ${path} is UTF-16, and must be UTF-8`, {
      code: 'CLUSTER_FILE_UNREADABLE',
      category: 'usage',
      where: { file: path },
      hint: 'Save it as UTF-8. In Windows PowerShell > writes UTF-16: use Out-File -Encoding utf8.',
    });
  }
  return bytes.toString('utf8');
}
