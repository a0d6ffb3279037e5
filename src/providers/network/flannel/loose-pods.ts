import type { Shell } from '../../../base/quote.ts';
import { scriptOf } from '../../../base/scripts.ts';
import { runtimeOf, type Probe, type Setup } from '../../../components/provider.ts';
import { BRIDGE } from './cni-config.ts';
import { LEASES, SUBNET_FILE } from './flanneld.ts';
import { isPodName } from '../../../view/pod-names.ts';

/** The name of the probe. */
export const LOOSE_PODS = 'loose-pods';

/** Shell functions, of which `s_loose_pods` prints what `loosePods` reads: see the script. */
export const loosePodsFunctions = (setup: Setup): Shell =>
  scriptOf('view/loose-pods', { BRIDGE, LEASES, SUBNET_FILE, TASKS: runtimeOf(setup).bundleDirectories });

/** Running pods are found by their OCI bundles. */
export const canFindPods = (setup: Setup): boolean => runtimeOf(setup).bundleDirectories.length > 0;

export const loosePodsProbe = (setup: Setup): Probe => ({ name: LOOSE_PODS, script: `${loosePodsFunctions(setup)}s_loose_pods` });

/** A running pod with a broken network: one entry for each kind of fault. */
export interface LoosePod {
  /** `NAMESPACE/NAME`. */
  pod: string;
  loss: 'unplugged' | 'stranded' | 'unleased' | 'doubled';
}

export const loosePods = (printed = ''): LoosePod[] =>
  [...printed.matchAll(/^(unplugged|stranded|unleased|doubled) (\S+) /gm)]
    .map(([, loss, pod]) => ({ pod: pod!, loss: loss as LoosePod['loss'] }))
    .filter(({ pod }) => isPodName(pod))
    .toSorted((a, b) => a.pod.localeCompare(b.pod));
