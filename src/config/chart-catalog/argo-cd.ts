import type { CatalogEntry } from './entry.ts';

// The chart's defaults need no change: Argo CD generates its passwords in the cluster, and has only ClusterIP Services.
export const argoCd: CatalogEntry = {
  summary: 'Argo CD, which deploys applications from Git',
  namespace: 'argocd',
  version: '10.21.3',
  timeoutSeconds: 600,
  charts: [{ release: 'argocd', repository: 'https://argoproj.github.io/argo-helm', chart: 'argo-cd' }],
};
