import semver from 'semver';
import { SlipwayError, SlipwayErrors } from '../../base/errors.ts';
import { several } from '../../base/words.ts';
import { podNetworkOf } from '../../components/provider.ts';
import { API_PORT, apiNames, controlPlanes, isControlPlane, isEtcdMember, isNode, isServer } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { plannedHosts, type Context } from '../../phases/context/context.ts';
import { isRestore } from '../../phases/context/intent.ts';
import { hasData, knownMembers, peerUrl } from '../../view/members.ts';
import { afterwards, memberOf } from '../../phases/remove/removal.ts';
import { changesMinor } from '../../phases/rollout/away.ts';
import { hasUnit } from '../../phases/rollout/turn.ts';
import { FIXED_FIELDS, fixedFieldSources } from '../../view/fixed.ts';
import { registeredNodes } from '../../view/nodes.ts';
import { versionsRunning } from '../../view/upgrades.ts';
import { runningOn, versionsOf } from '../../view/running.ts';
import { providerChanges } from './provider-changes.ts';

/**
 * Refuses changes that apply must not make to a running cluster, and reports them all at once: the version, immutable fields, demoting a
 * control plane to a worker, node names and etcd member addresses. Also refuses a temporary pod network outage, unless the user accepted
 * it. Running processes take precedence over Slipway's records.
 *
 * @throws SlipwayError VERSION_FIXED, FIELD_FIXED, ROLE_CHANGED, NODE_RENAMED, HOST_CLONED, MEMBER_MOVED, ENDPOINT_IN_USE, BACKEND_SPLIT,
 *   OUTAGE_NOT_ACCEPTED (refused).
 */
export const refuseChanges = (context: Context): void => refuse([...versionChanges(context), ...otherChanges(context)]);

/** Like `refuseChanges`, for commands that do not take the version from the cluster file. */
export const refuseOtherChanges = (context: Context): void => refuse(otherChanges(context));

/**
 * Removing a server updates the remaining hosts' units and firewall rules from the cluster file, so those hosts are checked. Removing a
 * worker updates nothing. The settings of the host being removed never block its removal.
 *
 * @throws SlipwayError FIELD_FIXED, BACKEND_SPLIT (refused).
 */
export function refuseChangesToRemainingHosts(context: Context): void {
  if (plannedHosts(context).some(isServer))
    refuse([fieldChanges, podNetworkOf(context).refusedRemoval].flatMap((changes) => changes?.(afterwards(context)) ?? []));
}

const otherChanges = (context: Context): SlipwayError[] =>
  [fieldChanges, roleChanges, nameChanges, movedMembers, endpointChanges, podNetworkOf(context).refusedChanges].flatMap(
    (changes) => changes?.(context) ?? [],
  );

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
 * The cluster's version is that of its API servers, or that of its kubelets if no API server version is known.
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
      hint: (isRestore(context) && knownMembers(context) === undefined ? hintWithoutEtcd : mismatchHint)({ version, wanted, mixed }),
    });
  });
}

