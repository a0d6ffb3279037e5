import semver from 'semver';
import { SlipwayError, SlipwayErrors } from '../../base/errors.ts';
import { several } from '../../base/words.ts';
import { API_PORT, apiNames, controlPlanes, isControlPlane, isEtcdMember, isNode, isServer } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { plannedHosts, type Context } from '../../phases/context/context.ts';
import { hasData, knownMembers, peerUrl } from '../../view/members.ts';
import { backendOf, hasOtherBackend } from '../../phases/context/backends.ts';
import { afterwards, memberOf } from '../../phases/remove/removal.ts';
import { changesMinor } from '../../phases/rollout/away.ts';
import { hasUnit } from '../../phases/rollout/turn.ts';
import { FIXED_FIELDS, witnessesOf } from '../../view/fixed.ts';
import { registeredNodes } from '../../view/nodes.ts';
import { versionsRunning } from '../../view/upgrades.ts';
import { runningOn, versionsOf } from '../../view/running.ts';

/**
 * Refuses what apply must not change on a cluster that runs, all of it at once: its version, what is fixed for its life, and a
 * control plane that would only become a worker, names of nodes and addresses of etcd's members; and what would cut the pod network for a while, unless that was accepted. The running processes are believed before our records.
 *
 * @throws SlipwayError VERSION_FIXED, FIELD_FIXED, ROLE_CHANGED, NODE_RENAMED, HOST_CLONED, MEMBER_MOVED, ENDPOINT_IN_USE, BACKEND_SPLIT, OUTAGE_NOT_ACCEPTED (refused).
 */
export const refuseChanges = (context: Context): void => refuse([...versionChanges(context), ...otherChanges(context)]);

/** The same for a verb that does not take the version from the cluster file. */
export const refuseOtherChanges = (context: Context): void => refuse(otherChanges(context));

/**
 * When a server goes, the hosts that stay get units and rules of their firewalls from the cluster file; when a worker goes, nothing. What the one that goes runs with
 * does not keep it.
 *
 * @throws SlipwayError FIELD_FIXED, BACKEND_SPLIT (refused).
 */
export function refuseChangesToTheRest(context: Context): void {
  if (plannedHosts(context).some(isServer)) refuse([fieldChanges, unsettledBackend].flatMap((changes) => changes(afterwards(context))));
}

/** Where nodes do not agree on a backend, none is kept: the control planes would get files and rules for one that they do not run. */
function unsettledBackend(context: Context): SlipwayError[] {
  const { backend } = context.cluster.network.flannel;
  const [running, ...others] = new Set(controlPlanes(context.cluster).flatMap((host) => backendOf(context, host) ?? []));
  if (running === undefined || running === backend || others.length > 0) return [];
  return [
    new SlipwayError(`network.flannel.backend is ${backend}, the control planes have ${running}, and not all nodes agree`, {
      code: 'BACKEND_SPLIT',
      category: 'refused',
      hint: `write ${running} again, or bring all nodes to ${backend} first: slipway apply --accept-outage`,
    }),
  ];
}

const otherChanges = (context: Context): SlipwayError[] =>
  [fieldChanges, roleChanges, nameChanges, movedMembers, endpointChanges, backendChanges].flatMap((changes) => changes(context));

function refuse(errors: readonly SlipwayError[]): void {
  if (errors.length === 0) return;
  if (errors.length === 1) throw errors[0]!;
  throw new SlipwayErrors(
    `${errors.length} things in the cluster file cannot be changed on a running cluster; nothing was changed`,
    { code: errors[0]!.code, category: 'refused' },
    errors,
  );
}

/**
 * The version of the API servers is the cluster's; only where none of them is known, that of the nodes.
 *
 * @see https://kubernetes.io/releases/version-skew-policy/
 */
