import { age, count, list, several } from '../../base/words.ts';
import type { Comparison } from '../../verbs/drift.ts';
import { pendingText } from '../../phases/context/pending-work.ts';
import type { ClusterState, ClusterStatus, HostStatus, Problem } from '../../verbs/status.ts';
import { placeOf } from '../../view/backups.ts';
import { table, type Paint } from '../style.ts';
import { continued } from '../writer.ts';
import { addonsLine } from './addons-text.ts';
import { errorText } from './error-text.ts';
import { versionsText } from './versions-text.ts';

interface Showing {
  paint: Paint;
  columns: number;
}

/** The first line shows the main problem and its fix. The host table and other details follow. */
export function statusText({ report, problem, comparison }: ClusterState, { paint, columns }: Showing): string {
  const [first, ...others] = report.problems;
  const more = [
    ...report.hosts.flatMap((host) => notReadText(host, { paint, told: first?.next })),
    ...otherProblems(report, others).map((each) => (typeof each === 'string' ? each : problemText(each, paint))),
    ...report.hosts.flatMap(({ name, owed }) =>
      owed === undefined ? [] : [`${name} has been out of sync with the cluster file ${pendingText(owed)}`],
    ),
    ...report.hosts.flatMap((host) =>
      host.units.flatMap(({ name, why }) => (why === undefined ? [] : [`${host.name}: ${name} is not running; ${why}`])),
    ),
  ];
  const known = [...addonsLine(report.addons), ...backupText(report), ...versionsText(report, columns)];
  return [
    ...(problem ? [errorText(problem, paint)] : [headline(report, first, paint)]),
    '',
    table([['HOST', 'ROLES', 'NODE', 'VERSION', 'UNITS', 'CERTIFICATES'], ...report.hosts.map((host) => rowOf(host, paint))], columns),
    ...(more.length > 0 ? ['', ...more] : []),
    ...(known.length > 0 ? ['', ...known] : []),
    ...(comparison ? ['', driftText(comparison, columns)] : []),
  ].join('\n');
}

function headline({ cluster, hosts, kubernetes, versions, ok }: ClusterStatus, first: Problem | undefined, paint: Paint): string {
  if (first === undefined) {
    const many = count(hosts.length, 'host');
    return `${paint('green', `${cluster} is healthy`)}: Kubernetes ${list(versions.running) || kubernetes} on ${many}.`;
  }
  const state = ok ? paint('yellow', `${cluster} works, but`) : paint('red', `${cluster} is unhealthy:`);
  const silent = hosts.filter(({ name, error }) => error !== undefined && first.hosts.includes(name)).map(({ name }) => name);
  const what = silent.length > 0 ? `${several(silent)} could not be read` : sentence(first);
  return `${state} ${what}${first.next === undefined ? '' : `. ${paint('cyan', 'Next:')} ${continued(first.next)}`}`;
}

const sentence = ({ hosts, what }: Problem): string => `${hosts.length === 0 ? '' : `${several(hosts)}: `}${continued(what)}`;

function problemText(problem: Problem, paint: Paint): string {
  const word = problem.severity === 'error' ? paint('red', 'error') : paint('yellow', 'warning');
  return `${word} ${sentence(problem)}${problem.next === undefined ? '' : `\n  ${paint('cyan', 'next:')} ${continued(problem.next)}`}`;
}

/**
 * Keeps only the first error for each set of hosts, since later ones usually follow from it. Skips unreadable hosts, which get only their
 * read error.
 */
function otherProblems({ hosts, problems }: ClusterStatus, others: readonly Problem[]): (Problem | string)[] {
  const silent = hosts.flatMap(({ name, error }) => (error === undefined ? [] : [name]));
  const about = others.flatMap((problem) => {
    const read = problem.hosts.filter((name) => !silent.includes(name));
    return read.length === 0 && problem.hosts.length > 0 ? [] : [{ ...problem, hosts: read }];
  });
  const told = new Set(problems.slice(0, 1).map((first) => first.hosts.join()));
  const causes = about.filter(({ hosts: where, severity }) => {
    const known = severity === 'error' && where.length > 0 && told.has(where.join());
    told.add(where.join());
    return !known;
  });
  const more = about.length - causes.length;
  return [...causes, ...(more === 0 ? [] : [`${more} more ${more === 1 ? 'problem' : 'problems'} on the same hosts: see slipway verify.`])];
}

function rowOf({ name, roles, node, version = '-', units, summary, certificates, error }: HostStatus, paint: Paint): string[] {
  const running = error === undefined && units.every(({ active }) => active === 'active');
  return [
    name,
    roles.join(','),
    roles.every((role) => role === 'etcd') ? '-' : paint(node === 'Ready' ? 'green' : node === 'Unknown' ? 'yellow' : 'red', node),
    version,
    paint(running ? 'green' : 'red', summary),
    certificates,
  ];
}

/** Why a host could not be read. The hint is omitted if it equals `told`, the one in the headline. */
function notReadText({ name, error }: HostStatus, { paint, told }: { paint: Paint; told: string | undefined }): string[] {
  if (error === undefined) return [];
  return [
    `${name} could not be read: ${continued(error.message)} ${paint('dim', `[${error.code}]`)}`,
    ...(error.hint === undefined || error.hint === told ? [] : [`  ${paint('cyan', 'next:')} ${error.hint}`]),
  ];
}

function backupText({ time: now, snapshots: [snapshot], backups, offHostBackups }: ClusterStatus): string[] {
  const ago = (time: string): string => `${age(Date.parse(now) - Date.parse(time))} ago`;
  const last = backups?.last;
  return [
    ...(snapshot ? [`Last local etcd snapshot: ${ago(snapshot.time)}, ${snapshot.name}`] : []),
    ...(backups ? [last ? `Last scheduled backup: ${ago(last.time)}, ${placeOf(last)}` : 'No scheduled backup has run yet.'] : []),
    ...(offHostBackups === false ? ['No off-host backup destination: add a bucket or a network mount to spec.backup.to.'] : []),
  ];
}

function noDriftText({ pending, notCompared }: Omit<Comparison, 'drift'>): string {
  if (pending === undefined) return 'Nothing could be compared.';
  return notCompared.length === 0 ? 'No drift: the hosts are unchanged.' : 'No drift was found.';
}

function driftText({ drift, pending, notCompared }: Comparison, columns: number): string {
  return [
    drift.length === 0
      ? noDriftText({ pending, notCompared })
      : table([['HOST', 'TO REPAIR', 'REASON'], ...drift.map(({ host, found, repair }) => [host, repair, found])], columns),
    ...(drift.length > 0 ? ['', 'Run slipway repair to make only these changes.'] : []),
    ...(notCompared.length > 0 ? [`Could not check ${notCompared.join(', ')} for drift.`] : []),
    ...(pending !== undefined && pending > 0 ? [`${count(pending, 'step')} pending from the cluster file: see slipway plan.`] : []),
  ].join('\n');
}
