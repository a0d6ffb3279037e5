import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { newestPatches } from '../../src/artifacts/catalog.ts';
import { DEFAULT_KUBERNETES_VERSION } from '../../src/config/schema.ts';
import type { TestLab } from './lab.ts';

/** The default version of Kubernetes, and the newest of each of the two minors before. */
export const NEW = DEFAULT_KUBERNETES_VERSION;
export const OLD = newestPatches().at(-2)!;
export const OLDER = newestPatches().at(-3)!;

/** The text of a cluster file that names no version, with this one. */
export const atVersion = (text: string, version: string): string => text.replace(/^spec:\n/m, `$&  kubernetes: { version: ${version} }\n`);

/** Installs this version on the fresh hosts of a lab. */
export async function installAt(lab: TestLab, version: string): Promise<void> {
  const file = join(lab.directory, 'cluster.yaml');
  await writeFile(file, atVersion(await readFile(file, 'utf8'), version));
  await lab.ok('apply', '--yes');
}

/** As the API has them, with blanks between them: `v1.37.2 v1.36.3`. */
export const kubeletVersions = (lab: TestLab): Promise<string> =>
  lab.kubectl("get nodes -o jsonpath='{.items[*].status.nodeInfo.kubeletVersion}'");
