// A short notation for the nodes of a cluster, one fact per line, and its translation to and from the JSON that the probe of nodes prints.
//
//   ready w-1 False MESSAGE    label w-1 KEY=VALUE           cordoned w-1 yes    backend w-1 vxlan
//   trouble w-1 TYPE MESSAGE   taint w-1 KEY=VALUE:EFFECT    upgraded w-1 yes    unleased w-1 yes
//   version w-1 v1.36.3        ours w-1 "KEY..."             pods w-1 CIDR
import { nodeSchema, type NodeObject } from '../../src/kube/objects.ts';
import { formatNodesOutput, NODES_RECORD, parseNodesOutput, recordIn } from '../../src/view/nodes-probe.ts';
import { CORDONED, keysOf, toNodes, type Node, type NodeSettings } from '../../src/view/nodes.ts';

const PUBLIC_IP = 'flannel.alpha.coreos.com/public-ip';

const FACTS: Readonly<Record<string, (node: NodeObject, value: string, message: string) => unknown>> = {
  ready: ({ status }, value, message) => status.conditions.unshift({ type: 'Ready', status: value, message }),
  trouble: ({ status }, type, message) => status.conditions.push({ type, status: 'True', message }),
  version: ({ status }, kubeletVersion) => (status.nodeInfo = { kubeletVersion }),
  label: ({ metadata }, label) => Object.assign(metadata.labels, Object.fromEntries([label.split('=')])),
  taint({ spec }, taint) {
    const [key = '', value = '', effect = ''] = taint.split(/[=:]/);
    spec.taints.push({ key, value, effect });
  },
  cordoned: ({ spec }) => (spec.unschedulable = true),
  pods: ({ spec }, cidr) => (spec.podCIDR = cidr),
  upgraded: ({ metadata }) => (metadata.annotations[CORDONED] = 'yes'),
  backend: ({ metadata }, type) => (metadata.annotations['flannel.alpha.coreos.com/backend-type'] = type),
  unleased: ({ metadata }) => (metadata.annotations[PUBLIC_IP] = ''),
};

function parse(lines: string): { nodes: NodeObject[]; record: Record<string, string> } {
  const nodes = new Map<string, NodeObject>();
  const record: Record<string, string> = {};
  for (const line of lines.split('\n').filter((text) => text !== '')) {
    const [fact = '', name = '', value = '', ...rest] = line.split(' ');
    if (fact === 'ours') {
      record[name] = JSON.parse([value, ...rest].join(' ')) as string;
      continue;
    }
    if (!nodes.has(name)) nodes.set(name, nodeSchema.parse({ metadata: { name, annotations: { [PUBLIC_IP]: '10.0.0.1' } } }));
    FACTS[fact]!(nodes.get(name)!, value, rest.join(' ').replaceAll('+', ' '));
  }
  return { nodes: [...nodes.values()], record };
}

/** The Node objects that these lines describe. */
export const nodeObjects = (lines: string): NodeObject[] => parse(lines).nodes;

/** The probe's output for these lines; a later line overrides an earlier one. They may follow earlier output. No lines: the API does not respond. */
export function nodesProbe(text: string): string {
  const lines = nodeLines(text);
  if (lines === '') return '';
  const { nodes, record } = parse(lines);
  return formatNodesOutput(nodes, [{ metadata: { name: NODES_RECORD }, data: record }]);
}

/** Edits the probe's output in the short notation. */
export const editNodes = (output: string | undefined, edit: (lines: string) => string): string => nodesProbe(edit(nodeLines(output ?? '')));

/** The lines of a node that has these settings from the cluster file. */
export const settingLines = (name: string, settings: NodeSettings): string[] => [
  ...settings.labels.map((label) => `label ${name} ${label}`),
  ...settings.taints.map((taint) => `taint ${name} ${taint}`),
  `ours ${name} "${keysOf(settings).join(' ')}"`,
];

function nodeLines(text: string): string {
  const output = parseNodesOutput(text);
  return [
    ...[...toNodes(output.nodes ?? []).values()].flatMap(linesOf),
    ...Object.entries(recordIn(output, NODES_RECORD)).map(([name, keys]) => `ours ${name} "${keys}"`),
    ...text.split('\n').filter((line) => line !== '' && !line.startsWith('{')),
  ].join('\n');
}

function linesOf(node: Node): string[] {
  const facts = {
    ready: `${node.ready} ${node.why}`.trim(),
    version: node.version,
    label: node.labels,
    taint: node.taints,
    trouble: node.troubles.map((trouble) => trouble.replace(':', '')),
    cordoned: node.cordoned && 'yes',
    upgraded: node.cordonedByUs && 'yes',
    pods: node.podCidr,
    backend: node.annotations['flannel.alpha.coreos.com/backend-type'],
    unleased: !node.annotations[PUBLIC_IP] && 'yes',
  };
  return Object.entries(facts).flatMap(([fact, values]) => [values || []].flat().map((value) => `${fact} ${node.name} ${value}`));
}
