import { groupBy } from '../../base/group.ts';
import { andMore, several } from '../../base/words.ts';
import type { Cluster, Role } from '../../config/cluster.ts';
import { table } from '../style.ts';
import type { Known } from './answers.ts';
import { keyOf, nameOf, type HostEntry } from './hosts-input.ts';
import { rolesOf } from './roles.ts';

const NAMES_SHOWN = 10;

/** What was skipped, changed or not used when host lists were read. */
export const differencesText = (differences: readonly string[]): string =>
  ['Differences from the host list:', ...differences.map((line) => `  ${line}`)].join('\n');

/** The roles that the cluster file gives the hosts, and where they differ from those in the host list. */
export function rolesText({ answers, facts }: Pick<Known, 'answers' | 'facts'>): string {
  const roles = rolesOf(answers);
  const namesOf = (hosts: readonly HostEntry[]): string[] => hosts.map((host) => nameOf(host, { facts }));
  const rows = [...groupBy(answers.hosts, (host) => roles.get(keyOf(host))!.join(', '))]
    .sort(([a], [b]) => a.localeCompare(b))
    .map(([names, hosts]) => [`  ${names}`, andMore(namesOf(hosts), NAMES_SHOWN)]);
  const listsEtcd = answers.hosts.some((host) => host.roles?.includes('etcd'));
  const writesEtcd = [...roles.values()].some((own) => own.includes('etcd'));
  const change = (host: HostEntry): string | undefined => {
    const written = roles.get(keyOf(host))!;
    // Control planes run etcd unless the file names the members.
    const runsEtcd = listsEtcd && !writesEtcd && written.includes('control-plane');
    const effective: readonly Role[] = runsEtcd ? ['control-plane', 'etcd', ...written.slice(1)] : written;
    const [from, to] = [host.roles?.join(', ') ?? 'no role', effective.join(', ')];
    return from === to ? undefined : `${to} instead of ${from}`;
  };
  const listsRoles = answers.hosts.some((host) => host.roles !== undefined);
  const changes = [...groupBy(listsRoles ? answers.hosts : [], change)].flatMap(([text, hosts]) =>
    text === undefined ? [] : [`  ${text}: ${namesOf(hosts).join(', ')}`],
  );
  const heading = listsRoles && changes.length === 0 ? 'Roles, as in the host list:' : 'Roles:';
  return [heading, table(rows), ...(changes.length === 0 ? [] : ['Roles that differ from the host list:', ...changes])].join('\n');
}

interface Remark {
  message: string;
  hint: string;
}

/** Private addresses of the host list that the chosen node network overrides. */
export function replacedAddresses({ answers }: Pick<Known, 'answers'>, cluster: Cluster): Remark[] {
  const replaced = answers.hosts.filter(
    ({ privateAddress }, i) => privateAddress !== undefined && privateAddress !== cluster.hosts[i]!.privateAddress,
  );
  if (replaced.length === 0) return [];
  const message = `the host list has private addresses outside of ${answers.nodeNetwork}, which are not used: ${replaced.map((host) => host.privateAddress).join(', ')}`;
  return [{ message, hint: 'To use them, name no node network.' }];
}

export function unknownLogin({ hosts }: Cluster): Remark[] {
  const names = hosts.filter(({ ssh }) => ssh.user === undefined).map(({ name }) => name);
  if (names.length === 0) return [];
  const message = `no login user is known for ${several(names)}, so SSH uses the one in ssh_config or the local user name`;
  return [{ message, hint: 'Pass --user, or set spec.ssh.user in the file.' }];
}
