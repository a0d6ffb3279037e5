import type { Taint } from './cluster.ts';

/** What keeps ordinary pods off a control plane that is not a worker too. */
export const CONTROL_PLANE_TAINT: Taint = { key: 'node-role.kubernetes.io/control-plane', value: '', effect: 'NoSchedule' };

/** By CoreDNS and metrics-server, as their templates say. */
export const isTolerated = ({ key, effect }: Taint): boolean =>
  effect === 'PreferNoSchedule' || key === 'CriticalAddonsOnly' || (key === CONTROL_PLANE_TAINT.key && effect === 'NoSchedule');

/** As kubectl takes it, and as nodes are compared with the cluster file. */
export const taintText = ({ key, value, effect }: Taint): string => `${key}=${value}:${effect}`;
