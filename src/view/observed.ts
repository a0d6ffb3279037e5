import type { Cluster } from '../config/cluster.ts';
import type { HostState } from '../engine/state.ts';

/** The input of all views: the cluster, and the state of the hosts that were read, by name. */
export interface Observed {
  cluster: Cluster;
  states: Readonly<Record<string, HostState>>;
}
