import { formatLimit, MAX_LINES } from '../../../config/input-limits.ts';
import { show } from '../../../config/issues.ts';
import { HostListError, type Mapping, mappingOf } from './host-list.ts';
import { expand } from './ranges.ts';

/** An Ansible inventory as written: nothing is inherited yet. */
export interface Inventory {
  /** In the order of the file. Of several sets of variables, later ones take precedence. */
  hosts: Map<string, { groups: Set<string>; variables: Mapping[]; line: number | undefined }>;
  groups: Map<string, { parents: Set<string>; variables: Mapping[] }>;
}

interface Builder {
  inventory: Inventory;
  group(name: string): NonNullable<ReturnType<Inventory['groups']['get']>>;
  /** The pattern may have ranges and a port: `node[01:20]:2222`. */
  addHosts(pattern: string, entry: { group: string; variables: Mapping; line?: number }): void;
}

function createBuilder(): Builder {
  const inventory: Inventory = { hosts: new Map(), groups: new Map() };
  let entries = 0;
  const group: Builder['group'] = (name) => {
    if (!inventory.groups.has(name)) inventory.groups.set(name, { parents: new Set(name === 'all' ? [] : ['all']), variables: [] });
    return inventory.groups.get(name)!;
  };
  group('all');
  return {
    inventory,
    group,
    addHosts(pattern, { group: groupName, variables, line }) {
      const [, withoutPort = pattern, port] = /^((?:[^:[]|\[[^\]]*\]){1,2000}):(\d+)$/.exec(pattern) ?? [];
      const names = expand(withoutPort);
      if (typeof names === 'string') throw new HostListError(`${show(pattern)} ${names}`, line);
      entries += names.length;
      if (entries > MAX_LINES)
        throw new HostListError(`the groups have more than ${formatLimit(MAX_LINES)} members in total, which is the limit`, line);
      group(groupName);
      const own = port === undefined ? variables : { ansible_port: port, ...variables };
      for (const name of names) {
        const host = inventory.hosts.get(name) ?? { groups: new Set(), variables: [], line };
        host.groups.add(groupName);
        host.variables.push(own);
        inventory.hosts.set(name, host);
      }
    },
  };
}

/** The YAML format, and the JSON that `ansible-inventory --list` prints. */
export function parseYamlInventory(document: unknown): Inventory {
  const { inventory, group, addHosts } = createBuilder();
  const entriesOf = (value: unknown): [string, unknown][] =>
    Array.isArray(value) ? value.map((name) => [String(name), undefined]) : Object.entries(mappingOf(value));
  const read = (name: string, value: unknown): void => {
    const { hosts, vars, children } = mappingOf(value);
    group(name).variables.push(mappingOf(vars));
    for (const [pattern, variables] of entriesOf(hosts)) addHosts(pattern, { group: name, variables: mappingOf(variables) });
    for (const [child, inner] of entriesOf(children)) {
      group(child).parents.add(name);
      read(child, inner);
    }
  };
  const { _meta: meta, ...groups } = mappingOf(document);
  for (const [name, value] of Object.entries(groups)) read(name, value);
  for (const [name, variables] of entriesOf(mappingOf(meta)['hostvars'])) inventory.hosts.get(name)?.variables.push(mappingOf(variables));
  return inventory;
}

/** The INI format. It is not real INI: a host line has several assignments and is split like a shell command. */
export function parseIniInventory(text: string): Inventory {
  const { inventory, group, addHosts } = createBuilder();
  let [name, section] = ['ungrouped', 'hosts'];
  for (const [i, raw] of text.split('\n').entries()) {
    const line = raw.trim();
    if (/^(?:[#;]|$)/.test(line)) continue;
    const heading = /^\[([^\]:\s]+)(?::(vars|children|hosts))?\]\s*(?:[#;].*)?$/.exec(line);
    if (heading !== null) {
      [name, section] = [heading[1]!, heading[2] ?? 'hosts'];
      group(name);
    } else if (section === 'vars') group(name).variables.push(Object.fromEntries([assignment(line, i + 1)]));
    else {
      const [first = '', ...rest] = shellWords(line);
      if (section === 'children') group(first).parents.add(name);
      else addHosts(first, { group: name, variables: Object.fromEntries(rest.map((word) => assignment(word, i + 1))), line: i + 1 });
    }
  }
  return inventory;
}

/** Up to a comment; quotes are kept. */
function shellWords(line: string): string[] {
  const words = line.match(/(?:[^\s"']+|"[^"]*"|'[^']*'){1,100}/g) ?? [];
  const comment = words.findIndex((word) => /^[#;]/.test(word));
  return comment === -1 ? words : words.slice(0, comment);
}

function assignment(text: string, line: number): [string, string] {
  const at = text.indexOf('=');
  if (at < 1) throw new HostListError('expected NAME=VALUE; put a value with spaces in quotes', line);
  const value = text.slice(at + 1).trim();
  const [, double, single] = /^(?:"(.*)"|'(.*)')(?:\s+[#;].*)?$/.exec(value) ?? [];
  return [text.slice(0, at).trim(), double ?? single ?? value.replace(/\s[#;].*/, '').trimEnd()];
}
