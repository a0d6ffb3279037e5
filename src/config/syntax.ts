/** What is wrong with a value, as a clause that follows it ("... has capital letters"). Undefined if the value is valid. */
export type Complaint = string | undefined;

/** Checks an RFC 1123 label. A cluster name must be one, because it becomes part of file and kubeconfig names. */
export function labelComplaint(text: string): Complaint {
  if (text === '') return 'is empty';
  if (text.length > 63) return `has ${text.length} characters; at most 63 are allowed`;
  if (/[A-Z]/.test(text)) return 'has capital letters';
  if (text.includes('_')) return 'has an underscore';
  if (/^-|-$/.test(text)) return 'begins or ends with a dash';
  if (!/^[a-z0-9-]+$/.test(text)) return 'may have only a-z, 0-9 and dashes';
  return undefined;
}

/** RFC 1123 subdomain in lower case: labels with dots between them, at most 253 characters. */
export function domainComplaint(text: string): Complaint {
  if (text === '') return 'is empty';
  if (text.length > 253) return `has ${text.length} characters; at most 253 are allowed`;
  if (text.endsWith('.')) return 'ends with a dot';
  for (const label of text.split('.')) {
    const complaint = labelComplaint(label);
    if (complaint === 'is empty') return 'has two dots in a row or begins with a dot';
    if (complaint !== undefined) return complaint;
  }
  return undefined;
}

/** A node's name: a lower-case subdomain of at most 63 characters, as it is also the value of the label kubernetes.io/hostname. */
export function nodeNameComplaint(text: string): Complaint {
  if (text.length > 63) return `has ${text.length} characters; at most 63 are allowed, because it becomes a label's value`;
  if (/^\d+(\.\d+){3}$/.test(text)) return 'looks like an address';
  return domainComplaint(text);
}

/** Key of a Kubernetes label or taint: `[prefix/]name` (apimachinery, IsQualifiedName). */
export function labelKeyComplaint(text: string): Complaint {
  const parts = text.split('/');
  if (parts.length > 2) return 'has more than one slash';
  const name = parts.at(-1)!;
  if (parts.length === 2) {
    const complaint = domainComplaint(parts[0]!);
    if (complaint !== undefined) return `has a prefix that ${complaint}`;
  }
  if (name === '') return parts.length === 2 ? 'has no name after the slash' : 'is empty';
  if (name.length > 63) return `has a name of ${name.length} characters; at most 63 are allowed`;
  if (!/^[A-Za-z0-9]([\w.-]*[A-Za-z0-9])?$/.test(name))
    return 'must begin and end with a letter or digit, with only letters, digits, dashes, underscores and dots between';
  return undefined;
}

/** Value of a Kubernetes label or taint; empty is allowed (apimachinery, IsValidLabelValue). */
export function labelValueComplaint(text: string): Complaint {
  if (text === '') return undefined;
  if (text.length > 63) return `has ${text.length} characters; at most 63 are allowed`;
  if (!/^[A-Za-z0-9]([\w.-]*[A-Za-z0-9])?$/.test(text))
    return 'must begin and end with a letter or digit, with only letters, digits, dashes, underscores and dots between';
  return undefined;
}

/** Whether a resolver accepts the name: like a subdomain, but capital letters and underscores also occur in practice. */
export function isHostName(text: string): boolean {
  return (
    text.length <= 253 && /^[A-Za-z0-9_]([\w-]*[A-Za-z0-9_])?(\.[A-Za-z0-9_]([\w-]*[A-Za-z0-9_])?)*$/.test(text) && !/^[\d.]+$/.test(text)
  );
}

export interface JumpHost {
  user?: string | undefined;
  host: string;
  port?: number | undefined;
}

/** Parses `[user@]host[:port]`. Returns undefined if the text has another form. */
export function parseJump(text: string): JumpHost | undefined {
  const match = /^(?:([^@\s:/,][^\s:/,]*)@)?([^@\s:/]+)(?::(\d{1,5}))?$/.exec(text);
  if (match === null) return undefined;
  const [, user, host, portText] = match;
  const port = portText === undefined ? undefined : Number(portText);
  if (host === undefined || !(isHostName(host) || /^\d+(\.\d+){3}$/.test(host)) || (port !== undefined && (port < 1 || port > 65_535)))
    return undefined;
  return { user, host, port };
}

/** Parses a taint in kubectl's notation, `key[=value]:Effect`. Returns undefined for another form. The effect is not checked. */
export function parseTaint(text: string): { key: string; value: string; effect: string } | undefined {
  const match = /^([^=:\s]+)(?:=([^=:\s]*))?:([^=:\s]+)$/.exec(text);
  return match === null ? undefined : { key: match[1]!, value: match[2] ?? '', effect: match[3]! };
}

