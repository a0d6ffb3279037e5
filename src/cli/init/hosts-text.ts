import type { SlipwayError } from '../../base/errors.ts';
import { andMore, count } from '../../base/words.ts';
import type { Finding } from '../../checks/check.ts';
import { isIPv4 } from '../../config/addresses.ts';
import type { HostKeyQuestion } from '../../remote/target.ts';
import type { Facts } from '../../facts/facts.ts';
import { clipped, table, type Paint } from '../style.ts';
import { continued } from '../writer.ts';
import type { Seen } from './survey.ts';

/** One status line for each host. If not all of them fit, the hosts that need attention come first. */
export function liveText(
  results: ReadonlyMap<string, Seen>,
  { columns, rows, paint }: { columns: number; rows: number; paint: Paint },
): string {
  if (results.size === 0) return '';
  const room = Math.max(3, Math.floor(rows / 3));
  const urgency = (result: Seen): number => (result === undefined ? 1 : result.kind === 'facts' ? 2 : 0);
  const all = [...results];
  const listed = all.length <= room ? all : all.sort(([, a], [, b]) => urgency(a) - urgency(b)).slice(0, room - 1);
  const width = Math.max(...listed.map(([host]) => host.length));
  const lines = listed.map(([host, result]) => {
    const { mark, text, color } = liveWords(result);
    return paint(color, clipped(`  ${mark} ${host.padEnd(width)}  ${text}`, columns - 1));
  });
  const rest = [...results.values()].filter((result) => result === undefined).length;
  const more = all.length - listed.length;
  return [
    ...lines,
    ...(more === 0
      ? []
      : [paint('dim', `  and ${more} more; ${rest === 0 ? 'all were checked' : `${rest} of ${all.length} are still being checked`}`)]),
  ].join('\n');
}

function liveWords(result: Seen): { mark: string; text: string; color: 'dim' | 'yellow' | 'red' | 'green' } {
  if (result === undefined) return { mark: '·', text: 'connecting', color: 'dim' };
  if (result.kind === 'unknown-key') return { mark: '?', text: 'answers; its key is not known yet', color: 'yellow' };
  if (result.kind === 'error') return { mark: '✘', text: briefly(result.error), color: 'red' };
  const { facts } = result;
  if (facts.cluster !== undefined) return { mark: '✘', text: `node of cluster ${facts.cluster.name ?? 'unknown'}`, color: 'red' };
  return { mark: '✔', text: [facts.hostname, facts.os.prettyName, ...sizes(facts)].join(', '), color: 'green' };
}

function briefly({ code, message }: SlipwayError): string {
  if (code === 'AUTH_REFUSED') return `refused the login of ${/^([^@\s]+)@/.exec(message)?.[1] ?? 'this user'}`;
  // The line already starts with the host.
  return message.replace(/^cannot connect to .*?\): /, '').replaceAll('\n', ' ');
}

const sizes = (facts: Facts): string[] => [count(facts.cpus, 'CPU'), `${gigabytes(facts.memory.total)} memory`];

/** With a larger clock skew (in ms), a kubelet's certificate may not be valid yet on another host. */
const SKEW = 2000;

/** Describes each host, followed by remarks on anything that would affect a cluster. */
export function hostsText(results: ReadonlyMap<string, Seen>, paint: Paint): string {
  return [...results]
    .flatMap(([host, result]) => {
      if (result?.kind !== 'facts') return [];
      const { facts } = result;
      const { hostname, os, kernel, arch } = facts;
      return [
        `${paint('bold', host)}  ${hostname === host ? '' : `${hostname}, `}${os.prettyName}`,
        `    kernel ${kernel}, ${arch}, cgroup v${facts.kernelFeatures.cgroup}`,
        `    ${[...sizes(facts), ...disksOf(facts)].join(', ')}`,
        `    ${addressesOf(facts)}`,
        ...remarksOn(facts).map((remark) => `    ${paint('yellow', remark)}`),
      ];
    })
    .join('\n');
}