function versionChanges(context: Context): SlipwayError[] {
  const wanted = context.versions.kubernetes;
  const servers = versionsOf(context, 'kube-apiserver');
  const mixed = versionsRunning(context).length > 1;
  const others = (servers.length > 0 ? servers : versionsOf(context, 'kubelet')).filter(({ version }) => version !== wanted);
  if (others.length === 0) return kubeletChanges(context);
  return [...new Set(others.map(({ version }) => version))].map((version) => {
    const hosts = others.filter((one) => one.version === version).map(({ host }) => host);
    return new SlipwayError(`kubernetes.version is ${wanted}, and the cluster runs ${version} (${several(hosts)})`, {
      code: 'VERSION_FIXED',
      category: 'refused',
      where: hosts.length === 1 ? { host: hosts[0]! } : {},
      hint: (context.restoring && knownMembers(context) === undefined ? wayOutWithoutEtcd : wayOut)({ version, wanted, mixed }),
    });
  });
}

/** Only an upgrade drains. It needs the API for that: without one, and for a restore, it would be no way out. */
function kubeletChanges(context: Context): SlipwayError[] {
  const wanted = context.versions.kubernetes;
  const hosts = plannedHosts(context)
    .filter((host) => changesMinor(context, host) && registeredNodes(context)?.has(host.name))
    .map(({ name }) => name);
  if (hosts.length === 0 || context.restoring) return [];
  return [
    new SlipwayError(
      `kubernetes.version is ${wanted}, and ${several(hosts)} ${hosts.length === 1 ? 'has' : 'have'} a kubelet of another minor`,
      {
        code: 'VERSION_FIXED',
        category: 'refused',
        where: hosts.length === 1 ? { host: hosts[0]! } : {},
        hint: `nodes must be drained before the kubelet changes minor version: slipway upgrade --to ${wanted} does that, and everything apply does`,
      },
    ),
  ];
}

/** What to do instead of an apply that would be refused for its version; undefined: it would not. */
export const versionHint = (context: Context): string | undefined => versionChanges(context)[0]?.hint;

/** For a restore on hosts of another version: an upgrade needs etcd, and so does its way back. */
export const WITHOUT_ETCD =
  'an upgrade cannot resume or roll back while etcd is down: if it cannot be repaired, slipway reset uninstalls the cluster and deletes its data; then restore the backup';

interface Mismatch {
  /** What runs. */
  version: string;
  wanted: string;
  /** More than one version runs. */
  mixed: boolean;
}

/** A backup fits every patch of its minor. */
const wayOutWithoutEtcd = ({ version, wanted, mixed }: Mismatch): string =>
  mixed || semver.minor(version) !== semver.minor(wanted)
    ? WITHOUT_ETCD
    : `write version: ${version} to the cluster file, and restore again: a backup works with any patch release of its minor version`;

function wayOut({ version, wanted, mixed }: Mismatch): string {
  if (semver.gt(wanted, version))
    return `slipway upgrade --to ${wanted} upgrades the cluster; to leave it as it is, write version: ${version} to the cluster file`;
  if (mixed) return `an upgrade did not finish: slipway upgrade --to ${version} resumes it, slipway upgrade --rollback rolls it back`;
  return `write version: ${version} to the cluster file; slipway upgrade --rollback rolls back the last upgrade`;
}

function fieldChanges(context: Context): SlipwayError[] {
  return FIXED_FIELDS.flatMap((fixed) => {
    const wanted = fixed.wanted(context.cluster);
    const other = witnessesOf(context, fixed).find(({ value }) => value !== wanted);
    if (!other) return [];
    const { value, source, host } = other;
    return new SlipwayError(
      `${fixed.field} is ${wanted}, and the cluster was made with ${value} (${source ? `${source} on ` : ''}${host})`,
      {
        code: 'FIELD_FIXED',
        category: 'refused',
        where: { host },
        hint: `write ${value} again: it cannot be changed on an existing cluster, because ${fixed.why}`,
      },
    );
  });
}

/** A node has its name for life: it stands in its certificates, in the API, and in etcd. */
function nameChanges(context: Context): SlipwayError[] {
  return context.cluster.hosts.flatMap((host) => nameChange(context, host) ?? []);
}

