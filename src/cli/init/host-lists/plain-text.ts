import { show } from '../../../config/issues.ts';
import { parseHost, words } from '../hosts-input.ts';
import { columnsOf, hasAddress, rolesIn } from './columns.ts';
import { type Collector, HostListError, isInfrastructure } from './host-list.ts';

/** The lines of /etc/hosts that are about the machine itself. */
const LOCAL_ENTRY = /^(?:127\.0\.1\.1\s|\S+\s+(?:localhost|ip6-|broadcasthost))/;

/**
 * Reads a list without a header: hosts as they are typed, or one host on each line with its name and roles in any order, as in /etc/hosts.
 */
export function readPlainText(lines: readonly string[], into: Collector): void {
  const rows = lines
    .map((text, i) => ({
      line: i + 1,
      text: text
        .replace(/(?:^|\s)#.*/, '')
        .trim()
        .replace(/^[-*] /, ''),
    }))
    .filter(({ text }) => /[^\s,;"-]/.test(text));
  for (const [i, { line, text }] of rows.entries()) {
    const cells = words(text.replace(/control plane/i, 'control-plane'));
    if (i === 0 && rows.length > 1 && isHeading(text)) into.differs('read as a heading', `line ${line}`);
    else if (LOCAL_ENTRY.test(text)) into.differs('skipped, because it is the local machine', cells[1]!);
    else readRow(cells, { line, into, isOnlyRow: rows.length === 1 });
  }
}

/** A host may be named "server" or "node", so those words are not headings. */
const isHeading = (text: string): boolean =>
  !/^(?:server|node)$/.test(text) && !/\d{2}|[\d.]$/.test(text.replace(/v4/i, '')) && columnsOf([text]).size > 0;

/** Whether the cell can only be a host, and not a name or a comment. */
const isAddress = (cell: string): boolean => hasAddress(cell) || /[@=:]/.test(cell);

function readRow(cells: readonly string[], { line, into, isOnlyRow }: { line: number; into: Collector; isOnlyRow: boolean }): void {
  const hasAnchor = cells.some(isAddress);
  // Without an address, the first cell is the host even if it is called "master".
  const describes = (cell: string, i: number): boolean => (hasAnchor || i > 0) && rolesIn(cell) !== undefined;
  const roles = cells.filter(describes).flatMap((cell) => rolesIn(cell)!);
  const rest = cells.filter((cell, i) => !describes(cell, i));
  const [addresses, names] = [rest.filter(isAddress), rest.filter((cell) => !isAddress(cell))];
  const add = (word: string, name?: string): void => {
    const hosts = /^[\d.]+\/\d+$/.test(word) ? [{ address: word }] : parseHost(word);
    if (typeof hosts === 'string') throw new HostListError(hosts, line);
    for (const host of hosts) into.add({ name, ...host, port: host.port?.toString(), roles }, line);
  };
  const isList = rest.length === 1 || names.length === 0 || (isOnlyRow && roles.length === 0 && (rest.length > 2 || !hasAnchor));
  if (names.some(isInfrastructure) && addresses.length <= 1)
    into.differs('skipped, because it is a jump host or load balancer', rest.join(' '));
  else if (isList || (!hasAnchor && names.every((name) => name.includes('.')))) for (const word of rest) add(word);
  else if (addresses.length === 1) {
    add(addresses[0]!, names[0]);
    if (names.length > 1) into.differs('further columns not used in lines', String(line));
  } else
    throw new HostListError(
      `cannot tell which part of ${show(cells.join(' '))} is the address; write one host on each line, start comments with #, or add a header such as name,address,role`,
      line,
    );
}
