import type { HostState } from '../engine/state.ts';
import { NODES_PROBE } from './nodes.ts';

/** The format version of Slipway's ConfigMaps, as this control plane's API reports it. Undefined if it did not respond or the cluster records none, which means 1. */
export function clusterRecordsVersion({ probes }: HostState): number | undefined {
  const [, version] = /^format (\d{1,9})$/m.exec(probes[NODES_PROBE.name] ?? '') ?? [];
  return version === undefined ? undefined : Number(version);
}
