import * as z from 'zod';
import { imageReference } from '../../artifacts/catalog.ts';
import { count } from '../../base/words.ts';
import { isNode, PKI, serviceNodes } from '../../components/topology.ts';
import type { Kube } from '../../kube/client.ts';
import { isKubeError } from '../../kube/errors.ts';
import { resources } from '../../kube/resources.ts';
import type { CertificateSpec } from '../../pki/types.ts';
import type { Addon, CheckInput, Verdict } from '../addon.ts';
import { isReady, logOf, podSchema, podText } from '../pods.ts';

/** Its serving certificate, which the API server verifies. */
const certificate: CertificateSpec = {
  name: 'metrics-server',
  authority: 'kubernetes',
  commonName: 'metrics-server',
  organizations: [],
  usages: ['server'],
  dnsNames: ['metrics-server.kube-system.svc'],
  ipAddresses: [],
  certificatePath: `${PKI}/metrics-server.crt`,
  keyPath: `${PKI}/metrics-server.key`,
  owner: 'root:root',
};

export const metricsServer: Addon = {
  name: 'metrics-server',
  summary: 'Node and pod resource metrics for kubectl top and autoscaling.',
  field: 'metricsServer',
  images: ['image-metrics-server'],
  versions: ['metricsServer'],
  certificates: [certificate],
  source: ({ cluster, versions }) => [
    // The Secret comes first: no pod starts without it, and the kubelet retries a failed mount only after a delay.
    {
      name: 'metrics-server-tls',
      summary: 'give metrics-server its certificate',
      path: 'metrics-server/tls.yaml.hbs',
      data: {},
      hostFiles: {
        certificate: { path: certificate.certificatePath, encoding: 'base64', from: certificate },
        key: { path: certificate.keyPath, encoding: 'base64', from: certificate },
        ca: { path: `${PKI}/ca.crt`, encoding: 'base64', from: 'authority:kubernetes' },
        kubeletCas: { path: `${PKI}/kubelet-ca.crt`, encoding: 'base64', from: 'document:kubelet-ca.crt' },
      },
    },
    {
      name: 'metrics-server',
      summary: 'apply metrics-server',
      firstNodes: serviceNodes(cluster)
        .slice(0, 1)
        .map(({ name }) => name),
      path: 'metrics-server/metrics-server.yaml.hbs',
      data: { image: imageReference('image-metrics-server', versions.metricsServer) },
    },
  ],
  verify: { id: 'metrics', title: 'metrics-server has metrics for every node', run: check },
};

const NODE_METRICS = { apiVersion: 'metrics.k8s.io/v1beta1', plural: 'nodes' };
const nameSchema = z.object({ metadata: z.object({ name: z.string() }) });
const hint = 'kubectl -n kube-system logs -l k8s-app=metrics-server shows details; it must reach port 10250 of every node';

async function check(kube: Kube, { cluster }: CheckInput): Promise<Verdict> {
  let known: Set<string>;
  try {
    known = new Set((await kube.list(NODE_METRICS, nameSchema)).map(({ metadata }) => metadata.name));
  } catch (error) {
    if (!isKubeError(error)) throw error;
    const what = `the metrics API does not answer: ${error.evidence?.split('\n').at(-1) ?? ''}`;
    return { message: '', findings: [{ ok: 'fail', what, hint, evidence: await evidenceOf(kube) }] };
  }
  const nodes = cluster.hosts.filter(isNode).map(({ name }) => name);
  const hosts = nodes.filter((name) => !known.has(name));
  const what = 'metrics-server has no metrics for the node';
  return {
    message: `${nodes.length - hosts.length} of ${count(nodes.length, 'node')}`,
    findings: hosts.length === 0 ? [] : [{ ok: 'fail', hosts, what, hint, evidence: await evidenceOf(kube) }],
  };
}

/** The pods that are not ready, and the end of one pod's log. */
async function evidenceOf(kube: Kube): Promise<string> {
  const namespace = 'kube-system';
  const pods = await kube.list(resources.pods, podSchema, { namespace, labelSelector: 'k8s-app=metrics-server' });
  const log = pods[0] === undefined ? '' : await logOf(kube, { namespace, name: pods[0].metadata.name }, 5);
  return [...pods.filter((pod) => !isReady(pod)).map(podText), log].join('\n').trim();
}
