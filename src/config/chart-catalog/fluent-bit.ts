import type { CatalogEntry } from './entry.ts';

export const fluentBit: CatalogEntry = {
  summary: 'Fluent Bit, which forwards the pod logs of every node',
  namespace: 'fluent-bit',
  // It mounts /var/log.
  privileged: true,
  version: '1.2.1',
  charts: [
    {
      release: 'fluent-bit',
      repository: 'https://fluent.github.io/helm-charts',
      chart: 'fluent-bit-collector',
      values: () => ({
        tolerations: [{ operator: 'Exists' }],
        // Without its offsets on the host, a restarted pod sends every log again.
        storage: { enabled: true },
      }),
      // The chart's default prints all logs to the pod's own log, which it then reads again.
      required: [
        {
          anyOf: ['config.pipeline.outputs'],
          what: 'a destination for the logs',
          hint: 'List Fluent Bit outputs in the value config.pipeline.outputs, such as [{ name: forward, match: "*", host: logs.example.com }].',
        },
      ],
    },
  ],
};
