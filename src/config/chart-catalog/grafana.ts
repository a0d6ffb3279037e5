import type { CatalogEntry } from './entry.ts';

export const grafana: CatalogEntry = {
  summary: 'Grafana, for dashboards',
  namespace: 'grafana',
  version: '15.9.0',
  charts: [
    {
      release: 'grafana',
      repository: 'https://grafana-community.github.io/helm-charts',
      chart: 'grafana',
      values: () => ({
        persistence: { enabled: true },
        // Two pods must not open the same SQLite database.
        deploymentStrategy: { type: 'Recreate' },
        // The chart's role is for sidecars that read Secrets in all namespaces.
        rbac: { namespaced: true },
        'grafana.ini': {
          analytics: { reporting_enabled: false, check_for_updates: false, check_for_plugin_updates: false },
          news: { news_feed_enabled: false },
          security: { disable_gravatar: true },
        },
      }),
      // Otherwise every rendering has another random password.
      required: [
        {
          anyOf: ['adminPassword', 'admin.existingSecret'],
          what: 'a password for its administrator',
          hint: 'Set adminPassword in its valuesFile, or name a Secret in the value admin.existingSecret.',
        },
      ],
    },
  ],
};
