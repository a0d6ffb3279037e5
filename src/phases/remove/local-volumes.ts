import { count, list } from '../../base/words.ts';
import type { Host } from '../../config/cluster.ts';
import type { Phase } from '../../engine/phase.ts';
import type { Deletion, Desired } from '../../engine/step.ts';
import type { StrandedVolume } from '../../view/local-data.ts';
import { plannedHosts, type Context } from '../context/context.ts';
import { localDataOf } from '../context/intent.ts';
import { observerOf } from '../observer.ts';
import { resetStep } from '../steps/step-ids.ts';
import { deleteVolumes } from '../tasks/volumes.ts';
import { stepOf } from './removal.ts';

export const strandedVolumes = (context: Context): StrandedVolume[] => localDataOf(context).filter((data) => data.kind === 'volume');

/** The data that a node's pods lose when they move to another node. */
export function podDataLosses(context: Context, { name: host }: Host): Deletion[] {
  return localDataOf(context)
    .filter(({ node }) => node === host)
    .flatMap((data): Deletion[] => {
      if (data.kind === 'scratch') return [{ host, what: `emptyDir or ephemeral data of pod ${data.pod} (${list(data.names)})` }];
      return data.isPinned
        ? []
        : [{ host, what: `access to the data of PersistentVolume ${data.name}; its pods start elsewhere without it` }];
    });
}

/** While its claim is bound to a volume on a node that is gone, a pod stays Pending. Without the claim, a StatefulSet creates a new one. */
export const deleteLocalVolumes: Phase<Context> = {
  id: 'delete-local-volumes',
  title: 'Delete local volumes',
  summary: 'With --delete-data, deletes the PersistentVolumes that only the removed nodes can reach, and their claims.',
  plan: (context) =>
    plannedHosts(context).flatMap((host): Desired[] => {
      const volumes = strandedVolumes(context).filter(({ node, isPinned }) => isPinned && node === host.name);
      if (volumes.length === 0 || !context.deleteData) return [];
      return [
        {
          id: stepOf(context, 'volumes', host),
          host: observerOf(context)!.name,
          concerns: host.name,
          summary: `delete ${count(volumes.length, 'local volume')} of ${host.name}`,
          action: deleteVolumes.action({ volumes: volumes.map(({ name, claim }) => ({ name, claim })) }),
          deletes: volumes.map(({ name, claim }) => ({
            host: host.name,
            what: `PersistentVolume ${name}${claim ? ` and its claim ${claim.namespace}/${claim.name}` : ''}`,
          })),
          after: [stepOf(context, 'drain', host), resetStep(host, 'containers')],
        },
      ];
    }),
};
