import { SlipwayError } from '../../base/errors.ts';
import { count, list, several } from '../../base/words.ts';
import { isNode } from '../../components/topology.ts';
import { resources } from '../../kube/resources.ts';
import { plannedHosts, type Context } from '../../phases/context/context.ts';
import { strandedVolumes } from '../../phases/remove/local-volumes.ts';
import { localDataOf, podSchema, volumeSchema, type LocalData, type Pod, type StrandedVolume } from '../../view/local-data.ts';
import { registeredNodes } from '../../view/nodes.ts';
import type { CheckTools } from '../tools.ts';
import { readApi } from './read-api.ts';

/** Finds the user data on the nodes that are to be removed. Throws as readApi. */
export async function readLocalData(context: Context, open: Pick<CheckTools, 'runner'>): Promise<LocalData[]> {
  const names = plannedHosts(context)
    .filter(isNode)
    .map(({ name }) => name);
  if (names.length === 0) return [];
  const pods: Pod[] = [];
  const volumes = await readApi(context, open, (kube) => kube.list(resources.persistentVolumes, volumeSchema));
  for (const name of names)
    pods.push(
      ...(await readApi(context, open, (kube) => kube.list(resources.pods, podSchema, { fieldSelector: `spec.nodeName=${name}` }))),
    );
  const nodes = registeredNodes(context)!;
  // The volumes of a node outlive its Node object.
  const leaving = names.map((name) => nodes.get(name) ?? { name, labels: [`kubernetes.io/hostname=${name}`] });
  return localDataOf({ leaving, staying: [...nodes.values()].filter(({ name }) => !names.includes(name)), volumes, pods });
}

/** Throws REMOVE_STRANDS_DATA (refused), unless the command line has --delete-data. */
export function refuseStrandingData(context: Context): void {
  const volumes = strandedVolumes(context);
  if (volumes.length === 0 || context.deleteData) return;
  const nodes = [...new Set(volumes.map(({ node }) => node))];
  throw new SlipwayError(`removing ${several(nodes)} would strand the data of ${count(volumes.length, 'local volume')}`, {
    code: 'REMOVE_STRANDS_DATA',
    category: 'refused',
    where: nodes.length === 1 ? { host: nodes[0]! } : {},
    evidence: volumes.map(describe).join('\n'),
    hint: 'move the data to another node and delete these volumes first, or add --delete-data to give it up',
  });
}

function describe({ name, node, claim, pods }: StrandedVolume): string {
  const use = claim ? `claim ${claim.namespace}/${claim.name}` : 'released and retained';
  return `PersistentVolume ${name} on ${node}: ${use}${pods.length === 0 ? '' : `, used by ${pods.length === 1 ? 'pod' : 'pods'} ${list(pods)}`}`;
}
