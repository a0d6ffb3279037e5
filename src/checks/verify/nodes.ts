import { sh, type Shell } from '../../base/quote.ts';
import { count } from '../../base/words.ts';
import { versionsOn } from '../../components/declare.ts';
import { controlPlanes, isControlPlane, isNode, KUBECTL, KUBECTL_BURST } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { parseNodes, PRINT_NODES, registeredNodes, strayHint, type Nodes } from '../../view/nodes.ts';
import { settled } from './settled.ts';
import {
  failing,
  notTried,
  verdict,
  warning,
  type CheckResult,
  type VerifyFinding,
  type VerifyCheck,
  type VerifyContext,
} from './verify.ts';

export const nodes: VerifyCheck = {
  id: 'nodes',
  title: 'Every node is registered and Ready, with the right version',
  probe(host, { cluster, patience }) {
    if (!isControlPlane(host)) return undefined;
    const names = cluster.hosts.filter(isNode).map(({ name }) => name);
    // kubectl waits for one after the other: for a few of those that were last seen not to be ready, and before any were seen, for the first few.
    const wait: Shell = KUBECTL + sh` wait --for=condition=Ready nodes $({ s_unready || s_ours; } | head -n ${KUBECTL_BURST})`;
    return unreadyOf(names) + settled({ wait, look: PRINT_NODES, differs: 's_unready >/dev/null' }, patience);
  },
  run(context) {
    const told = controlPlanes(context.cluster).map((host) => parseNodes(context.seen(host) ?? ''));
    return judge(
      context,
      told.find((nodes) => nodes !== undefined),
    );
  },
  quick: (context) => judge(context, registeredNodes(context)),
};

/** Two functions: `s_ours` prints these names, and `s_unready` those of them that are not ready by `s_seen`, or fails. */
const unreadyOf = (names: readonly string[]): Shell => sh`s_ours() { printf '%s\\n' ${names}; }
s_unready() { { s_ours; echo "$s_seen"; } | awk 'NF == 1 { ours[$1] } $1 == "ready" && $3 != "True" && $2 in ours { print $2 }' | grep .; }
`;

function judge(context: VerifyContext, registered: Nodes | undefined): CheckResult {
  const { cluster, leftOut, unread } = context;
  if (registered === undefined) return notTried('no API server lists the nodes');
  const found = [...registered.values()];
  // A host that does not answer has a node all the same, which is found by its name unless only the host could tell that.
  const expected = [...cluster.hosts, ...unread.map(({ host }) => host).filter(({ named }) => named)].filter(isNode);
  const nameless = unread.filter(({ host }) => isNode(host) && !host.named);
  const versionOf = (host: Host): string => `v${versionsOn(context, host).kubelet}`;
  const findings: VerifyFinding[] = expected.flatMap((host) => {
    const { name } = host;
    const version = versionOf(host);
    const node = registered.get(name);
    if (!node) return [failing(name, 'the node is not registered', { hint: 'the kubelet registers its node: see the units check' })];
    const ready =
      node.ready === 'True'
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
  // As many of them may be the nodes of hosts whose names are not known.
  if (strangers.length > nameless.length)
    findings.push(warning(strangers, 'a node that is not in the cluster file', { hint: strayHint(strangers) }));
  return verdict(findings, {
    message: `${count(expected.length, 'node')} Ready, ${[...new Set(expected.map(versionOf))].join(' and ')}`,
    data: { nodes: found.map(({ name, ready, version: kubelet }) => ({ name, ready: ready === 'True', version: kubelet })) },
  });
}
