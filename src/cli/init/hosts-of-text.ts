import { parse } from 'yaml';
import { sshAddress } from '../../config/fields.ts';
import { nodeNameComplaint } from '../../config/syntax.ts';
import { expand, type HostEntry } from './hosts-input.ts';

type Variables = Readonly<Record<string, unknown>>;

interface Group {
  hosts: Map<string, Variables>;
  variables: Variables;
  children: string[];
}

/**
 * The hosts that a file of another tool names: an Ansible inventory (INI or YAML; kubespray and kubeasz have one), a file of k0sctl, or ssh_config.
 * Undefined when it is none of them.
 */
export function hostsOfText(given: string): HostEntry[] | undefined {
  // A terminal pastes the ends of lines as carriage returns.
  const text = given.replaceAll(/\r\n?/g, '\n');
  if (/^\s*Host\s+\S/im.test(text)) return fromSshConfig(text);
  const document = yamlMapping(text);
  if (document !== undefined) return fromK0sctl(document) ?? fromInventory(yamlGroups(document));
  return /^\s*\[[\w.:-]+\]\s*$/m.test(text) || /\sansible_\w+\s*=/.test(text) ? fromInventory(iniGroups(text)) : undefined;
}

/** Only their aliases: how to reach them stays with ssh_config. Not patterns, nor what no cluster file could name. */
function fromSshConfig(text: string): HostEntry[] {
  const names = [...text.matchAll(/^\s*Host\s+(.+)$/gim)].flatMap(([, list]) =>
    list!
      .replace(/(?:^|\s)#.*/, '')
      .trim()
      .split(/\s+/),
  );
  return [...new Set(names.filter((name) => sshAddress.safeParse(name).success))].map((address) => ({ address }));
}

function yamlMapping(text: string): Variables | undefined {
  try {
    return mapping(parse(text, { logLevel: 'silent' }));
  } catch {
    return undefined;
  }
}

function mapping(value: unknown): Variables | undefined {
  return typeof value === 'object' && value !== null && !Array.isArray(value) ? (value as Variables) : undefined;
}

function fromK0sctl(document: Variables): HostEntry[] | undefined {
  const hosts = mapping(document['spec'])?.['hosts'];
  if (!Array.isArray(hosts)) return undefined;
  return hosts.flatMap((one: unknown) => {
    const host = mapping(one);
    const ssh = mapping(host?.['ssh']) ?? mapping(host?.['openSSH']);
    if (ssh === undefined) return [];
    const isController = /^(?:controller|single)/.test(String(host!['role']));
    return [
      entry({ name: host!['hostname'], address: ssh['address'], user: ssh['user'], port: ssh['port'], key: ssh['keyPath'] }, isController),
    ];
  });
}

const CONTROL_PLANES = /^(?:kube[_-](?:master|control[_-]plane)|masters?|control[_-]?planes?|controllers?|servers?)$/;
const WORKERS = /^(?:kube[_-]node|workers?|nodes?|agents?)$/;

function fromInventory(groups: ReadonlyMap<string, Group>): HostEntry[] {
  const membersOf = (name: string, above: readonly string[] = []): Map<string, Variables> => {
    const group = groups.get(name);
    if (group === undefined || above.includes(name)) return new Map();
    const found = merged([group.hosts, ...group.children.map((child) => membersOf(child, [...above, name]))]);
    return new Map([...found].map(([host, variables]) => [host, { ...group.variables, ...variables }]));
  };
  const members = (pattern: RegExp): Map<string, Variables> =>
    merged([...groups.keys()].filter((name) => pattern.test(name)).map((name) => membersOf(name)));
  const everywhere = members(/^/);
  const controlPlanes = members(CONTROL_PLANES);
  const cluster = new Set([...controlPlanes.keys(), ...members(WORKERS).keys()]);
  // Load balancers and registries stand in the same file.
  const names = controlPlanes.size > 0 ? [...cluster] : [...everywhere.keys()];
  const common = groups.get('all')?.variables ?? {};
  return names.map((name) => {
    const variables: Variables = { ...common, ...everywhere.get(name) };
    const own = {
      name: variables['k8s_nodename'] ?? (variables['ansible_host'] === undefined ? undefined : name),
      address: variables['ansible_host'] ?? variables['ansible_ssh_host'] ?? name,
      user: variables['ansible_user'] ?? variables['ansible_ssh_user'],
      port: variables['ansible_port'] ?? variables['ansible_ssh_port'],
      key: variables['ansible_ssh_private_key_file'],
    };
    return entry(own, controlPlanes.has(name));
  });
}

/** What several groups say of a host is all true of it. */
function merged(lists: readonly ReadonlyMap<string, Variables>[]): Map<string, Variables> {
  const all = new Map<string, Variables>();
  for (const [host, variables] of lists.flatMap((list) => [...list])) all.set(host, { ...all.get(host), ...variables });
  return all;
}

function entry(fields: { name: unknown; address: unknown; user: unknown; port: unknown; key: unknown }, controlPlane: boolean): HostEntry {
  const text = (value: unknown): string | undefined =>
    typeof value === 'number' || (typeof value === 'string' && value !== '') ? String(value) : undefined;
  const name = text(fields.name)?.toLowerCase().replaceAll('_', '-');
  const port = Number(fields.port ?? 22);
  const [user, key] = [text(fields.user), text(fields.key)];
  return {
    address: text(fields.address) ?? '',
    ...(name !== undefined && nodeNameComplaint(name) === undefined && { name }),
    ...(user !== undefined && { user }),
    ...(port !== 22 && { port }),
    ...(key !== undefined && { identityFile: key }),
    ...(controlPlane && { controlPlane }),
  };
}

function yamlGroups(document: Variables): Map<string, Group> {
  const groups = new Map<string, Group>();
  const read = (name: string, value: unknown): void => {
    const group = mapping(value) ?? {};
    const children = mapping(group['children']) ?? {};
    const hosts = Object.entries(mapping(group['hosts']) ?? {}).flatMap(([host, variables]) => spread(host, mapping(variables) ?? {}));
    const before = groups.get(name);
    groups.set(name, {
      hosts: new Map([...(before?.hosts ?? []), ...hosts]),
      variables: { ...before?.variables, ...mapping(group['vars']) },
      children: [...(before?.children ?? []), ...Object.keys(children)],
    });
    for (const [child, inner] of Object.entries(children)) read(child, inner);
  };
  for (const [name, value] of Object.entries(document)) read(name, value);
  return groups;
}

function iniGroups(text: string): Map<string, Group> {
  const groups = new Map<string, Group>();
  const group = (name: string): Group => {
    const known = groups.get(name) ?? { hosts: new Map(), variables: {}, children: [] };
    groups.set(name, known);
    return known;
  };
  let [name, part] = ['ungrouped', ''];
  for (const line of text.split('\n').map((one) => one.replace(/(?:^|\s)[#;].*/, '').trim())) {
    if (line === '') continue;
    const heading = /^\[([^\]:]+)(?::(\w+))?\]$/.exec(line);
    if (heading !== null) {
      [name, part] = [heading[1]!, heading[2] ?? ''];
      group(name);
    } else if (part === 'children') group(name).children.push(line);
    else if (part === 'vars') groups.set(name, { ...group(name), variables: { ...group(name).variables, ...assignments(line) } });
    else for (const [host, variables] of spread(line.split(/\s/)[0]!, assignments(line))) group(name).hosts.set(host, variables);
  }
  return groups;
}

/** `a=1 b='two words'` */
function assignments(line: string): Variables {
  return Object.fromEntries(
    [...line.matchAll(/([\w.-]+)\s*=\s*(?:"([^"]*)"|'([^']*)'|(\S*))/g)].map(([, key, double, single, plain]) => [
      key!,
      double ?? single ?? plain,
    ]),
  );
}

/** The hosts that Ansible makes of one name, which may have ranges and a port: `node[01:20]:2222`. */
function spread(name: string, variables: Variables): [string, Variables][] {
  return (expand(name.replaceAll(/\[(\d+):(\d+)\]/g, '[$1-$2]')) ?? [name]).map((one) => {
    const [, host, port] = /^([^:]+):(\d+)$/.exec(one) ?? [];
    return host === undefined ? [one, variables] : [host, { ansible_port: port, ...variables }];
  });
}
