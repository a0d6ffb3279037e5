import type { Addon } from '../addon.ts';
import { cluster } from './cluster.ts';
import { coredns } from './coredns.ts';
import { metricsServer } from './metrics-server.ts';

/** The built-in add-ons. Each comes after those that it depends on. */
export const catalog: readonly Addon[] = [cluster, coredns, metricsServer];
