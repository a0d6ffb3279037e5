import { dirname, join } from 'node:path';
import { codeOf, isSystemError, messageOf } from '../../../base/errors.ts';
import { FILE_KINDS, fileKind } from '../../../config/file-kind.ts';
import { formatLimit, MAX_LINES } from '../../../config/input-limits.ts';
import type { HostList } from '../hosts-input.ts';
import { parseIniInventory, parseYamlInventory } from './ansible-parse.ts';
import { addVariableFiles } from './ansible-vars.ts';
import { readInventory } from './ansible.ts';
import { type Collector, createCollector, HostListError, textOf } from './host-list.ts';
import { readK0sctl } from './k0sctl.ts';
import { readPlainText } from './plain-text.ts';
import { readText, readYaml } from './read-text.ts';
import { readSshConfig } from './ssh-config.ts';
import { findHeader, readTable } from './table.ts';

export interface ImportedHosts extends HostList {
  /** Everything in the source that was skipped, changed or not used, as one line for each reason. */
  differences: readonly string[];
}

export interface ReadOptions {
  home: string;
  /** `--user`. */
  user?: string | undefined;
}

/** The hosts of a plain list, a CSV file, an Ansible inventory, a k0sctl configuration or an ssh_config file. `path` is absolute. */
export const hostsOfFile = (path: string, options: ReadOptions): ImportedHosts =>
  collect((into) => read(readText(path), into, { ...options, path }));

/** The same for text that was pasted. */
export const hostsOfText = (text: string, options: ReadOptions): ImportedHosts => collect((into) => read(text, into, options));

function collect(reader: (into: Collector) => void): ImportedHosts {
  const collector = createCollector();
  try {
    reader(collector);
  } catch (error) {
    if (!(error instanceof HostListError) && !isSystemError(error)) throw error;
    return {
      hosts: [],
      differences: [],
      problems: [codeOf(error) === 'EISDIR' ? 'this is a directory; name the file in it' : messageOf(error)],
    };
  }
  const { hosts, differences } = collector.result();
  return { hosts, differences, problems: hosts.length === 0 ? [['it lists no hosts', ...differences].join('; ')] : [] };
}

function read(source: string, into: Collector, { home, user, path }: ReadOptions & { path?: string }): void {
  // A terminal pastes line ends as carriage returns.
  const text = source.replaceAll(/\r\n?/g, '\n');
  const kind = fileKind(text);
  const lines = text.split('\n', MAX_LINES + 1);
  if (lines.length > MAX_LINES) throw new HostListError(`it has more than ${formatLimit(MAX_LINES)} lines, which is the limit`);
  switch (kind) {
    case 'sshConfig':
      return readSshConfig(text, into, { isActive: path === join(home, '.ssh/config'), user });
    case 'k0sctl':
      return readK0sctl(readYaml(text), into);
    case 'iniInventory':
    case 'yamlInventory': {
      const inventory = kind === 'iniInventory' ? parseIniInventory(text) : parseYamlInventory(readYaml(text));
      if (path !== undefined) addVariableFiles(inventory, dirname(path), into);
      return readInventory(inventory, into);
    }
    case 'hostList':
    case undefined: {
      if (/^\s*\[\s*"/.test(text)) return readPlainText(jsonList(text), into);
      const header = findHeader(lines);
      return header === undefined ? readPlainText(lines, into) : readTable(lines, header, into);
    }
    default:
      throw new HostListError(`this is ${FILE_KINDS[kind]}, not a list of hosts${ADVICE[kind] ?? ''}`);
  }
}

const ADVICE: Readonly<Record<string, string>> = {
  spreadsheet: '; export the sheet as CSV',
  binary: '; save it as UTF-8 text',
  playbook: '; name the inventory instead',
  cluster: '; use it with slipway apply -f FILE',
};

/** `["10.0.0.11", "10.0.0.12"]`, as `terraform output -json NAME` prints it. */
const jsonList = (text: string): string[] => [readYaml(text)].flat().map((entry) => textOf(entry) ?? JSON.stringify(entry));