/** Free disk space where the cluster stores its data. Separate file systems are listed individually. */
function disksOf({ disks }: Facts): string[] {
  const main = disks.find(({ path }) => path === '/var/lib') ?? disks[0];
  if (main === undefined) return [];
  const own = disks.filter(
    ({ path, total, free }) => path.startsWith('/var/lib/') && (total !== main.total || Math.abs(free - main.free) > 2 ** 20),
  );
  return [main, ...own].map(({ path, free }) => `${gigabytes(free)} free in ${path}`);
}

function addressesOf({ interfaces }: Facts): string {
  const addresses = interfaces
    .filter(({ name, up }) => up && name !== 'lo')
    .flatMap(({ name, addresses: own }) =>
      own.filter(({ address }) => isIPv4(address)).map(({ address, prefix }) => `${address}/${prefix} (${name})`),
    );
  return andMore(addresses, 2);
}

function remarksOn({ swap, firewall, clock, cluster, leftovers, selinux }: Facts): string[] {
  const skew = clock.host - clock.operator;
  const walls = [
    ...(firewall.firewalld ? ['firewalld'] : []),
    ...(firewall.ufw ? ['ufw'] : []),
    ...(firewall.nftablesService ? ['nftables.service'] : []),
    ...(firewall.docker ? ['docker’s rules'] : []),
  ];
  const others = [...new Set(leftovers.map(({ of }) => of))];
  return [
    ...(cluster === undefined ? [] : [`node of cluster ${cluster.name ?? 'unknown'}`]),
    ...(cluster !== undefined || others.length === 0 ? [] : [`leftovers of ${others.join(', ')}: ${leftovers[0]!.path}`]),
    ...(swap.length === 0 ? [] : [`swap: ${gigabytes(swap.reduce((sum, { size }) => sum + size, 0))}`]),
    ...(walls.length === 0 ? [] : [`firewall: ${walls.join(', ')}`]),
    ...(selinux === 'enforcing' ? ['SELinux: enforcing'] : []),
    ...(Math.abs(skew) < SKEW ? [] : [`its clock is ${Math.round(Math.abs(skew) / 1000)} s ${skew < 0 ? 'behind' : 'ahead'}`]),
  ];
}

function gigabytes(bytes: number): string {
  return `${(bytes / 2 ** 30).toFixed(1)} GiB`;
}

/** The errors of hosts that could not be checked, with identical errors grouped. */
export function failuresText(results: ReadonlyMap<string, Seen>, paint: Paint): string {
  const groups = new Map<string, { host: string; error: SlipwayError }[]>();
  for (const [host, result] of results) {
    if (result?.kind !== 'error') continue;
    const { error } = result;
    const key = `${error.code} ${error.message.replaceAll(host, '')}`;
    groups.set(key, [...(groups.get(key) ?? []), { host, error }]);
  }
  return [...groups.values()]
    .map((group) => {
      const { host, error } = group[0]!;
      const inGeneral = (text: string): string => (group.length === 1 ? text : text.replaceAll(host, 'HOST'));
      const next = error.hint === undefined ? [] : [`    ${paint('cyan', 'next:')} ${inGeneral(error.hint)}`];
      const hosts = some(group.map((one) => one.host));
      return [`${paint('red', 'error')} ${hosts}: ${continued(inGeneral(error.message))} ${paint('dim', `[${error.code}]`)}`, ...next].join(
        '\n',
      );
    })
    .join('\n');
}

/** The keys to compare, one line for each host. */
export function keysText(questions: readonly HostKeyQuestion[]): string {
  return table(
    questions.map(({ host, address, type, fingerprint }) => [
      `  ${host === address.replace(/^\[(.*)\]/, '$1') ? host : `${host} (${address})`}`,
      type,
      fingerprint,
    ]),
  );
}

/** The errors that block an installation, and the warnings. */
export function findingsText(findings: readonly Finding[], paint: Paint): string {
  return findings
    .map(({ severity, hosts, what, hint }) => {
      const word = severity === 'error' ? paint('red', 'error') : paint('yellow', 'warning');
      return `${word} ${hosts.length === 0 ? '' : `${some(hosts)}: `}${what}\n    ${paint('cyan', 'next:')} ${hint}`;
    })
    .join('\n');
}

export function some(hosts: readonly string[]): string {
  return hosts.length <= 4 ? hosts.join(', ') : andMore(hosts, 3);
}
