import { sh, type Shell } from '../../base/quote.ts';
import { count, list } from '../../base/words.ts';
import { KUBECTL } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import type { Phase } from '../../engine/phase.ts';
import type { Deletion, Desired } from '../../engine/step.ts';
import type { StrandedVolume } from '../../view/local-data.ts';
import { plannedHosts, type Context } from '../context/context.ts';
import { observerOf } from '../nodes.ts';
import { resetStep } from '../steps/step-ids.ts';
import { stepOf } from './removal.ts';

export const strandedVolumes = ({ localData = [] }: Context): StrandedVolume[] => localData.filter((data) => data.kind === 'volume');

/** The data that the pods of a node do not take along when they leave it. */
export function leftByPods({ localData = [] }: Context, { name: host }: Host): Deletion[] {
  return localData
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
          action: { kind: 'script', script: volumes.map(deleteScript).join('\n') },
          deletes: volumes.map(({ name, claim }) => ({
            host: host.name,
            what: `PersistentVolume ${name}${claim ? ` and its claim ${claim.namespace}/${claim.name}` : ''}`,
          })),
          after: [stepOf(context, 'drain', host), resetStep(host, 'containers')],
        },
      ];
    }),
};

const DELETE: Shell = `${KUBECTL} delete --ignore-not-found --wait=false`;

/** The claim first: a run that is interrupted in between finds the volume again. */
const deleteScript = ({ name, claim }: StrandedVolume): Shell =>
  (claim ? `${DELETE} ${sh`--namespace=${claim.namespace} persistentvolumeclaim/${claim.name}`}\n` : '') +
  `${DELETE} ${sh`persistentvolume/${name}`}`;
