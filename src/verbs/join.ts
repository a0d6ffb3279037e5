import { join as playbook } from '../../playbooks/join.ts';
import { controlPlanes, isEtcdMember, isServer } from '../components/topology.ts';
import type { Host } from '../config/cluster.ts';
import { addHost, type HostInput } from '../config/edit.ts';
import { parseCluster } from '../config/parse.ts';
import type { Finish } from '../engine/pipeline.ts';
import { isFromElsewhere } from '../phases/admission.ts';
import type { Reach } from '../phases/context/gather.ts';
import type { OpenCluster } from './open/cluster.ts';
import { applying, type ChangingOptions } from './planning.ts';
import { carryOut, noting } from './run.ts';

export interface JoinOptions extends ChangingOptions {
  /** What the cluster file is to say when the hosts are in the cluster; undefined: it has them already. */
  text?: string | undefined;
}

/** Brings the hosts of the limit into a running cluster through one control plane, whatever the state of all other hosts. */
export async function join(open: OpenCluster, { text, ...options }: JoinOptions): Promise<Finish> {
  const reach = reachFor(open);
  const pipeline = applying(open, {
    ...options,
    playbook,
    keepsVersions: true,
    whom: { reach },
    wider: (context) => (reach.beside === 'observer' && isFromElsewhere(context) ? { reach: { beside: 'all' } } : undefined),
  });
  return carryOut(open, text === undefined ? pipeline : noting(pipeline, open.file, text), { pays: true });
}

/** Control planes and members of etcd concern all hosts; of workers only one other host needs to know. */
export function reachFor({ cluster, limit = [] }: Pick<OpenCluster, 'cluster' | 'limit'>): Reach {
  return { beside: cluster.hosts.some((host) => limit.includes(host.name) && isServer(host)) ? 'all' : 'observer' };
}

/** The host of the file that is the one described: the same command again goes on where the one before was ended. */
export function inFile({ name, address, roles }: HostInput, hosts: readonly Host[]): Host | undefined {
  return hosts.find(
    (host) =>
      host.address === address &&
      (name === undefined || host.name === name) &&
      (roles ?? host.roles).every((role) => host.roles.includes(role)),
  );
}

/** The cluster file with the host. Where all control planes keep etcd, and the file says so of each, a new one does too. */
export function withHost(before: string, { added, file }: { added: HostInput; file: string }): string {
  const text = addHost(before, added);
  const { cluster } = parseCluster(text, file);
  const apart = controlPlanes(cluster).filter((host) => !isEtcdMember(host));
  const stacked = apart.length === 1 && apart[0]!.address === added.address && controlPlanes(cluster).length > 1;
  return stacked ? addHost(before, { ...added, roles: [...(added.roles ?? []), 'etcd'] }) : text;
}
