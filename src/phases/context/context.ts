import type { ComponentVersions } from '../../artifacts/catalogue.ts';
import type { Lock, LockedArtefact } from '../../artifacts/types.ts';
import type { SlipwayError } from '../../base/errors.ts';
import { once } from '../../base/once.ts';
import type { Cluster, Host } from '../../config/cluster.ts';
import type { Manifests } from '../../config/manifests.ts';
import type { HostState } from '../../engine/state.ts';
import { emptyState } from '../../engine/state.ts';
import type { Facts } from '../../facts/facts.ts';
import type { Rotatable } from '../../pki/rotation.ts';
import type { Inventory } from '../../pki/types.ts';
import type { LocalData } from '../../view/local-data.ts';
import type { DrainOptions } from '../steps/drain.ts';
import type { Unadmitted } from './normalise.ts';
import type { Render } from './templates.ts';

/** Everything that phases plan from. The same context gives the same plan. */
export interface Context {
  /** Normalised: every host has its final name and private address. */
  cluster: Cluster;
  /** What cluster file and command line say, where `cluster` or `limit` have what is there in its place: see keeping.ts. */
  asked?: Pick<Context, 'cluster' | 'limit'> | undefined;
  /** Names of the only hosts that may be planned for; undefined: all. */
  limit?: readonly string[] | undefined;
  /** The observer, whether the limit names it or not; undefined: see observerOf. */
  observer?: string | undefined;
  /** Hosts that a verb which only looks goes on without, and why they could not be read; the limit does not have them. */
  unread?: readonly { host: Host; error: SlipwayError }[] | undefined;
  /** Hosts that could not be reached, and that the limit is without for that reason. */
  skipped?: readonly { host: Host; error: SlipwayError }[] | undefined;
  /** What must be changed on all nodes at once, and cuts pods off from each other meanwhile, may be. */
  outageAccepted?: boolean | undefined;
  /** The command line allows deleting or stranding user data (--delete-data). */
  deleteData?: boolean | undefined;
  /** In a removal: the user data that is stored on the nodes that leave. */
  localData?: readonly LocalData[] | undefined;
  /** In an upgrade: how pods are asked to leave nodes; `back`: to the version before; `keep`: how many earlier versions stay on the hosts, by default one. */
  upgrading?: (Pick<DrainOptions, 'force' | 'timeout'> & { back?: boolean; keep?: number }) | undefined;
  /** etcd gets data of another time, or has just got them. */
  restoring?: boolean | undefined;
  /** Certificates that somebody wants anew, however long they last; keyed as in the inventory. */
  renewing?: ReadonlySet<string> | undefined;
  /** The steps that are planned bring no certificates: units count those that were issued, due or not. */
  keepsCertificates?: boolean | undefined;
  /** No certificate is issued only because the cluster file wants other names in it, and nothing is fetched for its changes: that is left to apply. */
  keepsSpecifications?: boolean | undefined;
  /** What goes one stage further in its rotation with this plan. */
  rotating?: ReadonlySet<Rotatable> | undefined;
  /** By host name, as `states`. With a limit not of every host. */
  facts: Readonly<Record<string, Facts>>;
  /** Networks of hosts that firewalls do not admit as a whole; see normalise. */
  unadmitted?: readonly Unadmitted[] | undefined;
  states: Readonly<Record<string, HostState>>;
  /** What the cluster is to have. */
  versions: ComponentVersions;
  /** What single hosts are to have instead, by name; see versions.ts. */
  hostVersions?: Readonly<Record<string, ComponentVersions>> | undefined;
  lock: Lock;
  /** The distributions' packages that a bundle has; see artifacts/package-names.ts. */
  packages?: readonly LockedArtefact[] | undefined;
  /** What spec.addons.manifests names; undefined where it was not read, and nothing is planned for it. */
  manifests?: Manifests | undefined;
  /** Files of the operator's machine that the cluster file names for its hosts, by their references; undefined where they were not read. */
  ownFiles?: ReadonlyMap<string, Buffer> | undefined;
  inventory: Inventory;
  /** Which nodes the hosts without a name in the file were in earlier runs, by their addresses in it. */
  nodeNames?: Readonly<Record<string, string>> | undefined;
  /** The certificate of the `kubelet-client` authority that signs, as PEM, where there was another one before it. */
  kubeletSigner?: string | undefined;
  /** The id that the state directory keeps; see identity.ts. */
  clusterId?: string | undefined;
  /** Milliseconds since 1970. */
  now: number;
  render: Render;
}

export function stateOf(context: Context, host: Host): HostState {
  return context.states[host.name] ?? emptyState;
}

export const wasRead = (context: Context, { name }: Host): boolean => context.facts[name] !== undefined;

/** Whether it was read, and has no record of any run: nothing was installed there yet, or its system was installed anew. */
export const isBare = (context: Context, host: Host): boolean =>
  wasRead(context, host) && Object.keys(stateOf(context, host).recorded).length === 0;

/** The hosts that a plan may change. */
export function plannedHosts({ cluster, limit }: Pick<Context, 'cluster' | 'limit'>): Host[] {
  return cluster.hosts.filter(({ name }) => limit === undefined || limit.includes(name));
}

/** The same, computed once for a context: contexts never change. */
export const oncePerContext = <T>(compute: (context: Context) => T): ((context: Context) => T) => once(compute);
