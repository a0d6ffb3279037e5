import { artefactsFor } from '../../src/artifacts/catalogue.ts';
import { defaultCacheDirectory } from '../../src/artifacts/directories.ts';
import { goSource } from '../../src/artifacts/go/source.ts';
import { ownArchitecture } from '../../src/artifacts/help.ts';
import { createStore } from '../../src/artifacts/store.ts';

/** The path of a program that comes with this version of Kubernetes, for this machine. Builds it where the cache lacks it. */
export async function binaryOf(program: string, kubernetesVersion: string, lock: { lockPath?: string } = {}): Promise<string> {
  const store = createStore({ cacheDirectory: defaultCacheDirectory(), source: goSource(), ...lock });
  const artefacts = artefactsFor({ kubernetesVersion, arch: ownArchitecture()! });
  const [binary] = await store.resolve(artefacts.filter(({ name }) => name === program));
  return store.path(binary!, program);
}
