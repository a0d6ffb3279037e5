import * as z from 'zod';
import { groupBy } from '../../base/group.ts';
import type { Kube, ObjectName } from '../../kube/client.ts';
import { conditionsSchema, nodeSchema } from '../../kube/objects.ts';
import { resources, type ObjectRef } from '../../kube/resources.ts';

export const nodeRef = (name: string): ObjectRef => ({ resource: resources.nodes, name });

export const nodeNames = (names: readonly string[]): ObjectName[] => names.map((name) => ({ apiVersion: 'v1', kind: 'Node', name }));

/** Loose, because taints are written back as they were read. */
const taintSchema = z.looseObject({ key: z.string(), value: z.string().optional(), effect: z.string() });

/** The fields of a Node that tasks change or wait for. */
export const liveNodeSchema = z.object({
  metadata: nodeSchema.shape.metadata.extend({ finalizers: z.array(z.string()).default([]) }),
  spec: z.object({ unschedulable: z.boolean().default(false), taints: z.array(taintSchema).optional() }),
  status: z.object({
    conditions: conditionsSchema,
    volumesInUse: z.array(z.unknown()).default([]),
    volumesAttached: z.array(z.unknown()).default([]),
  }),
});

export type LiveNode = z.output<typeof liveNodeSchema>;

export const getNode = (kube: Kube, name: string): Promise<LiveNode | undefined> => kube.get(nodeRef(name), liveNodeSchema);

export interface TaintChange {
  /** Each replaces a taint with the same key and effect. */
  set: readonly { key: string; value: string; effect: string }[];
  /** `KEY:EFFECT` */
  remove?: readonly string[];
}

const idOf = ({ key, effect }: { key: string; effect: string }): string => `${key}:${effect}`;

/**
 * The API replaces a node's taints as a whole. So the patch fails if a controller has changed them since `nodes` were read, and the caller
 * has to read them again. Nodes with equal taints share one call of kubectl.
 */
export async function changeTaints(kube: Kube, nodes: readonly LiveNode[], { set, remove = [] }: TaintChange): Promise<void> {
  for (const group of groupBy(nodes, ({ spec }) => JSON.stringify(spec.taints)).values()) {
    const { taints } = group[0]!.spec;
    const current = taints ?? [];
    const added = set.filter((wanted) => !current.some((taint) => idOf(taint) === idOf(wanted) && (taint.value ?? '') === wanted.value));
    const dropped = [...remove, ...added.map(idOf)];
    const kept = current.filter((taint) => !dropped.includes(idOf(taint)));
    if (added.length === 0 && kept.length === current.length) continue;
    await kube.patchAll(nodeNames(group.map(({ metadata }) => metadata.name)), [
      { op: 'test', path: '/spec/taints', value: taints ?? null },
      { op: 'add', path: '/spec/taints', value: [...kept, ...added] },
    ]);
  }
}