/** Whether the host of that name says so too; then the other one is a copy of it, and else it may be that very host. */
const isItself = ({ facts }: Context, name: string): boolean => facts[name]?.cluster?.host === name;

function nameChange(context: Context, { name }: Host): SlipwayError | undefined {
  const was = context.facts[name]?.cluster?.host;
  if (was === undefined || was === name) return undefined;
  if (!context.cluster.hosts.some((host) => host.name === was))
    return new SlipwayError(`${name} was installed as ${was}, and a node keeps its name`, {
      code: 'NODE_RENAMED',
      category: 'refused',
      where: { host: name },
      hint: `write name: ${was} again; to rename it afterward, remove it (slipway remove ${was}) and add it again with slipway join`,
    });
  const isCopy = isItself(context, was);
  return new SlipwayError(
    `${name} was installed as ${was}, which is another host of the cluster file${isCopy ? ': its disk is a copy' : ''}`,
    {
      code: 'HOST_CLONED',
      category: 'refused',
      where: { host: name },
      hint: isCopy
        ? `reinstall its operating system, or reset it with slipway reset --limit ${name}; then add it: slipway join ${name}`
        : `its address may lead to ${was}: correct the addresses in the cluster file. If its disk is a copy of that host's, reinstall its operating system`,
    },
  );
}

/**
 * Under another name or with fewer roles a host would be wiped without being drained, or without a look at etcd's quorum.
 *
 * @throws SlipwayError NODE_RENAMED, HOST_CLONED, ROLE_CHANGED (refused).
 */
export function refuseMistaken(context: Context): void {
  const [error] = plannedHosts(context).flatMap(
    (host) => nameChange(context, host) ?? roleChange(context, host) ?? unsaidMember(context, host) ?? [],
  );
  if (error) throw error;
}

/** Whatever it was, a host can be given back; but not a server that is meant to stay, for another one. Throws HOST_CLONED (refused). */
export function refuseMistakenServer(context: Context): void {
  const leaving = plannedHosts(context);
  const missed = context.cluster.hosts.filter((host) => isServer(host) && !leaving.includes(host) && !isItself(context, host.name));
  const mistaken = leaving.find((host) => missed.some(({ name }) => name === context.facts[host.name]?.cluster?.host));
  if (mistaken) throw nameChange(context, mistaken)!;
}

/** The others go on asking a member at the address that they know; and at another one it would be added as if it were new. */
function movedMembers(context: Context): SlipwayError[] {
  const { members = [] } = knownMembers(context) ?? {};
  // A single one is nobody's peer: it is told its new address.
  if (members.length === 1) return [];
  return context.cluster.hosts.flatMap((host) => {
    if (!isEtcdMember(host) || host.privateAddress === undefined) return [];
    const at = members.find(({ name }) => name === host.name)?.peerUrl;
    if (at === undefined || members.some((member) => member.peerUrl === peerUrl(host))) return [];
    const was = new URL(at).hostname;
    return [
      new SlipwayError(`${host.name} has the address ${host.privateAddress}, but is an etcd member at ${was}`, {
        code: 'MEMBER_MOVED',
        category: 'refused',
        where: { host: host.name },
        hint: `a member keeps its address: write ${was} again, or remove it (slipway remove ${host.name}, with --dead if ${was} is gone) and join it with its new one`,
      }),
    ];
  });
}

/**
 * API servers get their certificates first, and nodes have their turns after them: without the name that they still ask for, all nodes would be cut off
 * until then. Only control planes are believed: the way out puts that name into a certificate.
 */