/** Directives from older Corefiles that prevent the catalog's CoreDNS from starting. Source: https://coredns.io/tags/release/ */
const removedFromCoredns = [
  { found: /^\s*proxy\s/m, what: 'the plugin proxy', since: '1.5.0', suggestion: 'forward instead' },
  { found: /^\s*federation\s/m, what: 'the plugin federation', since: '1.7.0', suggestion: 'it without that plugin' },
  { found: inKubernetes('upstream'), what: 'upstream in kubernetes', since: '1.7.0', suggestion: 'it without that line' },
  { found: inKubernetes('resyncperiod'), what: 'resyncperiod in kubernetes', since: '1.7.0', suggestion: 'it without that line' },
  { found: inKubernetes('transfer'), what: 'transfer in kubernetes', since: '1.8.0', suggestion: 'transfer { to ADDRESS } beside it' },
];

function inKubernetes(option: string): RegExp {
  return new RegExp(`^\\s*kubernetes\\b.*\\{[^}]*^\\s*${option}\\s`, 'm');
}

/** Strips the comments from a Corefile. */
export const withoutComments = (text: string): string => text.replaceAll(/#.*$/gm, '');

/** Finds what would stop CoreDNS from serving the cluster with this Corefile. CoreDNS itself validates the rest. */
export function corefileComplaint(text: string): { complaint: string; suggestion?: string } | undefined {
  // Long runs of white space would make the patterns below quadratic.
  const lines = withoutComments(text).replaceAll(/\s+/g, (space) => (space.includes('\n') ? '\n' : ' '));
  if (!lines.includes('{')) return { complaint: 'has no server block', suggestion: 'the whole text, or { file: PATH }' };
  if (lines.split('{').length !== lines.split('}').length) return { complaint: 'has an unmatched brace' };
  if (!/:1053\b[^\n]*\{/.test(lines))
    return {
      complaint: 'has no server block on port 1053, where the Service sends DNS queries',
      suggestion: 'the block as .:1053 { ... }',
    };
  const removed = removedFromCoredns.find(({ found }) => found.test(lines));
  if (removed) return { complaint: `has ${removed.what}, which CoreDNS ${removed.since} has removed`, suggestion: removed.suggestion };
  const unusedBlock = unusedPort53Block(lines);
  if (unusedBlock !== undefined)
    return { complaint: `has the server block ${unusedBlock} on port 53, which receives no queries`, suggestion: 'its zones with :1053' };
  return probedInCoredns.map((probed) => probeComplaint(lines, probed)).find((found) => found !== undefined);
}

/** The ports that the kubelet probes (coredns.yaml.hbs), which are also the plugins' defaults. */
const probedInCoredns = [
  { plugin: 'health', port: '8080' },
  { plugin: 'ready', port: '8181' },
];

function probeComplaint(lines: string, { plugin, port }: { plugin: string; port: string }): ReturnType<typeof corefileComplaint> {
  const line = new RegExp(`^\\s*${plugin}(?:\\s+(?:0\\.0\\.0\\.0|\\[::\\])?:(\\d+))?\\s*(?:\\{|$)`, 'gm');
  const ports = [...lines.matchAll(line)].map(([, given = port]) => given);
  if (ports.includes(port)) return undefined;
  return ports.length === 0
    ? { complaint: `has no plugin ${plugin}, which the kubelet uses to probe the pod`, suggestion: `a line with ${plugin}` }
    : { complaint: `has ${plugin} on port ${ports[0]!}, but the kubelet probes port ${port}`, suggestion: `${plugin} :${port}` };
}

/** The first server block that listens only for plain DNS on port 53, the default port. Undefined if CoreDNS forwards to itself there. */
function unusedPort53Block(lines: string): string | undefined {
  if (/^\s*forward\s.*[\s/](?:127\.[\d.]+|\[?::1\]?)(?::53)?(?:\s|$)/m.test(lines)) return undefined;
  const isOn53 = (key: string): boolean => /^(?:dns:\/\/)?[^:({]+(?::53)?$/.test(key);
  return blockKeys(lines)
    .find((keys) => keys.length > 0 && keys.every(isOn53))
    ?.join(' ');
}

/** The words before each outermost brace: zones with their ports, or `(NAME)` of a snippet. */
function blockKeys(lines: string): string[][] {
  const blocks: string[][] = [];
  let keys: string[] = [];
  let depth = 0;
  for (const word of lines.replaceAll(/^\s*import\s.*/gm, '').match(/"(?:\\.|[^"\\\n])*"|\S+/g) ?? []) {
    if (word === '}') depth -= 1;
    else if (word === '{') {
      if (depth === 0) blocks.push(keys);
      keys = [];
      depth += 1;
    } else if (depth === 0) keys.push(word.replace(/,$/, ''));
  }
  return blocks;
}
