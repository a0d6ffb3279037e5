import { artifactsFor } from '../../src/artifacts/catalog.ts';
import { defaultCacheDirectory } from '../../src/artifacts/directories.ts';
import { goSource } from '../../src/artifacts/go/source.ts';
import { localArchitecture } from '../../src/artifacts/help.ts';
import { createStore } from '../../src/artifacts/store.ts';

/** The path of a program that comes with this version of Kubernetes, for this machine. Builds it where the cache lacks it. */
export const binaryOf = (program: string, kubernetesVersion: string, lock: { lockPath?: string } = {}): Promise<string> =>
  programOf(program, program, kubernetesVersion, lock);

/** The same for an artifact with several programs. */
export async function programOf(
  artifact: string,
  program: string,
  kubernetesVersion: string,
  lock: { lockPath?: string } = {},
): Promise<string> {
  const store = createStore({ cacheDirectory: defaultCacheDirectory(), source: goSource(), ...lock });
  const artifacts = artifactsFor({ kubernetesVersion, arch: localArchitecture()! });
  const [binary] = await store.resolve(artifacts.filter(({ name }) => name === artifact));
  return store.path(binary!, program);
}
