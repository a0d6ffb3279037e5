import { SlipwayError } from '../../base/errors.ts';
import { andMore, count } from '../../base/words.ts';
import type { Role } from '../../config/cluster.ts';
import type { Facts } from '../../facts/facts.ts';
import { ROLES } from './host-lists/host-list.ts';
import { keyOf, type HostEntry } from './hosts-input.ts';

export interface RoleProposal {
  /** How many hosts are control planes. */
  controlPlanes: number;
  /** Whether control plane nodes also run workloads. */
  shared: boolean;
  /** Why, as sentences. */
  why: readonly string[];
}

/** With this many hosts, two simultaneous failures are likely enough to need five control planes. */
const LARGE = 20;

/** How many control planes a cluster of this many hosts should have; `wanted` overrides the number. */
export function proposeRoles(hosts: number, wanted?: number): RoleProposal {
  const controlPlanes = wanted ?? (hosts < 3 ? 1 : hosts < LARGE ? 3 : 5);
  const workers = hosts - controlPlanes;
  // With fewer than two dedicated workers, workloads would have no other node to move to.
  const shared = workers < 2;
  return { controlPlanes, shared, why: [whyCount(controlPlanes, hosts), whyShared(shared, { controlPlanes, workers })] };
}

/** The numbers of control planes that make sense: odd, at most the number of hosts. */
export function possibleCounts(hosts: number): number[] {
  return [1, 3, 5].filter((count) => count <= hosts);
}

export function whyCount(count: number, hosts: number): string {
  if (count === 1 && hosts === 1) return 'One control plane, as there is one host.';
  if (count === 1 && hosts === 2) return 'One control plane: with two, both would have to be up all the time.';
  if (count === 1) return 'One control plane: while it is down, pods keep running but nothing can be changed.';
  if (count % 2 === 0) return `${count} control planes survive the loss of ${count / 2 - 1}.`;
  return `${count} control planes: the cluster survives the loss of any ${count === 3 ? 'one' : (count - 1) / 2} of them.`;
}

export function whyShared(shared: Sharing, { controlPlanes, workers }: { controlPlanes: number; workers: number }): string {
  if (shared === 'listed') return 'Control planes that the host list also makes workers take ordinary pods.';
  const one = controlPlanes === 1;
  if (!shared) return `Ordinary pods stay away from the control ${one ? 'plane' : 'planes'}.`;
  const why = workers === 0 ? ', as there is no other host' : workers < 2 ? ', as there are few other hosts' : '';
  return `${one ? 'It takes' : 'They take'} ordinary pods too${why}.`;
}

/** The roles of each host, in the order given; `chosen` are the control planes. */
export function assignRoles(
  hosts: readonly string[],
  { chosen, shared }: { chosen: ReadonlySet<string>; shared: boolean },
): Map<string, Role[]> {
  return new Map(hosts.map((host) => [host, chosen.has(host) ? (shared ? ['control-plane', 'worker'] : ['control-plane']) : ['worker']]));
}

/** Whether control plane nodes run workloads. `listed`: only those that the host list also makes workers. */
export type Sharing = boolean | 'listed';

interface RoleAnswers {
  hosts: readonly HostEntry[];
  controlPlanes: readonly string[];
  shared: Sharing;
}

const listedAs = (hosts: readonly HostEntry[], role: Role): string[] => hosts.filter(({ roles }) => roles?.includes(role)).map(keyOf);

const isSameSet = (a: readonly string[], b: readonly string[]): boolean => a.length === b.length && new Set([...a, ...b]).size === a.length;

/** Whether the control planes are those of the host list. Only then does the rest of its layout apply. */
export const followsHostList = ({ hosts, controlPlanes }: Omit<RoleAnswers, 'shared'>): boolean =>
  isSameSet(listedAs(hosts, 'control-plane'), controlPlanes);

/** Follows the host list, unless that leaves no host for workloads. */
export function proposeSharing({ hosts, controlPlanes }: Omit<RoleAnswers, 'shared'>): Sharing {
  const workers = new Set(listedAs(hosts, 'worker'));
  if (workers.size === 0 || !followsHostList({ hosts, controlPlanes })) return proposeRoles(hosts.length, controlPlanes.length).shared;
  const sharing = controlPlanes.filter((key) => workers.has(key)).length;
  return sharing > 0 && (sharing === controlPlanes.length || 'listed');
}

