import type { Facts } from '../facts/facts.ts';
import type { FileSpec } from './component.ts';
import type { PodNetwork } from './pod-network.ts';

/** The reference CNI plugins: a link to the directory of the version in use. */
export const CNI_PLUGINS = '/opt/slipway/cni';
/** Where runtimes read CNI configurations. They use only the first file, by name. */
export const CNI_DIRECTORY = '/etc/cni/net.d';

/** What a runtime's component writes for the pod network, before the runtime starts a pod. */
export function cniPlaceholderFiles(network: PodNetwork, facts: Facts): FileSpec[] {
  const file = network.cniPlaceholder?.(facts);
  return file ? [{ path: file.path, from: { template: file.template, data: {} }, once: true, reloaded: true }] : [];
}
