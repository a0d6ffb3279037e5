import { scriptOf } from '../base/scripts.ts';
import { ALL_TASKS } from '../components/containerd.ts';
import { DNS_CACHE, DNS_CACHE_FILE } from '../components/dns-cache.ts';
import { VERIFY_NAMESPACE_PREFIX } from '../components/topology.ts';
import type { HostState } from '../engine/state.ts';
import { isPodName } from './pod-names.ts';

export const DNS_CACHE_PODS_PROBE = {
  name: 'dns-cache-pods',
  script: scriptOf('view/dns-cache-pods', { FILE: DNS_CACHE_FILE, ADDRESS: DNS_CACHE, TASKS: ALL_TASKS }),
};

/** The pods that ask the DNS cache of this host, as `NAMESPACE/NAME`. Those of a verification end by themselves within seconds. */
export const dnsCachePods = (state: HostState | undefined): string[] =>
  (state?.probes[DNS_CACHE_PODS_PROBE.name] ?? '')
    .split('\n')
    .filter((pod) => isPodName(pod) && !pod.startsWith(VERIFY_NAMESPACE_PREFIX))
    .sort();