/** The roles to write for each host, by its key. The role etcd is written only where the members are not simply the control planes. */
export function rolesOf({ hosts, controlPlanes, shared }: RoleAnswers): Map<string, Role[]> {
  const assigned = assignRoles(hosts.map(keyOf), { chosen: new Set(controlPlanes), shared: shared === true });
  if (!followsHostList({ hosts, controlPlanes })) return assigned;
  const namesMembers = !isSameSet(listedAs(hosts, 'etcd'), controlPlanes);
  return new Map(
    hosts.map((host) => {
      const { roles: listed = ['worker'] } = host;
      const own = assigned.get(keyOf(host))!;
      const has: Record<Role, boolean> = {
        'control-plane': own.includes('control-plane'),
        etcd: namesMembers && listed.includes('etcd'),
        worker: own.includes('control-plane') && shared !== 'listed' ? shared : listed.includes('worker'),
      };
      return [keyOf(host), ROLES.filter((role) => has[role])];
    }),
  );
}

/** Enough memory for the API server and etcd, with some headroom. Smaller hosts are chosen last. */
const ENOUGH = 1.4 * 2 ** 30;

/** The value of --control-planes: a number, or hosts. */
type Wish = number | readonly string[] | undefined;

/**
 * Suggests the control plane hosts. It follows `wish` (a number, or hosts by address or name), else the roles in the host list, else takes
 * the usual number of hosts in the given order. Hosts that are too small or were not checked come last. A `wish` that does not fit the
 * hosts is ignored, because they may still change: see checkControlPlanes.
 */
export function proposeControlPlanes(hosts: readonly HostEntry[], facts: ReadonlyMap<string, Facts>, wish?: Wish): string[] {
  const wanted = wishFault(hosts, wish) === undefined ? wish : undefined;
  if (typeof wanted === 'object') return wanted.map((name) => keyOf(hostCalled(name, hosts)!));
  const listed = listedAs(hosts, 'control-plane');
  const count = wanted ?? (listed.length || proposeRoles(hosts.length).controlPlanes);
  const weakness = (host: HostEntry): number => {
    const own = facts.get(keyOf(host));
    const weak = own === undefined ? (facts.size === 0 ? 0 : 2) : own.memory.total < ENOUGH ? 1 : 0;
    return weak + (host.roles === undefined ? 3 : host.roles.includes('control-plane') ? 0 : 6);
  };
  const chosen = new Set(hosts.toSorted((a, b) => weakness(a) - weakness(b)).slice(0, count));
  return hosts.filter((host) => chosen.has(host)).map(keyOf);
}

/** Throws CONTROL_PLANES_INVALID (usage) if --control-planes does not fit these hosts. */
export function checkControlPlanes(hosts: readonly HostEntry[], wanted: Wish): void {
  const fault = wishFault(hosts, wanted);
  if (fault !== undefined) throw fault;
}

function wishFault(hosts: readonly HostEntry[], wanted: Wish): SlipwayError | undefined {
  if (typeof wanted === 'object') {
    const stranger = wanted.find((name) => hostCalled(name, hosts) === undefined);
    return stranger === undefined
      ? undefined
      : invalid(`${stranger} is not among the hosts`, `It is one of ${andMore(hosts.map(keyOf), 20)}.`);
  }
  if (wanted === undefined || (Number.isInteger(wanted) && wanted >= 1 && wanted <= hosts.length)) return undefined;
  return invalid(
    `${wanted} control planes are not possible with ${count(hosts.length, 'host')}`,
    `Use --control-planes with ${possibleCounts(hosts.length).join(', ')}.`,
  );
}

function hostCalled(name: string, hosts: readonly HostEntry[]): HostEntry | undefined {
  return hosts.find((one) => [keyOf(one), one.address, one.name].includes(name));
}

function invalid(message: string, hint: string): SlipwayError {
  return new SlipwayError(message, { code: 'CONTROL_PLANES_INVALID', category: 'usage', hint });
}
