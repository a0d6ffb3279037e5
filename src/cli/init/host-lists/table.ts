import { CsvError, parse, type Options } from 'csv-parse/sync';
import { show } from '../../../config/issues.ts';
import { parseHost } from '../hosts-input.ts';
import { type Column, columnsOf, hasAddress, rolesIn } from './columns.ts';
import { type Collector, HostListError, isInfrastructure, type SourceHost } from './host-list.ts';

/** A header is searched for in this many lines, and this many characters of each. */
const HEADER_SEARCH = { lines: 50, characters: 10_000 };

const CSV: Options = { relax_column_count: true, relax_quotes: true, ltrim: true, record_delimiter: '\n' };

/** Columns that are aligned with spaces, as `kubectl get nodes -o wide` prints them. */
const ALIGNED = ' ';
const DELIMITERS = [',', ';', '\t', '|', ALIGNED];

export interface Header {
  line: number;
  delimiter: string;
  cells: readonly string[];
  columns: ReadonlyMap<Column, number>;
}

/** The row above the first address in which the most headings are recognized, with the delimiter that splits it that way. */
export function findHeader(lines: readonly string[]): Header | undefined {
  const top = lines.slice(0, HEADER_SEARCH.lines).map((line) => line.slice(0, HEADER_SEARCH.characters));
  const firstAddress = top.findIndex(hasAddress);
  const candidates = (firstAddress === -1 ? top : top.slice(0, firstAddress)).flatMap((text, i) =>
    DELIMITERS.flatMap((delimiter) =>
      splittings(text, delimiter).flatMap((cells): Header[] => {
        const columns = columnsOf(cells);
        // One known word among others is a header only if the next row is split in the same way; otherwise it is a title or a comment.
        const isTable =
          delimiter !== ALIGNED && !text.startsWith('#') && splittings(top[i + 1] ?? '', delimiter)[0]?.length === cells.length;
        const isHeader =
          columns.size > 1 ? !text.startsWith('#') || delimiter !== ALIGNED : columns.size === 1 && cells.length > 1 && isTable;
        return isHeader ? [{ line: i + 1, delimiter, cells, columns }] : [];
      }),
    ),
  );
  // "node1,worker" has no heading, but "server,worker" seems to.
  return candidates
    .filter(({ cells, columns }) => columns.size > 1 || cells.filter((cell) => rolesIn(cell)).length < 2)
    .sort((a, b) => b.columns.size - a.columns.size)[0];
}

/** The ways to split one line. Aligned cells may contain single spaces, or be separated by them. */
function splittings(line: string, delimiter: string): string[][] {
  if (delimiter === ALIGNED) return [line.trim().split(/\s{2,}/), line.trim().split(/\s+/)];
  return parse(line, { ...CSV, delimiter, skip_records_with_error: true }).map((cells) => cells.map((cell) => cell.trim()));
}

/** Reads the rows below a header. */
export function readTable(lines: readonly string[], header: Header, into: Collector): void {
  for (const [i, text] of lines.slice(0, header.line - 1).entries())
    if (!/^\s*#/.test(text) && /[\p{L}\d]/u.test(text)) into.differs('lines above the header not used', String(i + 1));
  const used = new Set(header.columns.values());
  for (const [i, heading] of header.cells.entries()) if (heading !== '' && !used.has(i)) into.differs('columns not used', heading);
  forEachRow(lines, header, (cells, line) => {
    const isFiller = cells.every((cell) => /^[-:=+ ]*$/.test(cell)) || cells[0]!.startsWith('#');
    if (isFiller || header.cells.every((heading, i) => heading === cells[i])) return;
    if (cells.slice(header.cells.length).some((cell) => cell !== ''))
      throw new HostListError(`the row has more cells than the header; put a cell that contains ${show(header.delimiter)} in quotes`, line);
    const cell = (column: Column): string | undefined => {
      const text = cells[header.columns.get(column) ?? -1];
      return text === undefined || /^(?:-?|<none>|n\/a)$/i.test(text) ? undefined : text;
    };
    for (const host of hostsOfRow(cell, { header, line, into })) into.add(host, line);
  });
}

function forEachRow(lines: readonly string[], header: Header, onRow: (cells: string[], line: number) => void): void {
  const body = lines.slice(header.line);
  if (header.delimiter === ALIGNED) {
    for (const [i, text] of body.entries()) {
      if (/^(?:#|[-=+ ]*$)/.test(text.trim())) continue;
      const cells = splittings(text.replace(/\s#.*/, ''), ALIGNED).find(({ length }) => length === header.cells.length);
      if (cells === undefined)
        throw new HostListError(
          `the row does not have the ${header.cells.length} columns of the header; write - in empty cells`,
          header.line + i + 1,
        );
      onRow(cells, header.line + i + 1);
    }
    return;
  }
  try {
    parse(body.join('\n'), {
      ...CSV,
      delimiter: header.delimiter,
      skip_empty_lines: true,
      on_record(cells, { lines: line }) {
        onRow(
          cells.map((cell) => cell.trim()),
          header.line + line,
        );
        return null;
      },
    });
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    throw new HostListError(
      error.code === 'CSV_QUOTE_NOT_CLOSED' ? 'a quoted cell has no closing quote' : `not valid CSV: ${error.message}`,
    );
  }
}

function hostsOfRow(
  cell: (column: Column) => string | undefined,
  { header, line, into }: { header: Header; line: number; into: Collector },
): SourceHost[] {
  const { columns } = header;
  const hasAddressColumn = columns.has('address') || columns.has('privateAddress');
  const address = cell('address') ?? cell('dnsName') ?? cell('privateAddress') ?? (hasAddressColumn ? undefined : cell('name'));
  const role = cell('roles');
  if (address === undefined) {
    into.differs('skipped, because the row has no address', `line ${line}${cell('name') === undefined ? '' : ` (${cell('name')})`}`);
    return [];
  }
  if (role !== undefined && isInfrastructure(role)) {
    into.differs('skipped, because it is a jump host or load balancer', cell('name') ?? address);
    return [];
  }
  const roles = role === undefined ? [] : rolesIn(role);
  if (roles === undefined)
    throw new HostListError(`${show(role)} is not a role; write control-plane, worker or etcd, or remove the row`, line);
  // "DHCP" or "Total" would pass for a DNS name.
  if (address === cell('address') && /\bip/i.test(header.cells[columns.get('address')!]!) && !/[.:]/.test(address))
    throw new HostListError(`${show(address)} is not an IP address; correct or remove the row`, line);
  if (cell('dnsName') !== undefined && address !== cell('dnsName'))
    into.differs('columns not used', header.cells[columns.get('dnsName')!]!);
  const row = {
    name: cell('name'),
    privateAddress: cell('privateAddress'),
    identityFile: cell('identityFile'),
    jump: cell('jump')?.split(','),
    roles,
  };
  // An address cell may also be user@address:port, or a range.
  const typed = /[@:[]/.test(address) ? parseHost(address) : [{ address }];
  if (typeof typed === 'string') throw new HostListError(typed, line);
  return typed.map((host) => ({
    ...row,
    address: host.address,
    user: cell('user') ?? host.user,
    port: cell('port') ?? host.port?.toString(),
  }));
}
