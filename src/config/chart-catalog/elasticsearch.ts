import type { CatalogEntry } from './entry.ts';

const repository = 'https://helm.elastic.co';
/** The version of Elasticsearch and Kibana in the pinned chart. */
const stack = '9.6.0';

const nodeSet = {
  name: 'default',
  count: 1,
  // Memory mapping needs a higher vm.max_map_count than many hosts have.
  config: { 'node.store.allow_mmap': false },
  podTemplate: { spec: { containers: [{ name: 'elasticsearch', resources: { requests: { memory: '2Gi' }, limits: { memory: '2Gi' } } }] } },
  volumeClaimTemplates: [
    { metadata: { name: 'elasticsearch-data' }, spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '20Gi' } } } },
  ],
};

export const elasticsearch: CatalogEntry = {
  summary: 'Elasticsearch and Kibana, with the ECK operator',
  namespace: 'elastic-system',
  version: '0.21.0',
  timeoutSeconds: 900,
  charts: [
    { release: 'eck-operator', repository, chart: 'eck-operator', version: '3.6.0', values: () => ({ telemetry: { disabled: true } }) },
    {
      release: 'elasticsearch',
      repository,
      chart: 'eck-stack',
      values: () => ({
        // By default, the operator deletes the claims together with the Elasticsearch object.
        'eck-elasticsearch': { volumeClaimDeletePolicy: 'DeleteOnScaledownOnly', nodeSets: [nodeSet] },
        'eck-kibana': { fullnameOverride: 'kibana', config: { 'telemetry.optIn': false } },
      }),
      images: [`docker.elastic.co/elasticsearch/elasticsearch:${stack}`, `docker.elastic.co/kibana/kibana:${stack}`],
      ready: [
        // A single node cannot hold replicas, and is then yellow.
        { kind: 'Elasticsearch', field: 'status.health', values: ['green', 'yellow'] },
        { kind: 'Kibana', field: 'status.health', values: ['green'] },
      ],
    },
  ],
};
