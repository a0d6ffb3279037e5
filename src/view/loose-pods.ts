import { scriptOf } from '../base/scripts.ts';
import { ALL_TASKS } from '../components/containerd.ts';
import { LEASES, SUBNET_FILE } from '../components/flanneld.ts';
import { BRIDGE } from '../components/topology.ts';
import { isPodName } from './pod-names.ts';

/** Shell functions, of which `s_loose_pods` prints what `loosePods` reads: see the script. */
export const LOOSE_PODS = scriptOf('view/loose-pods', { BRIDGE, LEASES, SUBNET_FILE, TASKS: ALL_TASKS });

export const LOOSE_PODS_PROBE = { name: 'loose-pods', script: `${LOOSE_PODS}s_loose_pods` };

/** A pod that runs, once for each thing that it has lost of its network. */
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
