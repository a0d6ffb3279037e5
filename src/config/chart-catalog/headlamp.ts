import type { CatalogEntry } from './entry.ts';

export const headlamp: CatalogEntry = {
  summary: 'Headlamp, a web interface for the cluster',
  namespace: 'headlamp',
  version: '0.47.0',
  charts: [
    {
      release: 'headlamp',
      repository: 'https://kubernetes-sigs.github.io/headlamp',
      chart: 'headlamp',
      // Users log in with their own tokens, so the pod needs no permissions.
      values: () => ({ clusterRoleBinding: { create: false } }),
    },
  ],
};
