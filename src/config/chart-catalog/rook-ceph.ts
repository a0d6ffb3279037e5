import type { CatalogEntry } from './entry.ts';

const namespace = 'rook-ceph';
const repository = 'https://charts.rook.io/release';

const secrets = {
  'rook-csi-rbd-provisioner': ['provisioner', 'controller-expand', 'controller-publish', 'controller-modify'],
  'rook-csi-rbd-node': ['node-stage', 'node-publish'],
};

const parameters = {
  imageFormat: '2',
  imageFeatures: 'layering',
  'csi.storage.k8s.io/fstype': 'ext4',
  ...Object.fromEntries(
    Object.entries(secrets).flatMap(([secret, uses]) =>
      uses.flatMap((use): [string, string][] => [
        [`csi.storage.k8s.io/${use}-secret-name`, secret],
        [`csi.storage.k8s.io/${use}-secret-namespace`, namespace],
      ]),
    ),
  ),
};

const sidecars = [
  'csi-attacher:v4.13.0',
  'csi-node-driver-registrar:v2.18.0',
  'csi-provisioner:v6.3.0',
  'csi-resizer:v2.2.1',
  'csi-snapshotter:v8.6.0',
];

export const rookCeph: CatalogEntry = {
  summary: 'Rook with a Ceph cluster, which replicates volumes on the disks that you name',
  namespace,
  privileged: true,
  version: 'v1.21.5',
  settings: ['defaultClass', 'disks'],
  timeoutSeconds: 1200,
  providesStorage: true,
  servesVolumes: true,
  prerequisites: ({ disks }) => ({
    workers: 3,
    kernelModules: ['rbd'],
    hint: 'Install a kernel that has the module.',
    disks: { byHost: disks, signature: 'ceph_bluestore' },
  }),
  charts: [
    {
      release: 'rook-operator',
      repository,
      chart: 'rook-ceph',
      values: ({ network }) => ({ 'ceph-csi-operator': { kubernetesClusterDomain: network.clusterDomain } }),
    },
    {
      release: 'ceph-csi-drivers',
      repository: 'https://ceph.github.io/ceph-csi-operator',
      chart: 'ceph-csi-drivers',
      // That of the CSI operator in Rook's chart.
      version: '1.1.1',
      values: () => ({
        operatorConfig: {
          namespace,
          driverSpecDefaults: {
            imageSet: { name: 'rook-csi-operator-image-set-configmap' },
            nodePlugin: { priorityClassName: 'system-node-critical' },
            controllerPlugin: { priorityClassName: 'system-cluster-critical' },
          },
        },
        // Rook's StorageClasses expect the namespace as a prefix.
        drivers: {
          rbd: { name: `${namespace}.rbd.csi.ceph.com` },
          cephfs: { name: `${namespace}.cephfs.csi.ceph.com` },
          nfs: { enabled: false },
          nvmeof: { enabled: false },
        },
      }),
      images: ['quay.io/cephcsi/cephcsi:v3.18.2', ...sidecars.map((image) => `registry.k8s.io/sig-storage/${image}`)],
    },
    {
      release: 'rook-ceph',
      repository,
      chart: 'rook-ceph-cluster',
      values: ({ defaultClass, disks }) => ({
        cephClusterSpec: {
          // The chart's default formats every empty disk of every node.
          storage: {
            useAllNodes: false,
            useAllDevices: false,
            nodes: Object.keys(disks)
              .toSorted()
              .map((host) => ({ name: host, devices: disks[host]!.map((name) => ({ name })) })),
          },
        },
        cephBlockPools: [
          {
            name: 'ceph-blockpool',
            spec: { failureDomain: 'host', replicated: { size: 3 } },
            storageClass: { enabled: true, name: 'ceph-block', isDefault: defaultClass, allowVolumeExpansion: true, parameters },
          },
        ],
        // Together they would request another 9 GiB of memory.
        cephFileSystems: [],
        cephObjectStores: [],
      }),
      required: [
        {
          anyOf: ['cephClusterSpec.storage.nodes'],
          what: 'the disks that it may format',
          hint: 'Name empty disks of at least three workers, such as disks: { w-1: [/dev/sdb], w-2: [/dev/sdb], w-3: [/dev/sdb] }.',
        },
      ],
      images: ['quay.io/ceph/ceph:v20.2.4'],
      ready: [
        { kind: 'CephCluster', field: 'status.ceph.health', values: ['HEALTH_OK', 'HEALTH_WARN'] },
        { kind: 'CephBlockPool', field: 'status.phase', values: ['Ready'] },
      ],
    },
  ],
};
