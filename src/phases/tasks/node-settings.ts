import { several } from '../../base/words.ts';
import { apiTask } from '../steps/api-task.ts';
import { recordedNodes, recordNodes } from './node-record.ts';
import { changeTaints, liveNodeSchema, nodeNames, type LiveNode, type TaintChange } from './nodes.ts';
import { retry, stepFailed } from './retry.ts';

export interface NodeSettingsChange {
  /** `null` removes a label. */
  labels: Readonly<Record<string, string | null>>;
  taints: TaintChange;
  /** The keys of the labels and taints that Slipway manages from now on, as the node record has them. */
  managed: string;
  /** The plan could not read the record. Its entries may name leftovers that the next plan must still find, so they are kept. */
  keepRecorded: boolean;
}

/** A kubelet registers its node shortly after the API server has started. */
const REGISTRATION_SECONDS = 180;

/** Sets labels and taints on the nodes of the action's `each`. */
export const setNodeSettings = apiTask<NodeSettingsChange>('set-node-settings', async (change, tools) => {
  const { kube, each } = tools;
  const hasOtherLabels = ({ metadata }: LiveNode): boolean =>
    Object.entries(change.labels).some(([key, value]) => (metadata.labels[key] ?? null) !== value);

  const pending = new Set(each);
  const updateRegistered = async (): Promise<void> => {
    const nodes = await kube.getAll(nodeNames([...pending]), liveNodeSchema);
    await changeTaints(kube, nodes, change.taints);
    const relabeled = nodes.filter(hasOtherLabels).map(({ metadata }) => metadata.name);
    await kube.patchAll(nodeNames(relabeled), { metadata: { labels: change.labels } });
    for (const { metadata } of nodes) pending.delete(metadata.name);
    if (pending.size > 0)
      throw stepFailed(`could not set labels and taints of ${several([...pending])}: not registered with the API`, {
        hint: 'journalctl -u kubelet on the host shows why its kubelet cannot register the node',
      });
  };
  await retry(tools, updateRegistered, REGISTRATION_SECONDS);

  // Last, so that the next plan still finds what an interrupted run has not removed.
  await retry(tools, async () => {
    const kept = change.keepRecorded ? await recordedNodes(kube) : new Set();
    const names = each.filter((name) => !kept.has(name));
    await recordNodes(kube, names, change.managed);
  });
});
