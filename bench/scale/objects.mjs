// Objects of the simulated API. Nodes and pods have about the size of real ones, because the program has to receive and parse all of it.

const READY = { type: 'Ready', status: 'True' };
const TIME = '2027-01-04T10:00:00Z';

/** The entry of managedFields for a manager that has set all these fields. */
function managedBy(manager, operation, object) {
  const fieldsOf = (value) =>
    typeof value === 'object' && value !== null && !Array.isArray(value)
      ? Object.fromEntries(Object.entries(value).map(([key, inner]) => [`f:${key}`, fieldsOf(inner)]))
      : {};
  return { manager, operation, apiVersion: 'v1', time: TIME, fieldsType: 'FieldsV1', fieldsV1: fieldsOf(object) };
}

/** Bytes of managedFields and other fields that the program drops. */
const unread = (bytes) => Object.fromEntries(Array.from({ length: bytes / 32 }, (_, i) => [`f:field-of-the-object-${i}`, {}]));

const IMAGES = Array.from({ length: 20 }, (_, i) => ({
  names: [`registry.example.com/team/image-${i}@sha256:${'0'.repeat(64)}`, `registry.example.com/team/image-${i}:1.2.3`],
  sizeBytes: 50_000_000,
}));

/** About 9 KB. `settings` is a Node with the labels and taints from the cluster file. */
export function nodeObject({ name, address, subnet }, version, settings) {
  const condition = (rest) => ({
    lastHeartbeatTime: TIME,
    lastTransitionTime: TIME,
    reason: 'KubeletIsFine',
    message: 'it is fine',
    ...rest,
  });
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: {
      name,
      labels: { 'kubernetes.io/hostname': name, 'kubernetes.io/os': 'linux', 'kubernetes.io/arch': 'amd64', ...settings?.metadata.labels },
      annotations: { 'flannel.alpha.coreos.com/backend-type': 'vxlan', 'flannel.alpha.coreos.com/public-ip': address },
      managedFields: [{ ...managedBy('kubelet', 'Update', {}), fieldsV1: unread(4096) }],
    },
    spec: { podCIDR: `${subnet}.0/24`, taints: settings?.spec.taints },
    status: {
      conditions: [...['MemoryPressure', 'DiskPressure', 'PIDPressure'].map((type) => ({ type, status: 'False' })), READY].map(condition),
      nodeInfo: { kubeletVersion: `v${version}` },
      images: IMAGES,
    },
  };
}

const podStatus = (podIP) => ({ phase: 'Running', podIP, conditions: [READY], containerStatuses: [{ ready: true }] });

/** About 6 KB. */
export const readyPod = (metadata, { name, subnet }) => ({
  kind: 'Pod',
  metadata: { ...metadata, managedFields: [{ ...managedBy('kubelet', 'Update', {}), fieldsV1: unread(6144) }] },
  spec: { nodeName: name },
  status: podStatus(`${subnet}.2`),
});

/** A written object, once its controller has finished. `manager` has applied it. */
export function withStatus(object, manager) {
  const { replicas = 1 } = object.spec ?? {};
  const status = {
    Pod: podStatus('10.128.0.3'),
    Deployment: { observedGeneration: 1, replicas, updatedReplicas: replicas, availableReplicas: replicas },
  }[object.kind];
  const managedFields = manager === undefined ? [] : [managedBy(manager, 'Apply', object)];
  return { ...object, metadata: { ...object.metadata, generation: 1, managedFields }, status };
}
