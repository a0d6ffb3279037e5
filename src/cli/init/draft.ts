import { groupBy } from '../../base/group.ts';
import type { Cluster } from '../../config/cluster.ts';
import type { LoadedCluster } from '../../config/parse.ts';
import { parseCluster } from '../../config/parse.ts';
import { type ClusterFileAnswers, renderClusterFile } from '../../config/render.ts';
import { reservedNameComplaint } from '../../config/reserved.ts';
import { DEFAULT_CLUSTER_DOMAIN } from '../../config/schema.ts';
import { nodeNameComplaint } from '../../config/syntax.ts';
import type { Known } from './answers.ts';
import { backupSection } from './backup-question.ts';
import { expandHome, portablePath } from './files.ts';
import { keyOf, type HostEntry } from './hosts-input.ts';
import { nodePlaces, type NodePlace } from './networks.ts';
import { rolesOf, whyCount, whyShared } from './roles.ts';

/** Renders the cluster file for the answers. */
export function draftText(known: Known): string {
  const { answers, facts } = known;
  const { hosts, podCidr, serviceCidr, flannel, controlPlanes, shared } = answers;
  const network = {
    ...(podCidr !== '10.244.0.0/16' && { podCidr }),
    ...(serviceCidr !== '10.96.0.0/16' && { serviceCidr }),
    ...(flannel !== 'vxlan' && { flannel: { backend: flannel } }),
  };
  const names = settledNames(known);
  const places = nodePlaces(answers.nodeNetwork, hosts, facts);
  const roles = rolesOf(answers);
  const { common, own } = sshSections(known);
  return renderClusterFile({
    name: answers.name,
    kubernetes: { version: answers.kubernetesVersion },
    ssh: common,
    hosts: hosts.map((host, i) => {
      const key = keyOf(host);
      return fileHost(host, own[i]!, { name: names.get(key), place: places.get(key), roles: roles.get(key)! });
    }),
    ...(Object.keys(network).length > 0 && { network }),
    ...(answers.metricsServer && { addons: { metricsServer: true } }),
    ...(answers.backup && { backup: backupSection(answers.backup, known) }),
    remarks: [
      whyCount(controlPlanes.length, hosts.length),
      whyShared(shared, { controlPlanes: controlPlanes.length, workers: hosts.length - controlPlanes.length }),
    ],
  });
}

type Ssh = NonNullable<ClusterFileAnswers['ssh']>;

/**
 * `spec.ssh` and the `ssh` section of each host. The user that a login succeeded with is written even if it was not given: the default is
 * the local user name, which differs for the next operator.
 */
function sshSections(known: Known): { common: Ssh; own: Ssh[] } {
  const { answers, logins } = known;
  const own = answers.hosts.map((host) => ({
    user: host.user ?? (answers.user === '' ? logins?.get(keyOf(host)) : undefined),
    port: host.port,
    identityFile: host.identityFile && portablePath(host.identityFile, known),
    jump: host.jump && [...host.jump],
  }));
  const shared = (['user', 'jump'] as const).filter((field) =>
    own.every((ssh) => ssh[field] !== undefined && String(ssh[field]) === String(own[0]![field])),
  );
  return {
    common: { ...sshFields(known), ...Object.fromEntries(shared.map((field) => [field, own[0]![field]])) },
    own: own.map((ssh) =>
      Object.fromEntries(Object.entries(ssh).filter(([field, value]) => value !== undefined && !shared.some((one) => one === field))),
    ),
  };
}

function sshFields(known: Known): Ssh {
  const { options, answers } = known;
  const { port, jump = [], knownHosts } = options;
  return {
    ...(answers.user !== '' && { user: answers.user }),
    ...(port !== undefined && { port }),
    ...(answers.identityFile !== '' && { identityFile: portablePath(answers.identityFile, known) }),
    ...(knownHosts !== undefined && { knownHosts: portablePath(knownHosts, known) }),
    ...(jump.length > 0 && { jump: [...jump] }),
  };
}

type FileHost = ClusterFileAnswers['hosts'][number];

function fileHost(
  { address }: HostEntry,
  ssh: Ssh,
  { name, place, roles }: { name: string | undefined; place: NodePlace | undefined; roles: NonNullable<FileHost['roles']> },
): FileHost {
  return {
    ...(name !== undefined && { name }),
    address,
    ...(place !== undefined && place.address !== address && { privateAddress: place.address, interface: place.interface }),
    ...(roles.join() !== 'worker' && { roles: [...roles] }),
    ...(Object.keys(ssh).length > 0 && { ssh }),
  };
}

/**
 * The node name of each host: the given name, or else its hostname if that is a valid node name. A host whose hostname is also another
 * host's name gets none.
 */
function settledNames({ answers: { hosts }, facts }: Known): Map<string, string> {
  const reported = hosts.map((host) => ({ key: keyOf(host), name: host.name ?? facts.get(keyOf(host))?.hostname.toLowerCase() }));
  const byName = groupBy(reported, ({ name }) => name);
  const usable = reported.filter(
    ({ name }) =>
      name !== undefined &&
      nodeNameComplaint(name) === undefined &&
      reservedNameComplaint(name, { clusterDomain: DEFAULT_CLUSTER_DOMAIN }) === undefined &&
      byName.get(name)!.length === 1,
  );
  const given = hosts.flatMap((host) => (host.name === undefined ? [] : [{ key: keyOf(host), name: host.name }]));
  return new Map([...usable, ...given].map(({ key, name }) => [key, name!]));
}

/** Parses the draft as other commands will. Throws CLUSTER_FILE_INVALID if the answers are inconsistent. */
export function draftCluster(known: Known): LoadedCluster {
  return parseCluster(draftText(known), known.file);
}

/** A cluster that is used only for connecting. Hosts are named by `keyOf`, and are not validated against each other. */
export function connectable(known: Known): Cluster {
  // The address is a placeholder. The real ones are set below, after validation, so loopback addresses are allowed.
  const ssh = sshFields(known);
  const { cluster } = parseCluster(
    renderClusterFile({ ssh, hosts: [{ address: '192.0.2.1', roles: ['control-plane', 'worker'] }] }),
    known.file,
  );
  const [first] = cluster.hosts;
  return {
    ...cluster,
    hosts: known.answers.hosts.map((host) => ({
      ...first!,
      name: keyOf(host),
      named: false,
      address: host.address,
      privateAddress: host.privateAddress,
      ssh: {
        ...first!.ssh,
        user: host.user ?? first!.ssh.user,
        port: host.port ?? first!.ssh.port,
        jump: host.jump ?? first!.ssh.jump,
        identityFile: host.identityFile === undefined ? first!.ssh.identityFile : expandHome(host.identityFile, known.home),
      },
    })),
  };
}
