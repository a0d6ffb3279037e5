import type { Cluster } from '../config/cluster.ts';

export const ALL_SOURCES = '0.0.0.0/0';
/** The default of kube-apiserver's --service-node-port-range. */
const DEFAULT_RANGE = '30000:32767';

export interface NodePortRules {
  /** When new connections are limited to nodes, pods and `allowFrom`. */
  restricted: 'always' | 'never' | 'behind-firewall';
  allowFrom: readonly string[];
  /** As iptables prints it: `FIRST:LAST`, or a single port. */
  range: string;
}

export function nodePortRules(cluster: Cluster): NodePortRules {
  const { allowFrom } = cluster.network.nodePorts;
  const range = nodePortRange(cluster);
  if (allowFrom === undefined) return { restricted: 'behind-firewall', allowFrom: [], range };
  return allowFrom.includes(ALL_SOURCES) ? { restricted: 'never', allowFrom: [], range } : { restricted: 'always', allowFrom, range };
}

/** The flag is `PORT`, `FIRST-LAST` or `FIRST+OFFSET` (kubernetes/apimachinery, pkg/util/net/port_range.go). */
function nodePortRange({ components }: Cluster): string {
  const flag = components['kube-apiserver']?.args['service-node-port-range'] ?? '';
  const [, start, separator, end = start] = /^(\d+)(?:([-+])(\d+))?$/.exec(flag.trim()) ?? [];
  if (start === undefined) return DEFAULT_RANGE;
  const first = Number(start);
  const last = Number(end) + (separator === '+' ? first : 0);
  return first === last ? String(first) : `${first}:${last}`;
}
