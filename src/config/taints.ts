import type { Taint } from './cluster.ts';

/** Keeps ordinary pods off a control plane node that is not also a worker. */
export const CONTROL_PLANE_TAINT: Taint = { key: 'node-role.kubernetes.io/control-plane', value: '', effect: 'NoSchedule' };

/** Whether CoreDNS and metrics-server tolerate the taint, according to their templates. */
export const isTolerated = ({ key, effect }: Taint): boolean =>
  effect === 'PreferNoSchedule' || key === 'CriticalAddonsOnly' || (key === CONTROL_PLANE_TAINT.key && effect === 'NoSchedule');

/** The taint in kubectl's notation, which is also used to compare nodes with the cluster file. */
export const taintText = ({ key, value, effect }: Taint): string => `${key}=${value}:${effect}`;