/** Only an upgrade drains nodes. It needs the API, so it is not suggested while the API is down or during a restore. */
function kubeletChanges(context: Context): SlipwayError[] {
  const wanted = context.versions.kubernetes;
  const hosts = plannedHosts(context)
    .filter((host) => changesMinor(context, host) && registeredNodes(context)?.has(host.name))
    .map(({ name }) => name);
  if (hosts.length === 0 || isRestore(context)) return [];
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

/** What to run instead if apply would be refused because of the version; otherwise undefined. */
export const versionHint = (context: Context): string | undefined => versionChanges(context)[0]?.hint;

/** The hint for a restore onto hosts that run another version: both an upgrade and its rollback need etcd. */
export const WITHOUT_ETCD =
  'an upgrade cannot resume or roll back while etcd is down: if it cannot be repaired, slipway reset uninstalls the cluster and deletes its data; then restore the backup';

interface Mismatch {
  /** The running version. */
  version: string;
  wanted: string;
  /** More than one version runs. */
  mixed: boolean;
}

/** A backup can be restored with any patch release of its minor version. */
const hintWithoutEtcd = ({ version, wanted, mixed }: Mismatch): string =>
  mixed || semver.minor(version) !== semver.minor(wanted)
    ? WITHOUT_ETCD
    : `write version: ${version} to the cluster file, and restore again: a backup works with any patch release of its minor version`;

function mismatchHint({ version, wanted, mixed }: Mismatch): string {
  if (semver.gt(wanted, version))
    return `slipway upgrade --to ${wanted} upgrades the cluster; to leave it as it is, write version: ${version} to the cluster file`;
  if (mixed) return `an upgrade did not finish: slipway upgrade --to ${version} resumes it, slipway upgrade --rollback rolls it back`;
  return `write version: ${version} to the cluster file; slipway upgrade --rollback rolls back the last upgrade`;
}

function fieldChanges(context: Context): SlipwayError[] {
  const providers = providerChanges(context);
  if (providers.length > 0) return providers;
  return FIXED_FIELDS.flatMap((fixed) => {
    const wanted = fixed.wanted(context.cluster);
    const other = fixedFieldSources(context, fixed).find(({ value }) => value !== wanted);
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

/** A node cannot be renamed: its name is in its certificates, in the API and in etcd. */
function nameChanges(context: Context): SlipwayError[] {
  return context.cluster.hosts.flatMap((host) => nameChange(context, host) ?? []);
}

/** Whether the host was installed under its current name. If so, another host with that record is a clone, not the same machine. */
const hasOwnRecord = ({ facts }: Context, name: string): boolean => facts[name]?.cluster?.host === name;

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
  const isCopy = hasOwnRecord(context, was);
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
 * Refuses a host that is listed under another name or with fewer roles: it would be wiped without a drain or an etcd quorum check.
 *
 * @throws SlipwayError NODE_RENAMED, HOST_CLONED, ROLE_CHANGED (refused).
 */
export function refuseMisidentifiedHosts(context: Context): void {
  const [error] = plannedHosts(context).flatMap(
    (host) => nameChange(context, host) ?? roleChange(context, host) ?? unlistedMember(context, host) ?? [],
  );
  if (error) throw error;
}

/** Any host may be reset, unless it is really a server that should stay, listed as another host. Throws HOST_CLONED (refused). */
export function refuseMisidentifiedServer(context: Context): void {
  const leaving = plannedHosts(context);
  const missed = context.cluster.hosts.filter((host) => isServer(host) && !leaving.includes(host) && !hasOwnRecord(context, host.name));
  const mistaken = leaving.find((host) => missed.some(({ name }) => name === context.facts[host.name]?.cluster?.host));
  if (mistaken) throw nameChange(context, mistaken)!;
}

/** Peers keep contacting an etcd member at its registered address, and at another address it would be added as a new member. */
function movedMembers(context: Context): SlipwayError[] {
  const { members = [] } = knownMembers(context) ?? {};
  // A single member has no peers, so its address can simply be updated.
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
 * API servers get new certificates before the nodes are updated. Dropping a name that nodes still use would cut them all off until then.
 * Only control planes are trusted to report that name, because the hint adds it to a certificate.
 */
function endpointChanges(context: Context): SlipwayError[] {
  const planes = controlPlanes(context.cluster);
  const ofAll = ['127.0.0.1', ...apiNames(context.cluster)];
  const ofOne = planes.flatMap(({ name, address, privateAddress }) => [name, address, privateAddress]);
  const lost = planes.flatMap(({ name }) => {
    const { endpoint, endpointPort = API_PORT } = runningOn(context, name);
    // Another port on a control plane is a load balancer, which forwards to all control planes.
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

function roleChanges(context: Context): SlipwayError[] {
  return context.cluster.hosts.flatMap((host) => roleChange(context, host) ?? []);
}

/** The error for roles that a host still has but the cluster file no longer lists. */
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

/** For a host that is dead or has lost its disk, only etcd's member list shows that it is a member. */
const unlistedMember = (context: Context, host: Host): SlipwayError | undefined =>
  !isEtcdMember(host) && memberOf(context, host) ? roleChanged(host, ['etcd']) : undefined;

function roleChanged(host: Host, had: readonly string[]): SlipwayError {
  // This host's entry may be unchanged: another entry may have become the first to list the etcd role.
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
