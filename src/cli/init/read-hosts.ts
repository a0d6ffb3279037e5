import { statSync } from 'node:fs';
import { expandHome } from './files.ts';
import { hasAddress } from './host-lists/columns.ts';
import { hostsOfFile, type ImportedHosts, type ReadOptions } from './host-lists/read.ts';
import { listProblems, parseHostList, words } from './hosts-input.ts';

export interface HostsRead extends ImportedHosts {
  /** The words that were read as files. */
  files: readonly string[];
}

/** The hosts in the values of `--host`, or in the wizard's answer. A value or a word that names a file stands for the hosts in it. */
export function readHosts(values: readonly string[], options: ReadOptions): HostsRead {
  const { files, typed } = splitHosts(values, options.home);
  const lists = [
    { ...parseHostList(typed), differences: [] },
    ...files.map((file) => {
      const { hosts, problems, differences } = hostsOfFile(expandHome(file, options.home), options);
      const inFile = (text: string): string => `${file}: ${text}`;
      return { hosts, problems: problems.map(inFile), differences: differences.map(inFile) };
    }),
  ];
  const hosts = lists.flatMap((list) => list.hosts);
  const problems = lists.flatMap((list) => list.problems);
  return {
    hosts,
    files,
    problems: problems.length > 0 ? problems : listProblems(hosts),
    differences: lists.flatMap((list) => list.differences),
  };
}

/** Separates the names of files from typed hosts, without reading any file. */
export function splitHosts(values: readonly string[], home: string): { files: string[]; typed: string } {
  const exists = (path: string): boolean => isExistingFile(expandHome(path, home));
  // `my hosts.csv` is one path, also if it does not exist; `10.0.0.1 hosts.csv` is not.
  const isOnePath = (value: string): boolean =>
    exists(value) || (EXTENSION.test(value) && !hasAddress(value) && !words(value).some(exists));
  const all = values.flatMap((value) => (isOnePath(value) ? [value] : words(value)));
  const files = new Set(all.filter((word) => looksLikePath(word) || exists(word)));
  return { files: [...files], typed: all.filter((word) => !files.has(word)).join(' ') };
}

const EXTENSION = /\.(?:csv|tsv|txt|ini|cfg|conf|ya?ml|json|xlsx?|ods)$/i;

/** A missing file must be an error, not a host of that name. Networks and URLs have better errors as hosts. */
const looksLikePath = (word: string): boolean =>
  EXTENSION.test(word) || word.startsWith('~') || (word.includes('/') && !/^[\d.]+\/\d+$|:\/\//.test(word));

function isExistingFile(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false })?.isFile() ?? false;
  } catch {
    // A long list of hosts is too long for a file name.
    return false;
  }
}
