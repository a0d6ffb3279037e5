import { INVENTORY_NAMESPACE, INVENTORY_PREFIX } from '../../addons/inventory.ts';
import type { Shell } from '../../base/quote.ts';
import { scriptOf } from '../../base/scripts.ts';
import { ETCDCTL } from '../../components/etcd.ts';
import { KUBECTL } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import type { ManifestObject } from '../../config/manifests.ts';
import type { Desired } from '../../engine/step.ts';
import { LEGACY_DIGESTS, LEGACY_MANIFESTS } from '../../formats/legacy-inventories.ts';
import type { Context } from '../context/context.ts';
import { RESTART_OWN, untilDone } from '../steps/manifests.ts';
import { foreignUnits } from './units.ts';
import { addonStep, apiStep } from '../steps/step-ids.ts';

/**
 * Objects that were written with the encryption key of another state directory cannot be read. The ConfigMaps that are recreated
 * automatically are deleted, and Slipway's Deployments restart, because their pods trust the other CA. Planned where objects are unreadable
 * now, or will be after stopForeign.
 */
export function dropUnreadable(context: Context, observer: Host, builtIn: readonly ManifestObject[]): Desired[] {
  if (context.addonState?.api !== 'undecryptable' && foreignUnits(context, observer).length === 0) return [];
  const ours = [
    ...builtIn.filter(({ kind }) => kind === 'ConfigMap').map(({ namespace = 'default', name }) => `${namespace}/${name}`),
    ...[LEGACY_DIGESTS, LEGACY_MANIFESTS].map((name) => `${INVENTORY_NAMESPACE}/${name}`),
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

// The unreadable objects are deleted last, so that an interrupted run plans this step again.
const script = (ours: readonly string[]): Shell => `${RESTART_OWN}
s_etcdctl() { ${ETCDCTL} "$@"; }
${scriptOf('phases/drop-unreadable', { KUBECTL, OURS: ours, INVENTORIES: `${INVENTORY_NAMESPACE}/${INVENTORY_PREFIX}` })}${untilDone('s_drop', 60)}`;
