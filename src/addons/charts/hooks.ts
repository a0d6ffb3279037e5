import * as z from 'zod';
import { SlipwayError } from '../../base/errors.ts';
import { andMore, FEW } from '../../base/words.ts';
import { kindOf, nameOf } from '../../config/manifests.ts';
import { CRD, dataIn } from '../data.ts';
import { objectsIn, type RenderedObject } from './objects.ts';

/** The hooks of a release, as Helm stores and prints them. */
export const hooksSchema = z
  .array(
    z.looseObject({
      manifest: z.string().optional(),
      events: z.array(z.string()).optional(),
      delete_policies: z.array(z.string()).optional(),
    }),
  )
  .nullish();

export type Hooks = z.output<typeof hooksSchema>;

export type Operation = 'install' | 'upgrade' | 'rollback' | 'delete';

/** The hooks among rendered objects. */
export function hooksAmong(objects: readonly RenderedObject[]): Hooks {
  const listIn = (value: unknown): string[] => (typeof value === 'string' ? value.split(',').map((item) => item.trim().toLowerCase()) : []);
  return objects.flatMap((object) => {
    const { 'helm.sh/hook': events, 'helm.sh/hook-delete-policy': policies } = object.metadata.annotations ?? {};
    return events === undefined ? [] : { manifest: JSON.stringify(object), events: listIn(events), delete_policies: listIn(policies) };
  });
}

/** Helm applies a hook over an existing object, so the policies that act afterwards delete that object too. Without a policy, the first one holds. */
const DELETING_POLICIES: readonly string[] = ['before-hook-creation', 'hook-succeeded', 'hook-failed'];

const dataOf = (object: RenderedObject): string | undefined => dataIn({ ...object, metadata: { name: object.metadata.name } });

/** The hook objects with user data that the operation may delete if they exist. Helm ignores helm.sh/resource-policy on hooks, but never deletes a CRD. */
export function dataHooks(hooks: Hooks, operation: Operation): RenderedObject[] {
  return (hooks ?? [])
    .filter(({ events = [] }) => events.includes(`pre-${operation}`) || events.includes(`post-${operation}`))
    .filter(({ delete_policies: policies = [] }) => policies.length === 0 || policies.some((policy) => DELETING_POLICIES.includes(policy)))
    .flatMap(({ manifest = '' }) => objectsIn(manifest, 'a Helm hook'))
    .filter((object) => object.metadata.name !== '' && kindOf(object) !== CRD && dataOf(object) !== undefined);
}

export function hooksDeleteData(
  { name, namespace }: Readonly<Record<'name' | 'namespace', string>>,
  operation: Operation,
  objects: readonly RenderedObject[],
): SlipwayError {
  const names = objects.map((object) => {
    const { apiVersion, kind, metadata } = object;
    return `${nameOf({ apiVersion, kind, name: metadata.name, ...(metadata.namespace && { namespace: metadata.namespace }) })} (${dataOf(object)})`;
  });
  const doing = operation === 'delete' ? 'uninstall' : operation;
  return new SlipwayError(
    `cannot ${doing} the Helm release ${namespace}/${name}: Helm would delete existing objects that the chart declares as hooks: ${andMore(names, FEW)}`,
    {
      code: 'REMOVE_STRANDS_DATA',
      category: 'refused',
      hint: `Apply a version of the chart in which they are not pre-${operation} or post-${operation} hooks, or give up their data with slipway apply --delete-data.`,
    },
  );
}
