import { findingText } from '../../checks/check.ts';
import type { NetworkReport } from '../../verbs/verify-network.ts';
import { seconds, table, type Paint } from '../style.ts';
import { continued } from '../writer.ts';

/** With more hosts the matrix would not fit a terminal, so it shows only the hosts with problems. */
const WIDE = 12;

/** A connectivity matrix, followed by the problems and their fixes. */
export function networkText(report: NetworkReport, paint: Paint): string {
  const cells = new Map(report.pairs.map((pair) => [`${pair.from} ${pair.to}`, cellOf(pair)]));
  const troubled = report.pairs.filter(({ from, to }) => cells.get(`${from} ${to}`) !== 'ok');
  const wide = report.hosts.length > WIDE;
  const rows = wide ? report.hosts.filter((host) => troubled.some(({ from }) => from === host)) : report.hosts;
  const columns = wide ? report.hosts.filter((host) => troubled.some(({ to }) => to === host)) : report.hosts;
  const matrix = table([
    ['from \\ to', ...columns, 'clock'],
    ...rows.map((from) => [from, ...columns.map((to) => cells.get(`${from} ${to}`) ?? '-'), skew(report.clocks[from])]),
  ]);
  const tried = new Map(report.pairs.flatMap((pair) => pair.ports.map((port) => [`${port.protocol} ${port.port} ${port.by}`, port])));
  const ports = [...tried]
    .sort(([, a], [, b]) => a.protocol.localeCompare(b.protocol) || a.port - b.port)
    .map(([words]) => words)
    .join(', ');
  const findings = report.findings.map(({ severity, hosts, what, hint }) =>
    [
      `${severity === 'error' ? paint('red', 'FAIL') : paint('yellow', 'warn')}  ${continued(findingText({ hosts, what }, report.hosts))}`,
      `      ${paint('cyan', 'next:')} ${hint}`,
    ].join('\n'),
  );
  const good = report.pairs.length - troubled.length;
  return [
    ...(wide && troubled.length === 0 ? [] : [colored(matrix, paint), '']),
    ...(ports === '' ? [] : [paint('dim', `ports tested: ${ports}`), '']),
    ...(findings.length > 0 ? [findings.join('\n'), ''] : []),
    `${report.cluster}: ${good} of ${report.pairs.length} paths between ${report.hosts.length} hosts are open (${seconds(report.seconds * 1000)})`,
  ].join('\n');
}

function cellOf({ ports, size }: NetworkReport['pairs'][number]): string {
  const blocked = ports.filter(({ state }) => state === 'blocked').map(({ protocol, port }) => `${protocol}/${port}`);
  if (blocked.length > 0) return blocked.join(',');
  if (size !== undefined && size.passed < size.needed) return `mtu ${size.passed}`;
  return ports.some(({ state }) => state === 'unknown') ? '?' : 'ok';
}

function skew(ms: number | undefined): string {
  if (ms === undefined) return '?';
  const tenths = Math.round(ms / 100);
  return `${tenths > 0 ? '+' : ''}${(tenths / 10 + 0).toFixed(1)} s`;
}

/** Adds color after the table is laid out, so that escape sequences do not affect the column widths. */
function colored(matrix: string, paint: Paint): string {
  return matrix
    .replace(/(?<= )(?:(?:tcp|udp)\/\d+,?)+/g, (blocked) => paint('red', blocked))
    .replace(/(?<= )(?:mtu \d+|\?)(?= |$)/gm, (doubtful) => paint('yellow', doubtful));
}
