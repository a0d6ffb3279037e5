import { stringify } from 'yaml';
import { API_VERSION } from '../base/api-version.ts';
import { SCHEMA_COMMENT } from './editor-schema.ts';
import type { ClusterFileInput } from './schema.ts';
import { DEFAULT_KUBERNETES_VERSION, KIND } from './schema.ts';

type Spec = ClusterFileInput['spec'];

/** The settings for a new cluster file. Omitted sections keep their defaults, which are shown as comments. */
export interface ClusterFileAnswers extends Omit<Spec, 'hosts'> {
  name?: string | undefined;
  /** At least one. */
  hosts: Spec['hosts'];
  /** Lines above the hosts, for instance why the roles are as they are. */
  remarks?: readonly string[] | undefined;
}

/** Renders a new cluster file: the answers as YAML, and the most useful defaults as comments. */
export function renderClusterFile(answers: ClusterFileAnswers): string {
  const { name, hosts, remarks = [], ...spec } = answers;
  const lines = [
    SCHEMA_COMMENT,
    '#',
    '# Slipway cluster file. Keep it in version control; it contains no secrets.',
    '# For help with a field, run: slipway explain spec.network',
    `apiVersion: ${API_VERSION}`,
    `kind: ${KIND}`,
    `metadata: { name: ${scalar(name ?? 'kubernetes')} }`,
    '',
    'spec:',
    // Always written, so that a cluster's version does not change when Slipway's default does.
    ...section('kubernetes', { version: spec.kubernetes?.version ?? DEFAULT_KUBERNETES_VERSION }, []),
    '',
    '  # SSH connection settings. Each host can override them.',
    ...section('ssh', spec.ssh, ['ssh: { user: admin, identityFile: ~/.ssh/id_ed25519, become: sudo, hostKeys: strict }']),
    '',
    ...(remarks.length === 0 ? ['control-plane hosts also run etcd; add the worker role to run workloads on them.'] : remarks).map(
      (remark) => `  # ${remark}`,
    ),
    '  hosts:',
    ...hosts.map((host) => `    - ${flowText(host)}`),
    '',
    '  # The pod and Service CIDRs must not overlap each other or the host networks. They cannot be changed later.',
    ...section('network', spec.network, [
      'network:',
      '  podCidr: 10.244.0.0/16',
      '  serviceCidr: 10.96.0.0/16',
      '  flannel: { backend: vxlan }      # vxlan | host-gw | wireguard | udp',
      '  proxy: { mode: iptables }        # iptables | nftables | ipvs',
      '  forwarding: scoped               # scoped: only pod traffic | accept: all traffic',
    ]),
    '',
    ...section('runtime', spec.runtime, ['runtime: { kind: containerd, registryMirrors: [] }']),
    ...section('api', spec.api, ['api: { endpoint: node-local, certSANs: [] }   # or endpoint: { host: lb.example.com, port: 6443 }']),
    ...section('artifacts', spec.artifacts, [
      'artifacts: { source: auto }       # auto | release | { mirror: URL } | { bundle: FILE } | go',
    ]),
    ...section('addons', spec.addons, ['addons: { coredns: true, metricsServer: false, manifests: [] }']),
    ...section('backup', spec.backup, ['backup: { to: [/mnt/backup], recipients: [age1...] }   # daily encrypted off-host backups']),
    ...section('components', spec.components, ['components: { kubelet: { args: { v: 2 } } }']),
  ];
  return `${lines.join('\n')}\n`;
}

/** A section as written, or as a comment that shows its defaults. */
function section(key: string, value: unknown, defaults: readonly string[]): string[] {
  if (!hasContent(value)) return defaults.map((line) => `  # ${line}`);
  return fieldLines(key, value, '  ');
}

/** One line where it fits, else a line for each field. */
function fieldLines(key: string, value: unknown, indent: string): string[] {
  const line = `${indent}${key}: ${flowText(value)}`;
  const fields =
    typeof value === 'object' && value !== null && !Array.isArray(value)
      ? Object.entries(value).filter(([, inner]) => inner !== undefined)
      : [];
  if (line.length <= 110 || fields.length === 0) return [line];
  return [`${indent}${key}:`, ...fields.flatMap(([name, inner]) => fieldLines(name, inner, `${indent}  `))];
}

function hasContent(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return value !== undefined;
  return Object.values(value).some((inner: unknown) => inner !== undefined);
}

/** A value in one line, such as `{ name: cp-1, roles: [control-plane] }`. */
export function flowText(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(flowText).join(', ')}]`;
  if (typeof value !== 'object' || value === null) return scalar(value);
  const fields = Object.entries(value).filter(([, inner]) => inner !== undefined);
  return fields.length === 0 ? '{}' : `{ ${fields.map(([key, inner]) => `${scalar(key)}: ${flowText(inner)}`).join(', ')} }`;
}

/** Formats a scalar so that it is valid inside a flow collection. */
function scalar(value: unknown): string {
  const text = stringify([value], { lineWidth: 0, collectionStyle: 'flow', flowCollectionPadding: false }).trim();
  return text.slice(1, -1);
}
