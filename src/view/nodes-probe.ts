import * as z from 'zod';
import { parseJson } from '../base/json.ts';
import { once } from '../base/once.ts';
import { sh } from '../base/quote.ts';
import { KUBECTL } from '../components/topology.ts';
import type { HostState } from '../engine/state.ts';
import type { Kube } from '../kube/client.ts';
import { configMapSchema, nodeSchema, pageOf, type NodeObject } from '../kube/objects.ts';
import { pathOf, resources } from '../kube/resources.ts';

/** The ConfigMap in kube-system that records which labels and taints Slipway manages. A kubelet may write neither it nor taints. */
export const NODES_RECORD = 'slipway-nodes';
/** The ConfigMap in kube-system that records the format version of the others. */
export const CLUSTER_RECORD = 'slipway-cluster';

const FIRST_PAGE = `${pathOf({ resource: resources.nodes })}?limit=100`;
/** A kubelet can inflate its Node, and the page must stay within the output limit of the script that reads the host. */
const FIRST_PAGE_BYTES = 4 << 20;

/**
 * On a control plane, prints two lines of JSON: the first page of nodes, and the list of the two records. A line is missing if its request
 * fails. Most clusters fit on that page, and so need no further round trip. The pipe runs both requests in parallel without mixing their
 * output.
 */
export const NODES_PROBE = {
  name: 'nodes',
  script: `[ -f /etc/kubernetes/super-admin.conf ] || exit 0
s_get() { timeout 13 ${KUBECTL} --request-timeout=5s get "$@"; }
${sh`s_get configmaps ${NODES_RECORD} ${CLUSTER_RECORD} --namespace=kube-system --ignore-not-found --output=json | tr -d '\\n' |
  { s_get --raw ${FIRST_PAGE} | head -c ${FIRST_PAGE_BYTES}; echo; cat; }`}`,
};

const lineSchema = z.discriminatedUnion('kind', [
  pageOf(nodeSchema).extend({ kind: z.literal('NodeList') }),
  z.object({ kind: z.literal('List'), items: z.array(configMapSchema) }),
]);

export interface NodesOutput {
  /** Undefined unless the output has all of them. */
  nodes: readonly NodeObject[] | undefined;
  /** The API responded, but the list has further pages or was cut off. */
  isPartial: boolean;
  /** Those that exist and could be read. */
  records: readonly z.output<typeof configMapSchema>[];
}

export function parseNodesOutput(text: string): NodesOutput {
  const lines = text
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => parseJson(line, lineSchema));
  const page = lines.find((line) => line?.kind === 'NodeList');
  const isPartial = page ? page.metadata.continue !== '' : lines.includes(undefined);
  return { nodes: isPartial ? undefined : page?.items, isPartial, records: lines.find((line) => line?.kind === 'List')?.items ?? [] };
}

/** The inverse of parseNodesOutput, for a complete list. */
export const formatNodesOutput = (nodes: readonly object[], records: readonly object[]): string =>
  `${JSON.stringify({ kind: 'NodeList', metadata: {}, items: nodes })}\n${JSON.stringify({ kind: 'List', items: records })}`;

export const nodesOutputOf = once(({ probes }: HostState) => parseNodesOutput(probes[NODES_PROBE.name] ?? ''));

export const recordIn = ({ records }: NodesOutput, name: string): Readonly<Record<string, string>> =>
  records.find(({ metadata }) => metadata.name === name)?.data ?? {};

/** The state with all nodes, which are listed through the same control plane if the probe could not print them. Throws as Kube.list. */
export async function withAllNodes(state: HostState, kube: Kube): Promise<HostState> {
  const { isPartial, records } = nodesOutputOf(state);
  if (!isPartial) return state;
  const nodes = await kube.list(resources.nodes, nodeSchema);
  return { ...state, probes: { ...state.probes, [NODES_PROBE.name]: formatNodesOutput(nodes, records) } };
}
