import { CNI_DIRECTORY } from '../../../components/cni.ts';
import type { Facts } from '../../../facts/facts.ts';

/** The cluster's CNI configuration. Every boot removes it: only flanneld knows whether the node still has the same pod subnet. */
export const CNI_CONFIG = `${CNI_DIRECTORY}/10-slipway.conflist`;
/** The bridge that the pods of a node are connected to. */
export const BRIDGE = 'cni0';

const configurationsOf = ({ leftovers }: Facts): string[] => leftovers.filter(({ of }) => of === 'cni').map(({ path }) => path);

/** CNI configurations that are used instead of the cluster's own. */
export const overridingCni = (facts: Facts): string[] => configurationsOf(facts).filter((path) => path < CNI_CONFIG);

/**
 * Whether the host has a configuration, such as Podman's, that would be used while the cluster's own is missing. An empty file then holds
 * its place: the runtime fails to load that, and starts no pod until flanneld has replaced it.
 */
export const needsCniPlaceholder = (facts: Facts): boolean => configurationsOf(facts).some((path) => path > CNI_CONFIG);
