import { join as playbook } from '../../playbooks/join.ts';
import { isSlipwayError, SlipwayError } from '../base/errors.ts';
import { list } from '../base/words.ts';
import { controlPlanes, isEtcdMember, isServer } from '../components/topology.ts';
import { isIPv4 } from '../config/addresses.ts';
import type { Host } from '../config/cluster.ts';
import { addHost, type HostInput } from '../config/edit.ts';
import { parseCluster } from '../config/parse.ts';
import type { Finish } from '../engine/pipeline.ts';
import { isOutsideAllowList } from '../phases/firewall-allow-list.ts';
import type { Reach } from '../phases/context/gather.ts';
import { withRunningConfiguration } from '../phases/context/as-installed.ts';
import type { OpenCluster } from './open/cluster.ts';
import { applying, type ChangingOptions } from './planning.ts';
import { carryOut, noting, type Edit } from './run.ts';

export interface JoinOptions extends ChangingOptions {
  /** Adds the hosts to the cluster file after they have joined. Undefined if it already lists them. */
  edit?: Edit | undefined;
}

/** Joins the hosts of the limit to a running cluster through one control plane, whatever the state of the other hosts. */
export async function join(open: OpenCluster, { edit, ...options }: JoinOptions): Promise<Finish> {
  const reach = reachFor(open);
  const pipeline = applying(open, {
    ...options,
    playbook,
    retain: withRunningConfiguration,
    whom: { reach },
    wider: (context) => (reach.beside === 'observer' && isOutsideAllowList(context) ? { reach: { beside: 'all' } } : undefined),
  });
  if (edit === undefined) return carryOut(open, pipeline, { completesPending: true });
  return carryOut(open, noting(pipeline, open.file, edit), { completesPending: true }).catch((error: unknown) => {
    if (!isSlipwayError(error) || error.code !== 'CERTIFICATES_UNSIGNED') throw error;
    // Signing requests are created only for hosts in the cluster file, and this host is added only after it has joined.
    throw new SlipwayError(error.message, {
      code: 'CERTIFICATES_UNSIGNED',
      category: 'refused',
      hint: `write ${open.limit![0]} to the cluster file first, with its address and roles; ${error.hint}`,
    });
  });
}

/** A control plane or etcd member affects all hosts. For workers, only one other host is needed. */
export function reachFor({ cluster, limit = [] }: Pick<OpenCluster, 'cluster' | 'limit'>): Reach {
  return { beside: cluster.hosts.some((host) => limit.includes(host.name) && isServer(host)) ? 'all' : 'observer' };
}

/** The matching host of the cluster file, if any, so that repeating an interrupted command resumes it. */
function inFile({ name, address, roles }: HostInput, hosts: readonly Host[]): Host | undefined {
  return hosts.find(
    (host) =>
      host.address === address &&
      (name === undefined || host.name === name) &&
      (roles ?? host.roles).every((role) => host.roles.includes(role)),
  );
}

/**
 * The cluster file with the host added. If all control planes run etcd, a new one does too, with an explicit etcd
 * role if theirs is explicit.
 * @throws SlipwayError OPTION_INVALID (usage).
 */
export function withHost(before: string, { added, file }: { added: HostInput; file: string }): string {
  const { hosts } = parseCluster(before, file).cluster;
  if (inFile(added, hosts)) return before;
  refuseWithoutPrivate(added, hosts);
  const text = addHost(before, added);
  const { cluster } = parseCluster(text, file);
  // Control planes run etcd implicitly only while no host lists the etcd role.
  const ousted = hosts.filter((host, i) => isEtcdMember(host) && !isEtcdMember(cluster.hosts[i]!));
  if (ousted.length > 0) return addHost(before, withoutEtcd(added, ousted));
  const apart = controlPlanes(cluster).filter((host) => !isEtcdMember(host));
  const stacked = apart.length === 1 && apart[0]!.address === added.address && controlPlanes(cluster).length > 1;
  return stacked ? addHost(before, { ...added, roles: [...(added.roles ?? []), 'etcd'] }) : text;
}

/**
 * If all other hosts have a separate private address, a host without one would join on a different network. Throws OPTION_INVALID (usage).
 */
function refuseWithoutPrivate({ address, privateAddress }: HostInput, hosts: readonly Host[]): void {
  const isApart = (host: Host): boolean =>
    isIPv4(host.address) && host.privateAddress !== undefined && host.privateAddress !== host.address;
  if (privateAddress !== undefined || !hosts.every(isApart)) return;
  throw new SlipwayError(`all hosts of the cluster file have a privateAddress, and ${address} is given none`, {
    code: 'OPTION_INVALID',
    category: 'usage',
    hint: 'add --private-address with its address on the node network, even if it is the same',
  });
}

/** The host without its explicit etcd role, so that it runs etcd implicitly as `members` do. Throws OPTION_INVALID (usage). */
function withoutEtcd({ roles = [], ...added }: HostInput, members: readonly Host[]): HostInput {
  if (roles.includes('control-plane')) return { ...added, roles: roles.filter((role) => role !== 'etcd') };
  const names = list(members.map(({ name }) => name));
  throw new SlipwayError(
    `--role etcd would take etcd from ${names}: control planes keep it only while no host of the cluster file names it`,
    {
      code: 'OPTION_INVALID',
      category: 'usage',
      hint: `add etcd to the roles of ${names} in the cluster file, and run the command again`,
    },
  );
}
