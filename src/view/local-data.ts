import * as z from 'zod';
import { qualifiedName } from '../kube/objects.ts';
import type { Node } from './nodes.ts';
import { matchesAffinity, placementSchema } from './placement.ts';

export const volumeSchema = z.object({
  metadata: z.object({ name: z.string() }),
  spec: z.object({
    claimRef: z.object({ namespace: z.string().default(''), name: z.string().default('') }).optional(),
    hostPath: z.object({}).optional(),
    local: z.object({}).optional(),
    nodeAffinity: z.object({ required: placementSchema.shape.affinity.optional() }).optional(),
    persistentVolumeReclaimPolicy: z.string().optional(),
  }),
  status: z.object({ phase: z.string().optional() }).optional(),
});
export type Volume = z.output<typeof volumeSchema>;

export const podVolumesSchema = z
  .array(
    z.object({
      name: z.string(),
      emptyDir: z.object({ medium: z.string().optional() }).optional(),
      ephemeral: z.object({}).optional(),
      persistentVolumeClaim: z.object({ claimName: z.string() }).optional(),
    }),
  )
  .default([]);

export const podSchema = z.object({
  metadata: z.object({ namespace: z.string(), name: z.string() }),
  spec: z.object({ nodeName: z.string(), volumes: podVolumesSchema }),
});
export type Pod = z.output<typeof podSchema>;

/** A PersistentVolume whose data no remaining node can reach. */
export interface StrandedVolume {
  kind: 'volume';
  node: string;
  name: string;
  /** Undefined: the claim was deleted and the volume retained. */
  claim: { namespace: string; name: string } | undefined;
  /** `NAMESPACE/NAME` */
  pods: readonly string[];
  /** False for a directory that other nodes may mount too: its pods start elsewhere, without the data. */
  isPinned: boolean;
}

/** The emptyDir and ephemeral volumes of a pod, which Kubernetes deletes with it. */
export interface ScratchVolumes {
  kind: 'scratch';
  node: string;
  /** `NAMESPACE/NAME` */
  pod: string;
  names: readonly string[];
}

export type LocalData = StrandedVolume | ScratchVolumes;

type Labelled = Pick<Node, 'name' | 'labels'>;

interface Storage {
  leaving: readonly Labelled[];
  staying: readonly Labelled[];
  volumes: readonly Volume[];
  /** Those on the nodes that leave. */
  pods: readonly Pod[];
}

/** The user data that the cluster loses with some nodes. */
export function localDataOf({ leaving, staying, volumes, pods }: Storage): LocalData[] {
  const users = new Map<string, Pod[]>();
  const ephemeral = new Set<string>();
  for (const pod of pods)
    for (const { name, persistentVolumeClaim, ephemeral: template } of pod.spec.volumes) {
      // Kubernetes names the claim of an ephemeral volume POD-VOLUME.
      if (template) ephemeral.add(`${qualifiedName(pod)}-${name}`);
      if (!persistentVolumeClaim) continue;
      const claim = `${pod.metadata.namespace}/${persistentVolumeClaim.claimName}`;
      users.set(claim, [...(users.get(claim) ?? []), pod]);
    }
  const stranded = volumes.filter(holdsData).flatMap(({ metadata: { name }, spec, status }): StrandedVolume[] => {
    const claim = status?.phase === 'Bound' ? spec.claimRef : undefined;
    const key = claim ? `${claim.namespace}/${claim.name}` : '';
    const using = users.get(key) ?? [];
    const affinity = spec.nodeAffinity?.required;
    const only = affinity && leaving.find((node) => matchesAffinity(affinity, node));
    const isPinned = only !== undefined && !staying.some((node) => matchesAffinity(affinity!, node));
    // The data of a directory is on the node where its pod runs, whichever other nodes may mount the same path.
    const isDirectory = spec.hostPath !== undefined || spec.local !== undefined;
    const node = isPinned ? only.name : isDirectory ? using[0]?.spec.nodeName : undefined;
    return node === undefined || ephemeral.has(key)
      ? []
      : [{ kind: 'volume', node, name, claim, pods: using.map(qualifiedName), isPinned }];
  });
  return [...stranded, ...pods.flatMap(scratchOf)];
}

const holdsData = ({ spec, status }: Volume): boolean =>
  status?.phase === 'Bound' || (status?.phase === 'Released' && spec.persistentVolumeReclaimPolicy === 'Retain');

function scratchOf(pod: Pod): ScratchVolumes[] {
  const names = pod.spec.volumes.filter(({ emptyDir, ephemeral }) => ephemeral ?? (emptyDir && !emptyDir.medium)).map(({ name }) => name);
  return names.length === 0 ? [] : [{ kind: 'scratch', node: pod.spec.nodeName, pod: qualifiedName(pod), names }];
}
