import * as z from 'zod';
import { readAnswer } from '../../kube/answer.ts';
import type { Kube } from '../../kube/client.ts';
import { unlessMissing } from '../../kube/errors.ts';
import { apiPathOf, type ObjectRef } from '../../kube/resources.ts';
import type { RenderedObject } from './objects.ts';

const discoverySchema = z.object({ resources: z.array(z.object({ name: z.string(), kind: z.string(), namespaced: z.boolean() })) });

/** Where each object of a release in `namespace` is in the API. Objects of a kind that the API no longer serves are not in the result. */
export async function locate(kube: Kube, objects: readonly RenderedObject[], namespace: string): Promise<Map<RenderedObject, ObjectRef>> {
  const located = new Map<RenderedObject, ObjectRef>();
  for (const apiVersion of new Set(objects.map((object) => object.apiVersion))) {
    const text = await unlessMissing(kube.raw(apiPathOf(apiVersion)));
    const served = text === undefined ? [] : readAnswer(kube.host, text, discoverySchema).resources;
    for (const object of objects.filter((candidate) => candidate.apiVersion === apiVersion)) {
      const type = served.find(({ name, kind }) => kind === object.kind && !name.includes('/'));
      if (!type) continue;
      const scope = type.namespaced ? object.metadata.namespace || namespace : undefined;
      located.set(object, { resource: { apiVersion, plural: type.name }, namespace: scope, name: object.metadata.name });
    }
  }
  return located;
}

const nameSchema = z.object({ kind: z.string(), metadata: z.object({ name: z.string(), namespace: z.string().optional() }) });

/** Those of the objects that the cluster has. */
export async function existing(kube: Kube, objects: readonly RenderedObject[], namespace: string): Promise<RenderedObject[]> {
  const located = [...(await locate(kube, objects, namespace))];
  const names = located.map(([{ apiVersion, kind }, { name, namespace: scope }]) => ({
    apiVersion,
    kind,
    name,
    ...(scope && { namespace: scope }),
  }));
  const found = new Set(
    (await kube.getAll(names, nameSchema)).map(({ kind, metadata }) => [kind, metadata.namespace, metadata.name].join()),
  );
  return located.flatMap(([object, ref]) => (found.has([object.kind, ref.namespace, ref.name].join()) ? object : []));
}

/** Annotates the live objects, so that an upgrade or a rollback that drops them from the manifest does not delete them. */
export async function protect(kube: Kube, objects: readonly RenderedObject[], namespace: string): Promise<void> {
  for (const object of (await locate(kube, objects, namespace)).values())
    await unlessMissing(kube.patch(object, { metadata: { annotations: { 'helm.sh/resource-policy': 'keep' } } }));
}
