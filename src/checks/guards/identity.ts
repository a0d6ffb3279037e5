import { SlipwayError } from '../../base/errors.ts';
import { list, several } from '../../base/words.ts';
import { withKnownHosts, declarations } from '../../components/declare.ts';
import { stagesTaken } from '../../pki/rotation.ts';
import type { CaName } from '../../pki/types.ts';
import { plannedHosts, stateOf, type Context } from '../../phases/context/context.ts';
import { describeCluster, identityOf, isSameCluster, ownIdentity, stagesOn } from '../../phases/context/identity.ts';

export interface IdentityOptions {
  /** The state directory that the keys come from. */
  directory: string;
  /** The id of another cluster whose hosts may be changed anyway, as entered by the user. */
  accepted?: string | undefined;
  /** The command only uninstalls: it needs no keys, and checks only the hosts that it changes. */
  undoing?: boolean;
  /** The command restores a backup, including the keys from that time. */
  restoring?: boolean;
}

/**
 * The error that forbids using these keys on these hosts, or undefined if they match.
 * - CLUSTER_STATE_MISSING: hosts belong to a cluster, but the state directory has no keys.
 * - CLUSTER_FOREIGN: hosts belong to another cluster.
 * - CLUSTER_STATE_INCOMPLETE: a CA that hosts trust is missing.
 * - CLUSTER_STATE_OUTDATED: hosts have keys from a rotation that the state directory does not know.
 */
export function identityProblem(context: Context, options: IdentityOptions): SlipwayError | undefined {
  const { cluster, facts } = context;
  const own = ownIdentity(context);
  const considered = options.undoing ? plannedHosts(context) : cluster.hosts;
  const carrying = considered.flatMap(({ name }) => {
    const traces = facts[name]?.cluster;
    return traces === undefined ? [] : [{ host: name, traces, ...identityOf(traces) }];
  });
  const strangers = carrying.filter(({ traces }) => !isSameCluster(traces, { ...own, name: cluster.name }));
  // Hosts cannot be taken over without keys, whatever id the user entered.
  const mayAccept = options.accepted !== undefined && (own.id !== undefined || options.undoing === true);
  const refused = mayAccept ? strangers.filter(({ id }) => id !== options.accepted) : strangers;
  if (refused.length > 0) {
    const hosts = refused.map(({ host }) => host);
    const of = [...new Set(refused.map(({ traces }) => describeCluster(traces)))];
    return own.id === undefined ? missing(hosts, of, options) : foreign(hosts, of, { own: own.id, ...options });
  }
  if (options.undoing) return undefined;
  const lacking = missingCas(
    context,
    carrying.map(({ host }) => host),
  );
  if (lacking.length > 0) return incomplete(lacking, options);
  const ahead = cluster.hosts
    .filter((host) => !strangers.some((stranger) => stranger.host === host.name))
    .filter((host) => stagesOn(context, host) > stagesTaken(context.inventory))
    .map(({ name }) => name);
  return ahead.length === 0 || options.restoring ? undefined : outdated(ahead, options);
}

const where = (hosts: readonly string[]): { host?: string } => (hosts.length === 1 ? { host: hosts[0]! } : {});

function missing(hosts: readonly string[], of: readonly string[], { directory, undoing }: IdentityOptions): SlipwayError {
  const them = hosts.length === 1 ? 'it' : 'them';
  return new SlipwayError(
    `${several(hosts)} ${hosts.length === 1 ? 'is' : 'are'} part of a running cluster, ${list(of)}, and ${directory} has none of its keys`,
    {
      code: 'CLUSTER_STATE_MISSING',
      category: 'refused',
      where: where(hosts),
      hint: undoing
        ? `copy the state directory of that cluster to ${directory}; if it is lost permanently, name the cluster by its id: slipway reset --cluster-id ID`
        : `copy the state directory of that cluster to ${directory}, from the machine where it was installed or with slipway state pull. If it is lost permanently, slipway state recover takes the cluster over again. To use ${them} in another cluster, remove ${them} from that one first: slipway remove or slipway reset with its own cluster file`,
    },
  );
}

function foreign(hosts: readonly string[], of: readonly string[], { own, directory }: IdentityOptions & { own: string }): SlipwayError {
  return new SlipwayError(
    `${several(hosts)} ${hosts.length === 1 ? 'belongs' : 'belong'} to another cluster, ${list(of)}; this one's id is ${own}`,
    {
      code: 'CLUSTER_FOREIGN',
      category: 'refused',
      where: where(hosts),
      hint: `use the cluster file and the state directory of that cluster; if this file is the right one, ${directory} is not its state directory, or the hosts were changed with another one (docs/disaster-recovery.md)`,
    },
  );
}

const outdated = (hosts: readonly string[], { directory }: IdentityOptions): SlipwayError =>
  new SlipwayError(`${several(hosts)} ${hosts.length === 1 ? 'has' : 'have'} newer CAs or keys than ${directory}`, {
    code: 'CLUSTER_STATE_OUTDATED',
    category: 'refused',
    where: { ...where(hosts), file: directory },
    hint: 'they were rotated with another copy of the state directory, and the old ones would make Secrets unreadable: bring that copy here, by slipway state push where it is and slipway state pull here. If it is lost, move this directory away and run slipway state recover',
  });

interface Lacking {
  authority: CaName;
  hosts: readonly string[];
}

function incomplete(lacking: readonly Lacking[], { directory }: IdentityOptions): SlipwayError {
  const hosts = [...new Set(lacking.flatMap((one) => one.hosts))];
  return new SlipwayError(
    `${directory} lacks the ${list(lacking.map(({ authority }) => authority))} ${lacking.length === 1 ? 'CA' : 'CAs'}, which ${several(hosts)} ${hosts.length === 1 ? 'trusts' : 'trust'}`,
    {
      code: 'CLUSTER_STATE_INCOMPLETE',
      category: 'refused',
      where: { ...where(hosts), file: directory },
      hint: 'copy the whole state directory there, from the machine where the cluster was installed or from a copy',
    },
  );
}

/** The CAs that hosts trust but the state directory lacks. Creating new ones would break the trust between hosts. */
function missingCas(context: Context, hosts: readonly string[]): Lacking[] {
  const found = new Map<CaName, string[]>();
  for (const host of context.cluster.hosts.filter(({ name }) => hosts.includes(name))) {
    const { files } = stateOf(context, host);
    for (const { declaration } of declarations(withKnownHosts(context), host))
      for (const { path, from } of declaration.files ?? []) {
        const authority = 'ref' in from ? (/^(?:authority|signer):(.*)/.exec(from.ref)?.[1] as CaName | undefined) : undefined;
        if (authority === undefined || context.inventory.authorities[authority] || files[path] === undefined) continue;
        const known = found.get(authority) ?? [];
        if (!known.includes(host.name)) found.set(authority, [...known, host.name]);
      }
  }
  return [...found].map(([authority, on]) => ({ authority, hosts: on }));
}
