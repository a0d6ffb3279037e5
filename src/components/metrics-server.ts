import { imageReference } from '../artifacts/catalogue.ts';
import type { CertificateSpec } from '../pki/types.ts';
import type { Component } from './component.ts';
import { controlPlanes, PKI, serviceNodes } from './topology.ts';

/** What it shows to the API server. It goes into a Secret from the control plane that has it. */
export const METRICS_CERTIFICATE = `${PKI}/metrics-server.crt`;

const certificate: CertificateSpec = {
  name: 'metrics-server',
  authority: 'kubernetes',
  commonName: 'metrics-server',
  organizations: [],
  usages: ['server'],
  dnsNames: ['metrics-server.kube-system.svc'],
  ipAddresses: [],
  certificatePath: METRICS_CERTIFICATE,
  keyPath: `${PKI}/metrics-server.key`,
  owner: 'root:root',
};

export const metricsServer: Component = {
  name: 'metrics-server',
  summary: 'Node and pod resource metrics for kubectl top and autoscaling.',
  runsOn: (host, cluster) => cluster.addons.metricsServer && host.name === controlPlanes(cluster)[0]?.name,
  images: ['image-metrics-server'],
  removable: true,
  ownedPaths: [],
  declare: ({ cluster, versions }) => ({
    certificates: [certificate],
    manifests: [
      // The Secret first: without it no pod starts, and the kubelet looks for it again only after a while.
      {
        name: 'metrics-server-tls',
        summary: 'give metrics-server its certificate',
        template: 'metrics-server/tls.yaml.hbs',
        data: {
          certificate: certificate.certificatePath,
          key: certificate.keyPath,
          authority: `${PKI}/ca.crt`,
          kubeletAuthorities: `${PKI}/kubelet-ca.crt`,
        },
        filledFrom: [certificate, 'authority:kubernetes', 'document:kubelet-ca.crt'],
      },
      {
        name: 'metrics-server',
        summary: 'apply metrics-server',
        firstNodes: serviceNodes(cluster)
          .slice(0, 1)
          .map(({ name }) => name),
        template: 'metrics-server/metrics-server.yaml.hbs',
        data: { image: imageReference('image-metrics-server', versions.metricsServer) },
      },
    ],
  }),
};