function endpointChanges(context: Context): SlipwayError[] {
  const planes = controlPlanes(context.cluster);
  const ofAll = ['127.0.0.1', ...apiNames(context.cluster)];
  const ofOne = planes.flatMap(({ name, address, privateAddress }) => [name, address, privateAddress]);
  const lost = planes.flatMap(({ name }) => {
    const { endpoint, endpointPort = API_PORT } = runningOn(context, name);
    // On another port of a control plane is a load balancer, which leads to all of them.
    const leadsToOne = endpointPort === API_PORT || planes.length === 1;
    return endpoint === undefined || ofAll.includes(endpoint) || (leadsToOne && ofOne.includes(endpoint)) ? [] : [endpoint];
  });
  return [...new Set(lost)].map(
    (name) =>
      new SlipwayError(`nodes reach the API at ${name}, which would be removed from the API server certificates while nodes still use it`, {
        code: 'ENDPOINT_IN_USE',
        category: 'refused',
        hint: `add ${name} to api.certSANs; remove it after slipway apply has finished on all nodes`,
      }),
  );
}

/** Nodes ignore the leases of another backend than their own: between those that have changed and those that have not, no packet of a pod passes. */
function backendChanges(context: Context): SlipwayError[] {
  const { cluster } = context;
  const { backend } = cluster.network.flannel;
  const changing = cluster.hosts.filter((host) => hasOtherBackend(context, host)).map(({ name }) => name);
  if (changing.length === 0) return [];
  const planned = plannedHosts(context);
  const left = cluster.hosts.filter((host) => isNode(host) && !planned.includes(host)).map(({ name }) => name);
  const what = `network.flannel.backend is ${backend}, and ${several(changing)} ${changing.length === 1 ? 'has' : 'have'} another one`;
  if (left.length > 0)
    return [
      new SlipwayError(`${what}; without ${several(left)} the pod network would be cut in two`, {
        code: 'BACKEND_SPLIT',
        category: 'refused',
        hint: 'all nodes change to another backend together: run it without --limit, when all of them can be reached',
      }),
    ];
  // Who restores has accepted more than that.
  if (context.outageAccepted || context.restoring) return [];
  return [
    new SlipwayError(`${what}: while they change, pods on different nodes do not reach each other`, {
      code: 'OUTAGE_NOT_ACCEPTED',
      category: 'refused',
      hint: 'all nodes change at once, in some seconds; to accept the outage: slipway apply --accept-outage',
    }),
  ];
}

function roleChanges(context: Context): SlipwayError[] {
  return context.cluster.hosts.flatMap((host) => roleChange(context, host) ?? []);
}

/** What a host still is though the file does not say so any more. */
function roleChange(context: Context, host: Host): SlipwayError | undefined {
  if (context.facts[host.name]?.cluster === undefined) return undefined;
  const has = (daemon: string): boolean => hasUnit(context, host, `${daemon}.service`);
  const had = [
    ...(!isControlPlane(host) && has('kube-apiserver') ? ['control-plane'] : []),
    ...(!isEtcdMember(host) && hasData(context, host) && has('etcd') ? ['etcd'] : []),
    ...(!isNode(host) && !has('kube-apiserver') && has('kubelet') ? ['worker'] : []),
  ];
  return had.length === 0 ? undefined : roleChanged(host, had);
}

/** Of a host that is dead, or has lost its disk, only etcd can tell. */
const unsaidMember = (context: Context, host: Host): SlipwayError | undefined =>
  !isEtcdMember(host) && memberOf(context, host) ? roleChanged(host, ['etcd']) : undefined;

function roleChanged(host: Host, had: readonly string[]): SlipwayError {
  // Its line may be as it ever was, and another one the first that names etcd.
  const keep = isControlPlane(host) ? 'if one host lists the role etcd, all members must: add it to its roles. To remove the role, ' : '';
  return new SlipwayError(
    `${host.name} is ${host.roles.join(' and ')} in the cluster file, and still has the role ${had.join(' and ')} in the cluster`,
    {
      code: 'ROLE_CHANGED',
      category: 'refused',
      where: { host: host.name },
      hint: `${keep}write its roles as they were, remove it with slipway remove ${host.name}, then add it with its new roles: slipway join`,
    },
  );
}
