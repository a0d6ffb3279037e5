import { DNS_CACHE_FIELD } from '../../addons/cluster-dns.ts';
import { hasDnsCache } from '../../config/dns-cache.ts';
import { finding, perNode, several, type PreflightCheck } from './preflight.ts';

export const dnsCache: PreflightCheck = {
  id: 'dns-cache',
  title: 'No pod uses a DNS cache that will be removed',
  run: (context) =>
    perNode(context, ({ name }) => {
      const pods = hasDnsCache(context.cluster) ? [] : context.dnsCachePods(name);
      if (pods.length === 0) return [];
      return [
        finding('error', name, {
          what: `its DNS cache is no longer in the cluster file, and DNS lookups would take seconds in pods that still use it: ${several(pods, 'pods')}`,
          hint: `Set ${DNS_CACHE_FIELD} to retiring and apply, replace these pods (kubectl rollout restart, or delete them), then set it to false.`,
        }),
      ];
    }),
};
