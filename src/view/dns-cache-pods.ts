import { scriptOf } from '../base/scripts.ts';
import type { Probe } from '../components/provider.ts';
import { DNS_CACHE, DNS_CACHE_FILE } from '../components/dns-cache.ts';
import { VERIFY_NAMESPACE_PREFIX } from '../components/topology.ts';
import type { HostState } from '../engine/state.ts';
import { isPodName } from './pod-names.ts';

export const DNS_CACHE_PODS = 'dns-cache-pods';

export const dnsCachePodsProbe = (bundleDirectories: readonly string[]): Probe => ({
  name: DNS_CACHE_PODS,
  script: scriptOf('view/dns-cache-pods', { FILE: DNS_CACHE_FILE, ADDRESS: DNS_CACHE, TASKS: bundleDirectories }),
});

/** The pods that use this host's DNS cache, as `NAMESPACE/NAME`. Verification pods are ignored, because they exit within seconds. */
export const dnsCachePods = (state: HostState | undefined): string[] =>
  (state?.probes[DNS_CACHE_PODS] ?? '')
    .split('\n')
    .filter((pod) => isPodName(pod) && !pod.startsWith(VERIFY_NAMESPACE_PREFIX))
    .sort();
