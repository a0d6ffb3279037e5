import type { CatalogEntry } from './entry.ts';

const version = '1.13.1';

const images = [
  ...['longhorn-engine', 'longhorn-instance-manager', 'longhorn-share-manager', 'backing-image-manager'].map(
    (name) => `${name}:v${version}`,
  ),
  'csi-attacher:v4.13.1-20261210',
  'csi-provisioner:v6.4.1-20261210',
  'csi-node-driver-registrar:v2.18.1-20261210',
  'csi-resizer:v2.3.1-20261210',
  'csi-snapshotter:v8.7.1-20261210',
  'livenessprobe:v2.20.1-20261210',
];

export const longhorn: CatalogEntry = {
  summary: 'Longhorn, which replicates volumes in /var/lib/longhorn of the workers',
  namespace: 'longhorn-system',
  privileged: true,
  version,
  settings: ['defaultClass', 'replicas'],
  timeoutSeconds: 900,
  providesStorage: true,
  servesVolumes: true,
  prerequisites: ({ replicas }) => ({
    workers: replicas,
    commands: ['iscsiadm', 'bash', 'curl', 'findmnt', 'blkid'],
    kernelModules: ['iscsi_tcp'],
    services: ['iscsid'],
    hint: 'Install what is missing; iSCSI is in open-iscsi (iscsi-initiator-utils on RHEL). Then run systemctl enable --now iscsid.',
  }),
  charts: [
    {
      release: 'longhorn',
      repository: 'https://charts.longhorn.io',
      chart: 'longhorn',
      values: ({ defaultClass, replicas }) => ({
        persistence: { defaultClass, defaultClassReplicaCount: replicas },
        csi: { kubeletRootDir: '/var/lib/kubelet' },
        defaultSettings: { defaultReplicaCount: replicas, upgradeChecker: false, allowCollectingLonghornUsageMetrics: false },
        // The web interface has no login, and any pod could delete volumes through it.
        longhornUI: { replicas: 0 },
      }),
      images: images.map((image) => `docker.io/longhornio/${image}`),
      confirmUninstall: {
        apiVersion: 'longhorn.io/v1beta2',
        plural: 'settings',
        name: 'deleting-confirmation-flag',
        patch: { value: 'true' },
      },
    },
  ],
};
