import type { Cluster } from '../../config/cluster.ts';
import type { LoadedCluster } from '../../config/parse.ts';
import { parseCluster } from '../../config/parse.ts';
import { type ClusterFileAnswers, renderClusterFile } from '../../config/render.ts';
import { reservedNameComplaint } from '../../config/reserved.ts';
import { DEFAULT_CLUSTER_DOMAIN } from '../../config/schema.ts';
import { nodeNameComplaint } from '../../config/syntax.ts';
import { expandHome, portablePath } from './files.ts';
import { keyOf, type HostEntry } from './hosts-input.ts';
import { nodePlaces, type Place } from './networks.ts';
import type { Known } from './questions.ts';
import { assignRoles, whyCount, whyShared } from './roles.ts';

/** The cluster file that the answers make. */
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
  const roles = assignRoles(hosts.map(keyOf), { chosen: new Set(controlPlanes), shared });
  return renderClusterFile({
    name: answers.name,
    kubernetes: { version: answers.kubernetesVersion },
    ssh: sshFields(known),
    hosts: hosts.map((host) => {
      const key = keyOf(host);
      return fileHost(host, known, { name: names.get(key), place: places.get(key), roles: roles.get(key)! });
    }),
    ...(Object.keys(network).length > 0 && { network }),
    ...(answers.metricsServer && { addons: { metricsServer: true } }),
    remarks: [
      whyCount(controlPlanes.length, hosts.length),
      whyShared(shared, { controlPlanes: controlPlanes.length, workers: hosts.length - controlPlanes.length }),
    ],
  });
}

function sshFields(known: Known): NonNullable<ClusterFileAnswers['ssh']> {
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
  { address, user, port, identityFile }: HostEntry,
  known: Known,
  { name, place, roles }: { name: string | undefined; place: Place | undefined; roles: NonNullable<FileHost['roles']> },
): FileHost {
  const ssh = {
    ...(user !== undefined && { user }),
    ...(port !== undefined && { port }),
    ...(identityFile !== undefined && { identityFile: portablePath(identityFile, known) }),
  };
  return {
    ...(name !== undefined && { name }),
    address,
    ...(place !== undefined && place.address !== address && { privateAddress: place.address, interface: place.interface }),
    ...(roles.join() !== 'worker' && { roles: [...roles] }),
    ...(Object.keys(ssh).length > 0 && { ssh }),
  };
}

/** The names that were given, and else the hosts' own where they can be nodes' names; a host that reports the name of another stays without. */
function settledNames({ answers: { hosts }, facts }: Known): Map<string, string> {
  const reported = hosts.map((host) => ({ key: keyOf(host), name: host.name ?? facts.get(keyOf(host))?.hostname.toLowerCase() }));
  const usable = reported.filter(
    ({ name }) =>
      name !== undefined &&
      nodeNameComplaint(name) === undefined &&
      reservedNameComplaint(name, { clusterDomain: DEFAULT_CLUSTER_DOMAIN }) === undefined &&
      reported.filter((other) => other.name === name).length === 1,
  );
  const given = hosts.flatMap((host) => (host.name === undefined ? [] : [{ key: keyOf(host), name: host.name }]));
  return new Map([...usable, ...given].map(({ key, name }) => [key, name!]));
}

/** The draft as the rest of the program will read it. Throws CLUSTER_FILE_INVALID when its parts do not fit together. */
export function draftCluster(known: Known): LoadedCluster {
  return parseCluster(draftText(known), known.file);
}

/** A cluster that is only good for connecting: hosts carry their keys as names, and nothing is checked between them. */
export function connectable(known: Known): Cluster {
  // Any address will do: the real ones are put in below, where a loopback address is fine.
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
      privateAddress: undefined,
      ssh: {
        ...first!.ssh,
        user: host.user ?? first!.ssh.user,
        port: host.port ?? first!.ssh.port,
        identityFile: host.identityFile === undefined ? first!.ssh.identityFile : expandHome(host.identityFile, known.home),
      },
    })),
  };
}
