import type { HostState } from '../engine/state.ts';
import { CLUSTER_RECORD, nodesOutputOf, recordIn } from './nodes-probe.ts';

/**
 * The format version of Slipway's ConfigMaps, as this control plane's API reports it. Undefined if it did not respond or the cluster
 * records none, which means 1.
 */
export function clusterRecordsVersion(state: HostState): number | undefined {
  const { format = '' } = recordIn(nodesOutputOf(state), CLUSTER_RECORD);
  return /^\d{1,9}$/.test(format) ? Number(format) : undefined;
}
