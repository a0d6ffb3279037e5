import { isAddonImage } from '../artifacts/addon-artifacts.ts';
import { imageReference, pinnedImageTag, versionOf } from '../artifacts/catalog.ts';
import type { LockedArtifact } from '../artifacts/types.ts';
import { sh } from '../base/quote.ts';
import { count } from '../base/words.ts';
import { nodeImages } from '../components/declare.ts';
import type { Host } from '../config/cluster.ts';
import { deliveredAt } from '../engine/state.ts';
import { stepId, type Desired } from '../engine/step.ts';
import { oncePerContext, stateOf, type Context } from './context/context.ts';

/** `source` is the image's reference. */
export type BundledImage = Pick<LockedArtifact, 'name' | 'version' | 'source'>;

/**
 * The images of charts and kustomizations that the cluster's bundle has, by artifact name; empty without a bundle. Every node imports them
 * like the built-in images, so the steps of those add-ons must come after `awaitedImages(context, nodes,
 * [...bundledImages(context).keys()])`.
 */
export const bundledImages = oncePerContext(
  ({ packages = [] }: Context): ReadonlyMap<string, BundledImage> =>
    new Map(packages.filter(isAddonImage).map((entry) => [entry.name, entry])),
);

export interface ImageNames {
  reference: string;
  /** Additional names for the image in the runtime. */
  aliases: readonly string[];
  /** References that stay pinned when the other versions of this image are unpinned: add-ons may use several versions at once. */
  inUse: readonly string[];
}

/** The names of an image artifact, built-in or bundled. */
export function imageNames(context: Context, name: string, version: string): ImageNames {
  const bundled = bundledImages(context);
  const reference = bundled.get(name)?.source ?? imageReference(name, version);
  const ofAddons = [...bundled.values()].map(({ source }) => source);
  if (!bundled.has(name)) return { reference, aliases: [pinnedImageTag(name)], inUse: [reference, ...ofAddons] };
  const builtIn = nodeImages(context.cluster).map((image) => imageReference(image, versionOf(image, context.versions)));
  return { reference, aliases: [], inUse: [...builtIn, ...ofAddons] };
}

/** Deletes the archives of images that an earlier bundle had. A missing bundle deletes nothing. */
export function removeFormerArchives(context: Context, host: Host): Desired[] {
  const wanted = bundledImages(context);
  const former = Object.keys(stateOf(context, host).artifacts).flatMap((key) => {
    const [, name = '', version = ''] = /^([\w.-]+)\/(\w[\w.-]*)$/.exec(key) ?? [];
    return isAddonImage({ name }) && !wanted.has(name) ? [deliveredAt({ name, version })] : [];
  });
  if (wanted.size === 0 || former.length === 0) return [];
  return [
    {
      id: stepId(host.name, 'runtime', 'former-image-archives'),
      host: host.name,
      summary: `remove ${count(former.length, 'image archive')} of an earlier bundle`,
      action: { kind: 'script', script: sh`rm -rf ${former}` },
      lane: 'images',
    },
  ];
}
