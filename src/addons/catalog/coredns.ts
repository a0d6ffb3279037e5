import * as z from 'zod';
import { imageReference } from '../../artifacts/catalog.ts';
import { sha256Of } from '../../base/digest.ts';
import { dnsServiceAddress, isNode, serviceNodes } from '../../components/topology.ts';
import type { Cluster, CorednsOptions } from '../../config/cluster.ts';
import type { Kube } from '../../kube/client.ts';
import { resources } from '../../kube/resources.ts';
import { schedulableNodes, podPlacementSchema } from '../../view/placement.ts';
import type { Addon, AddonFinding, AddonInput, CheckInput, Template, Verdict } from '../addon.ts';
import { hasExited, isReady, podSchema, podText, type Pod } from '../pods.ts';

export const coredns: Addon = {
  name: 'coredns',
  summary: 'DNS for Services and pods.',
  field: 'coredns',
  staysWhenDisabled: true,
  images: ['image-coredns'],
  versions: ['coredns'],
  source,
  verify: { id: 'coredns', title: 'CoreDNS is available', inStatus: true, run: check },
};

function source({ cluster, facts, versions }: AddonInput): Template[] {
  const nodes = cluster.hosts.filter(isNode);
  // A node that was not read is assumed to have a name server.
  const known = nodes.filter(({ name }) => facts[name] !== undefined);
  if (known.length === 0) return [];
  const { stubDomains = {}, forwarders = [], replicas = nodes.length > 1 ? 2 : 1, corefile = '' } = optionsOf(cluster);
  // CoreDNS does not start without a name server to forward to.
  const withoutResolver = forwardsToNodes(cluster) ? known.filter(({ name }) => facts[name]!.resolvConf.nameservers.length === 0) : [];
  const hasUpstream = withoutResolver.length < known.length;
  const avoided = hasUpstream ? withoutResolver : [];
  const eligible = serviceNodes(cluster).filter((node) => !avoided.includes(node));
  const apart = replicas > 1 && replicas <= eligible.length;
  const configuration = {
    clusterDomain: cluster.network.clusterDomain,
    corefile,
    stubDomains: Object.entries(stubDomains).map(([domain, servers]) => ({ domain, servers: servers.join(' ') })),
    upstream: forwarders.length > 0 ? forwarders.join(' ') : hasUpstream ? '/etc/resolv.conf' : '',
  };
  return [
    {
      name: 'coredns',
      summary: 'apply CoreDNS',
      firstNodes: eligible.slice(0, replicas).map(({ name }) => name),
      path: 'coredns/coredns.yaml.hbs',
      data: {
        image: imageReference('image-coredns', versions.coredns),
        clusterIp: dnsServiceAddress(cluster),
        ...configuration,
        configurationDigest: sha256Of(JSON.stringify(configuration)).slice(0, 16),
        replicas,
        // A single pod runs until its replacement is ready.
        maxUnavailable: replicas > 1 ? 1 : 0,
        avoided: avoided.map(({ name }) => name),
        apart,
        // An evicted pod may have to wait for its own cordoned node. A budget that waited for it would block the next drain forever.
        evictable: apart ? replicas - 1 : 1,
      },
    },
  ];
}

function optionsOf({ addons: { coredns: options } }: Cluster): Partial<CorednsOptions> {
  return typeof options === 'boolean' ? {} : options;
}

/** Whether it forwards to the name servers of its node. */
export function forwardsToNodes(cluster: Cluster): boolean {
  const { forwarders = [], corefile } = optionsOf(cluster);
  return cluster.addons.coredns !== false && (corefile?.includes('/etc/resolv.conf') ?? forwarders.length === 0);
}

const deploymentSchema = z.object({
  spec: z.object({ replicas: z.number().default(1), template: z.object({ spec: podPlacementSchema }).prefault({ spec: {} }) }),
  status: z.object({ replicas: z.number().default(0), updatedReplicas: z.number().default(0), availableReplicas: z.number().default(0) }),
});
type Deployment = z.output<typeof deploymentSchema>;

async function check(kube: Kube, { nodes }: CheckInput): Promise<Verdict> {
  const namespace = 'kube-system';
  const deployment = await kube.get({ resource: resources.deployments, namespace, name: 'coredns' }, deploymentSchema);
  if (deployment === undefined) {
    const what = 'the Deployment coredns is missing in kube-system';
    return { message: '', findings: [{ ok: 'fail', what, hint: 'slipway apply restores it', final: true }] };
  }
  const data = { wanted: deployment.spec.replicas, available: deployment.status.availableReplicas };
  const pods = (): Promise<Pod[]> => kube.list(resources.pods, podSchema, { namespace, labelSelector: 'k8s-app=kube-dns' });
  const finding = (await unavailable(deployment, pods)) ?? (nodes && crowded(deployment, await pods(), nodes));
  return { message: `${data.available} of ${data.wanted} pods`, data, findings: finding ? [finding] : [] };
}

async function unavailable(
  { spec: { replicas: wanted }, status }: Deployment,
  readPods: () => Promise<Pod[]>,
): Promise<AddonFinding | undefined> {
  const { replicas, updatedReplicas, availableReplicas: available } = status;
  if (wanted === 0) {
    const hint = 'kubectl -n kube-system scale deployment coredns --replicas=2';
    return { ok: 'fail', what: 'the Deployment coredns is scaled to 0', hint, final: true };
  }
  if (available >= wanted && updatedReplicas >= replicas) return undefined;
  const pods = await readPods();
  const details = { evidence: pods.map(podText).join('\n'), hint: 'kubectl -n kube-system logs -l k8s-app=kube-dns shows details' };
  const what = `${available} of ${wanted} pods of the Deployment coredns are available`;
  if (available === 0) return { ok: 'fail', what, ...details };
  if (updatedReplicas >= replicas) return { ok: 'warn', what, evidence: details.evidence };
  if (!pods.some(hasExited))
    return { ok: 'warn', what: 'the new pods of the Deployment coredns have not yet replaced the old ones', ...details };
  const crashing =
    'the new pods of the Deployment coredns exit immediately, possibly because of a Corefile error; the old pods still respond';
  return { ok: 'fail', what: crashing, ...details };
}

/** Pods that moved to the last remaining node stay there when other nodes return. */
function crowded({ spec: { template } }: Deployment, pods: readonly Pod[], nodes: CheckInput['nodes']): AddonFinding | undefined {
  const [first, ...others] = pods.filter(isReady).map(({ spec }) => spec.nodeName);
  if (others.length === 0 || others.some((node) => node !== first)) return undefined;
  const placement = {
    ...template.spec,
    affinity: template.spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? {},
  };
  if (!schedulableNodes(placement, nodes).some((name) => name !== first)) return undefined;
  return {
    ok: 'warn',
    what: `all pods of the Deployment coredns run on ${first!}, though another node could have one`,
    evidence: pods.map(podText).join('\n'),
    hint: 'kubectl -n kube-system rollout restart deployment coredns spreads them',
    final: true,
  };
}
