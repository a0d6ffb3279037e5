import type { Shell } from '../../base/quote.ts';
import { scriptOf } from '../../base/scripts.ts';
import { ETCDCTL } from '../../components/etcd.ts';
import { KUBECTL } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import type { WrittenObject } from '../../config/manifests.ts';
import type { Desired } from '../../engine/step.ts';
import { appliedObjects, MANIFESTS_RECORD } from '../../view/objects.ts';
import { stateOf, type Context } from '../context/context.ts';
import { RESTART_OWN, untilDone } from '../steps/manifests.ts';
import { foreignUnits } from './units.ts';
import { addonStep, apiStep } from '../steps/step-ids.ts';

/**
 * What was written with the encryption key of another state directory cannot be read with ours. What somebody writes again by himself goes; our own
 * deployments start anew, because their pods trust the other authority. Planned where objects are unreadable now, or will be after stopForeign.
 * `applied`: the ConfigMaps that are applied again by themselves.
 */
export function dropUnreadable(context: Context, observer: Host, applied: readonly WrittenObject[]): Desired[] {
  const { unreadable } = appliedObjects(stateOf(context, observer));
  if (!unreadable && foreignUnits(context, observer).length === 0) return [];
  const ours = [
    ...applied.map(({ metadata: { namespace = 'default', name } }) => `${namespace}/${name}`),
    'kube-system/slipway',
    `kube-system/${MANIFESTS_RECORD}`,
  ];
  return [
    {
      id: addonStep(observer, 'unreadable'),
      host: observer.name,
      summary: 'restart cluster services, and delete objects encrypted with the key of another state directory',
      drift: true,
      action: { kind: 'script', script: script(ours) },
      lane: 'api',
      needs: [apiStep(observer)],
    },
  ];
}

// Last what tells that there is something to do: a run that ends before begins here again.
const script = (ours: readonly string[]): Shell => `${RESTART_OWN}
s_etcdctl() { ${ETCDCTL} "$@"; }
${scriptOf('phases/drop-unreadable', { KUBECTL, OURS: ours })}${untilDone('s_drop', 60)}`;
