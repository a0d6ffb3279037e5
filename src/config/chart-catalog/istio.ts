import type { CatalogEntry } from './entry.ts';

const repository = 'https://blob.istio.io/istio-release/charts';
const version = '1.32.2';

// Istio's CNI agent is omitted: it rewrites the node's CNI configuration, which Slipway replaces and reads by line.
export const istio: CatalogEntry = {
  summary: 'the Istio service mesh, in sidecar mode',
  namespace: 'istio-system',
  version,
  charts: [
    { release: 'istio-base', repository, chart: 'base' },
    {
      release: 'istio',
      repository,
      chart: 'istiod',
      values: ({ network }) => ({
        global: { proxy: { clusterDomain: network.clusterDomain } },
        // The autoscaler would need metrics-server.
        autoscaleEnabled: false,
      }),
      images: [`docker.io/istio/proxyv2:${version}`],
    },
  ],
};
