import { groupBy } from '../../base/group.ts';
import { several, size } from '../../base/words.ts';
import type { VerifyReport } from '../../verbs/verify.ts';
import { seconds } from '../style.ts';
import { certificateLabel } from './certificates-text.ts';
import { htmlPage, moment } from './html.ts';
import { summaryText } from './verify-report.ts';

const HEADINGS = { fail: 'Failed', untried: 'Skipped', warn: 'Warnings' } as const;

/** With more nodes, the table of all pairs is omitted. */
const MOST = 16;
/** With more nodes, its columns are numbered, because their names would not fit the page. */
const MOST_NAMED = 4;

export function verifyPage(report: VerifyReport): string {
  const of = (ok: string): VerifyReport['checks'] => report.checks.filter((check) => check.ok === ok);
  const { machines } = report;
  return htmlPage('verify', {
    ...report,
    verdict: report.ok ? 'Verification passed' : 'Verification failed',
    summary: summaryText(report),
    seconds: seconds(report.seconds * 1000),
    hosts: several(report.hosts),
    when: moment(report.time),
    troubles: Object.entries(HEADINGS).flatMap(([ok, heading]) => (of(ok).length === 0 ? [] : [{ heading, checks: of(ok) }])),
    passed: of('pass'),
    pods: podsOf(report),
    machines: machines.map((machine) => ({ ...machine, roles: machine.roles.join(', '), memory: size(machine.memory) })),
    certificates: certificatesOf(report),
    programs: merged(
      machines.flatMap((machine) => Object.entries(machine.programs).map(([name, digest]) => ({ name, digest, host: machine.name }))),
      machines.length,
    ).sort((a, b) => a.name.localeCompare(b.name)),
  });
}

const dataOf = (report: VerifyReport, id: string): unknown => report.checks.find((check) => check.id === id)?.data;

function podsOf(report: VerifyReport): { name: string; number: number | undefined; cells: { ok: string; word: string }[] }[] {
  const { pairs = [] } = (dataOf(report, 'pod-network') ?? {}) as { pairs?: readonly { from: string; to: string; ok: boolean }[] };
  const nodes = [...new Set(pairs.flatMap(({ from, to }) => [from, to]))];
  if (nodes.length > MOST) return [];
  const cell = (from: string, to: string): { ok: string; word: string } => {
    const pair = pairs.find((one) => one.from === from && one.to === to);
    if (pair === undefined) return { ok: 'seen', word: '–' };
    return pair.ok ? { ok: 'pass', word: 'yes' } : { ok: 'fail', word: 'no' };
  };
  return nodes.map((name, i) => ({
    name,
    number: nodes.length > MOST_NAMED ? i + 1 : undefined,
    cells: nodes.map((to) => cell(name, to)),
  }));
}

/** Sorted by expiry, earliest first. */
function certificatesOf(report: VerifyReport): { name: string; ends: string; hosts: string }[] {
  const { certificates = [] } = (dataOf(report, 'certificates') ?? {}) as {
    certificates?: readonly { host?: string; name: string; ends: string }[];
  };
  const days = certificates.map(({ host = 'state directory', name, ends }) => ({
    name: certificateLabel({ name }),
    ends: ends.slice(0, 10),
    host,
  }));
  return merged(days, report.machines.length).sort((a, b) => a.ends.localeCompare(b.ends) || a.name.localeCompare(b.name));
}

/** Merges entries that differ only in their host into one entry that lists the hosts. */
function merged<T extends { host: string }>(entries: readonly T[], all: number): (Omit<T, 'host'> & { hosts: string })[] {
  const groups = groupBy(entries, ({ host: _, ...rest }) => JSON.stringify(rest));
  return [...groups.values()].map((group) => {
    const { host: _, ...rest } = group[0]!;
    const hosts = group.map(({ host }) => host);
    return { ...rest, hosts: hosts.length === all && all > 1 ? 'all hosts' : hosts.join(', ') };
  });
}
