import { gunzipSync, gzipSync } from 'node:zlib';
import * as z from 'zod';
import { SlipwayError } from '../../base/errors.ts';
import type { Kube } from '../../kube/client.ts';
import { resources } from '../../kube/resources.ts';
import type { ReleaseId } from './chart.ts';
import { hooksSchema } from './hooks.ts';
import { objectsIn, type RenderedObject } from './objects.ts';

/** Marks the releases that Slipway manages. Helm copies labels from one revision to the next. */
export const MANAGED_LABEL = 'slipway.dev/managed';

/** One revision of a Helm release. */
export interface Release extends ReleaseId {
  revision: number;
  /** Helm's own: `deployed`, `failed`, `superseded`, `pending-install`, `pending-upgrade`, `pending-rollback`, `uninstalling` or `uninstalled`. */
  status: string;
  chart: { name: string; version: string };
  /** Whether Slipway installed the release, or the user handed it over. */
  managed: boolean;
  /** The `digest` of the LoadedChart that was installed. Undefined after a failure, and after a manual `helm upgrade` or `helm rollback`. */
  digest: string | undefined;
  /** The manifest, without hooks and the contents of crds/. It may hold secrets. Parsed on each call. */
  objects(): RenderedObject[];
}

/** A revision with the record that Helm stores for it. */
export interface StoredRelease extends Release {
  record: z.output<typeof recordSchema>;
}

const recordSchema = z.looseObject({
  version: z.int(),
  info: z.looseObject({ status: z.string().regex(/^[a-z-]{1,30}$/), description: z.string().default('') }),
  chart: z.looseObject({ metadata: z.looseObject({ name: z.string(), version: z.string() }) }),
  manifest: z.string().default(''),
  hooks: hooksSchema,
});

const secretSchema = z.object({
  metadata: z.object({ namespace: z.string(), labels: z.looseObject({ name: z.string() }) }),
  data: z.object({ release: z.string() }),
});

const MAX_RECORD_BYTES = 64 * 2 ** 20;

/** The digest is kept in the description, which unlike a label is not inherited by a revision that someone else makes. */
export const descriptionOf = (action: string, digest: string | undefined): string => `${action} by Slipway${digest ? ` (${digest})` : ''}`;

/** The latest revision of a release, managed or not. Needs no helm on the host. Throws as `Kube` does, and RELEASE_UNREADABLE (refused). */
export async function readRelease(kube: Kube, { name, namespace }: ReleaseId): Promise<Release | undefined> {
  return latest(await revisions(kube, `name=${name},status!=superseded`, namespace))[0];
}

/** The latest revision of every release that Slipway manages, in all namespaces. Throws as `readRelease`. */
export async function readManagedReleases(kube: Kube): Promise<Release[]> {
  return latest(await revisions(kube, `${MANAGED_LABEL}=true,status!=superseded`));
}

/** All stored revisions, oldest first. Empty for a release that was uninstalled with --keep-history. */
export async function readHistory(kube: Kube, { name, namespace }: ReleaseId): Promise<StoredRelease[]> {
  const history = await revisions(kube, `name=${name}`, namespace);
  return history.at(-1)?.status === 'uninstalled' ? [] : history;
}

/** Changes a stored revision, for which Helm has no command. */
export async function rewrite(
  kube: Kube,
  release: StoredRelease,
  changes: Partial<Record<'status' | 'description' | 'manifest', string>>,
): Promise<void> {
  const { name, namespace, revision, record } = release;
  const { status = release.status, description = record.info.description, manifest = record.manifest } = changes;
  const encoded = gzipSync(JSON.stringify({ ...record, info: { ...record.info, status, description }, manifest })).toString('base64');
  await kube.patch(
    { resource: resources.secrets, namespace, name: `sh.helm.release.v1.${name}.v${revision}` },
    { metadata: { labels: { status } }, data: { release: Buffer.from(encoded).toString('base64') } },
  );
}

function latest(all: readonly Release[]): Release[] {
  const byName = new Map(all.map((release) => [`${release.namespace}/${release.name}`, release]));
  return [...byName.values()].filter(({ status }) => status !== 'uninstalled');
}

async function revisions(kube: Kube, selector: string, namespace?: string): Promise<StoredRelease[]> {
  const secrets = await kube.list(resources.secrets, secretSchema, { namespace, labelSelector: `owner=helm,${selector}` });
  return secrets.map((secret) => decode(secret, kube.host)).sort((a, b) => a.revision - b.revision);
}

/** Helm stores gzipped JSON in base64, which the Secret encodes once more. */
function decode({ metadata: { namespace, labels }, data }: z.output<typeof secretSchema>, host: string): StoredRelease {
  const { name } = labels;
  let record: StoredRelease['record'];
  try {
    const compressed = Buffer.from(Buffer.from(data.release, 'base64').toString(), 'base64');
    record = recordSchema.parse(JSON.parse(gunzipSync(compressed, { maxOutputLength: MAX_RECORD_BYTES }).toString()));
  } catch {
    throw new SlipwayError(`a stored revision of the Helm release ${namespace}/${name} cannot be read`, {
      code: 'RELEASE_UNREADABLE',
      category: 'refused',
      where: { host },
      hint: `Compare helm history -n ${namespace} ${name} with kubectl get secrets -n ${namespace} -l owner=helm, and delete the damaged Secret.`,
    });
  }
  const { version, info, chart, manifest } = record;
  return {
    name,
    namespace,
    revision: version,
    status: info.status,
    chart: { name: chart.metadata.name, version: chart.metadata.version },
    managed: labels[MANAGED_LABEL] === 'true',
    digest: / by Slipway \(([0-9a-f]+)\)$/.exec(info.description)?.[1],
    objects: () => objectsIn(manifest, `the Helm release ${namespace}/${name}`),
    record,
  };
}
