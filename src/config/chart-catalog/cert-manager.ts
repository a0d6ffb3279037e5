import type { CatalogEntry } from './entry.ts';

const version = 'v1.22.0';

export const certManager: CatalogEntry = {
  summary: 'cert-manager, which issues and renews TLS certificates',
  namespace: 'cert-manager',
  version,
  charts: [
    {
      release: 'cert-manager',
      repository: 'oci://quay.io/jetstack/charts',
      chart: 'cert-manager',
      values: () => ({ crds: { enabled: true }, global: { leaderElection: { namespace: 'cert-manager' } } }),
      images: [`quay.io/jetstack/cert-manager-acmesolver:${version}`],
    },
  ],
};
