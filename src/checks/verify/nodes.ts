import { count } from '../../base/words.ts';
import { versionsOn } from '../../components/declare.ts';
import { isNode } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import type { Kube } from '../../kube/client.ts';
import { resources } from '../../kube/resources.ts';
import { isReady, nodeSchema, type NodeObject } from '../../kube/objects.ts';
import { nodeNames } from '../../phases/tasks/nodes.ts';
import { registeredNodes, unmanagedHint, toNodes, type Nodes } from '../../view/nodes.ts';
import { failing, notTried, verdict, warning, type ApiCheck, type CheckResult, type VerifyFinding, type VerifyContext } from './verify.ts';

export const nodes: ApiCheck = {
  id: 'nodes',
  title: 'Every node is registered and Ready, with the right version',
  query: async (kube, context) => judge(context, await currentNodes(kube, context)),
  quick: (context) => judge(context, registeredNodes(context)),
};

/** Reading a node by name takes a request of its own, so it pays off only if many more nodes are skipped. */
const SKIPPED_PER_READ = 10;

/** After a run on a few hosts of a large cluster, the nodes of the other hosts are not read again: they are not checked. */
async function currentNodes(kube: Kube, context: VerifyContext): Promise<Nodes> {
  const leftOut = new Set(context.leftOut);
  const gathered = [...(registeredNodes(context) ?? [])];
  const skipped = gathered.filter(([name]) => leftOut.has(name));
  const names = new Set([
    ...expectedNodes(context).map(({ name }) => name),
    ...gathered.map(([name]) => name).filter((name) => !leftOut.has(name)),
  ]);
  if (context.statesAreCurrent || skipped.length <= SKIPPED_PER_READ * names.size)
    return toNodes(await waitForNodes(kube, context, await kube.list(resources.nodes, nodeSchema)));
  const read = await kube.getAll(nodeNames([...names]), nodeSchema);
  return new Map([...skipped, ...toNodes(await waitForNodes(kube, context, read))]);
}

/** The nodes, as soon as those of the cluster's hosts are Ready or the wait times out. */
async function waitForNodes(kube: Kube, context: VerifyContext, listed: NodeObject[]): Promise<NodeObject[]> {
  const { cluster, patience, podNetworkMissing } = context;
  const names = cluster.hosts.filter(isNode).map(({ name }) => name);
  const until = (found: ReadonlyMap<string, NodeObject>): boolean => names.every((name) => isReady(found.get(name)));
  if (patience === 0 || podNetworkMissing || until(byName(listed))) return listed;
  const watched = await kube.watch(resources.nodes, nodeSchema, { seconds: patience, until });
  // The watch may end before it has reported the nodes that are not waited for.
  return [...byName([...listed, ...watched]).values()];
}

const byName = (objects: readonly NodeObject[]): Map<string, NodeObject> => new Map(objects.map((node) => [node.metadata.name, node]));

/** An unreachable host still has a node, which can be matched if the cluster file names the host. */
const expectedNodes = ({ cluster, unread }: VerifyContext): Host[] =>
  [...cluster.hosts, ...unread.map(({ host }) => host).filter(({ named }) => named)].filter(isNode);

function judge(context: VerifyContext, registered: Nodes | undefined): CheckResult {
  const { leftOut, unread } = context;
  if (registered === undefined) return notTried('no API server lists the nodes');
  const found = [...registered.values()];
  const expected = expectedNodes(context);
  const nameless = unread.filter(({ host }) => isNode(host) && !host.named);
  const versionOf = (host: Host): string => `v${versionsOn(context, host).kubelet}`;
  const findings: VerifyFinding[] = expected.flatMap((host) => {
    const { name } = host;
    const version = versionOf(host);
    const node = registered.get(name);
    if (!node) return [failing(name, 'the node is not registered', { hint: 'the kubelet registers its node: see the units check' })];
    const ready =
      node.ready === 'True' || (node.ready === 'False' && context.podNetworkMissing)
        ? []
        : [
            failing(
              name,
              `the node is ${node.ready === 'False' ? 'NotReady' : 'Unknown: its kubelet has stopped reporting'}${node.why && node.ready === 'False' ? ` (${node.why})` : ''}`,
              {
                hint: 'see the kubelet log: journalctl -u kubelet on the host',
              },
            ),
          ];
    const doubts = [
      ...node.troubles.map((trouble) => warning(name, trouble, { hint: 'kubectl describe node shows details' })),
      ...(node.cordoned ? [warning(name, 'the node is cordoned: it gets no new pods', { hint: `kubectl uncordon ${name}` })] : []),
    ];
    return node.version === version
      ? [...ready, ...doubts]
      : [
          ...ready,
          failing(name, `the kubelet is ${node.version ?? 'of an unknown version'}, not ${version}`, {
            hint: context.versionHint ?? 'slipway apply installs and restarts it',
          }),
        ];
  });
  const strangers = found
    .filter(({ name }) => !leftOut.includes(name) && !expected.some((host) => host.name === name))
    .map(({ name }) => name);
  // Each unread host without a known name may account for one unknown node.
  if (strangers.length > nameless.length)
    findings.push(warning(strangers, 'a node that is not in the cluster file', { hint: unmanagedHint(strangers) }));
  return verdict(findings, {
    message: `${count(expected.length, 'node')} ${context.podNetworkMissing ? 'registered and waiting for a pod network' : 'Ready'}, ${[...new Set(expected.map(versionOf))].join(' and ')}`,
    data: { nodes: found.map(({ name, ready, version: kubelet }) => ({ name, ready: ready === 'True', version: kubelet })) },
  });
}
