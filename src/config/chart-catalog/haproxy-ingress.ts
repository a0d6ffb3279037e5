import type { CatalogEntry } from './entry.ts';

export const haproxyIngress: CatalogEntry = {
  summary: 'the HAProxy ingress controller, on ports 80 and 443 of the workers',
  namespace: 'haproxy-ingress',
  // For its host ports.
  privileged: true,
  version: '1.58.3',
  settings: ['defaultClass'],
  charts: [
    {
      release: 'haproxy-ingress',
      repository: 'https://haproxytech.github.io/helm-charts',
      chart: 'kubernetes-ingress',
      values: ({ defaultClass }) => ({
        controller: {
          kind: 'DaemonSet',
          // The statistics and the profiler have no login.
          daemonset: { useHostPort: true, hostPorts: { stat: 0 } },
          service: { type: 'ClusterIP', enablePorts: { stat: false, admin: false, quic: false } },
          pprof: { enabled: false },
          // An Ingress would show the cluster IP as its address.
          publishService: { enabled: false },
          // The chart would generate a certificate that expires after a year.
          defaultTLSSecret: { enabled: false },
          ingressClassResource: { default: defaultClass },
          // The chart's 2 GiB would be reserved on every worker.
          resources: { requests: { cpu: '100m', memory: '256Mi' } },
        },
      }),
    },
  ],
};
