import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { imageArtifact } from '../../artifacts/addon-artifacts.ts';
import { writeStream } from '../../artifacts/files.ts';
import { progressClock } from '../../artifacts/progress.ts';
import { basicLogin } from '../../artifacts/release/http.ts';
import { pull } from '../../artifacts/release/registry.ts';
import type { Architecture } from '../../artifacts/types.ts';
import { isSlipwayError, reworded, SlipwayError } from '../../base/errors.ts';
import type { RegistryAccess } from '../../config/addon-sources.ts';
import type { Cluster } from '../../config/cluster.ts';
import { parseImage, type ImageName } from '../../config/references.ts';
import { buildKustomization } from '../kustomize.ts';
import { loginFor, trustedCas } from './access.ts';
import { loadChart } from './load.ts';
import { imagesOf, objectsIn } from './objects.ts';
import type { SourceTools } from './tools.ts';

export interface AddonImage {
  image: ImageName;
  /** The add-on that needs it, whose login and CA are used to pull it. */
  addon: RegistryAccess & { name: string };
}

/** Renders every chart and kustomization, which also fetches and pins all that they need, and returns their images. Throws as `loadChart`. */
export async function renderAddonImages({ addons }: Pick<Cluster, 'addons'>, tools: SourceTools): Promise<AddonImage[]> {
  const found: AddonImage[] = [];
  const add = (addon: AddonImage['addon'], references: readonly string[]): void =>
    void found.push(...references.map((reference) => ({ addon, image: parseImage(reference) ?? invalidImage(reference, addon.name) })));
  for (const chart of addons.charts) add(chart, (await loadChart(chart, tools)).images);
  for (const kustomization of addons.kustomize) {
    const { text } = await buildKustomization(kustomization, tools);
    add(kustomization, [...imagesOf(objectsIn(text, `the kustomization ${kustomization.name}`)), ...kustomization.images]);
  }
  return found;
}

/** Brings an image into the cache as an OCI archive, and pins it in cluster.lock. Throws as `pull` and the artifact store do. */
export async function fetchImage({ image, addon }: AddonImage, arch: Architecture, tools: SourceTools): Promise<void> {
  const { reference, registry } = image;
  const artifact = imageArtifact(image, arch);
  await tools.fetch(artifact, {
    identify: () => Promise.resolve({ source: reference, recipe: 'image 1', unpinned: true }),
    async fetch(_, options) {
      const { directory, partial, signal } = options;
      const clock = progressClock(options, () => reference);
      clock.started(artifact);
      const login = loginFor(registry, addon);
      const archive = await pull({
        reference,
        arch,
        directory: join(directory, 'blobs'),
        partial,
        signal,
        locate: (url) => url,
        environment: tools.env,
        login: login && basicLogin(login.username, login.password),
        ca: trustedCas(addon),
        onBytes: (done) => clock.working(artifact, { bytes: { done } }),
      }).catch((error: unknown) => {
        if (!isSlipwayError(error) || error.category === 'aborted') throw error;
        throw reworded(error, {
          message: `the image ${reference} of the add-on ${addon.name} cannot be bundled: ${error.message}`,
          hint: 'Check the image name. A private registry needs credentialsFile in the add-on’s entry, and one with a private CA needs caFile.',
        });
      });
      const path = join(directory, artifact.files[0]!);
      await pipeline(Readable.from(archive.read()), await writeStream(path), signal ? { signal } : {});
      await options.deliver({ artifact: artifact, source: reference, files: { [artifact.files[0]!]: path } });
      clock.finished(artifact);
    },
  });
}

function invalidImage(reference: string, addon: string): never {
  throw new SlipwayError(`the add-on ${addon} names the image ${JSON.stringify(reference.slice(0, 200))}, which is not a valid reference`, {
    code: 'MANIFEST_INVALID',
    category: 'usage',
    hint: 'Check the values that set its registry, name and tag.',
  });
}
