import type { AddonState } from '../../addons/state.ts';
import type { UserAddon } from '../../addons/user-addon.ts';
import type { ComponentVersions } from '../../artifacts/catalog.ts';
import type { Lock, LockedArtifact } from '../../artifacts/types.ts';
import type { SlipwayError } from '../../base/errors.ts';
import { once } from '../../base/once.ts';
import type { Cluster, Host } from '../../config/cluster.ts';
import type { HostState } from '../../engine/state.ts';
import { emptyState } from '../../engine/state.ts';
import type { Facts } from '../../facts/facts.ts';
import type { Inventory } from '../../pki/types.ts';
import type { PlanningProvider } from '../provider.ts';
import type { Intent } from './intent.ts';
import type { UnlistedNetwork } from './normalize.ts';
import type { Render } from './templates.ts';

/** Everything that phases plan from. The same context gives the same plan. */
export interface Context {
  intent: Intent;
  /** Normalized: every host has its final name and private address. */
  cluster: Cluster;
  /** All providers; `podNetworkOf`, `runtimeOf` and `endpointOf` pick the cluster's. */
  providers: readonly PlanningProvider<Context>[];
  /**
   * The values from the cluster file and command line, if `cluster` or `limit` were replaced by the installed state (see as-installed.ts).
   */
  asked?: Pick<Context, 'cluster' | 'limit'> | undefined;
  /** Names of the only hosts that may be planned for; undefined: all. */
  limit?: readonly string[] | undefined;
  /** The control plane used to access the API, even if it is outside the limit. If undefined, see observerOf. */
  observer?: string | undefined;
  /** Hosts that a read-only command could not read, with the reason. They are excluded from the limit. */
  unread?: readonly { host: Host; error: SlipwayError }[] | undefined;
  /** Hosts that were unreachable and are therefore excluded from the limit. */
  skipped?: readonly { host: Host; error: SlipwayError }[] | undefined;
  /** Allows changes that must be made on all nodes at once and interrupt pod-to-pod traffic. */
  outageAccepted?: boolean | undefined;
  /** The command line allows deleting or stranding user data (--delete-data). */
  deleteData?: boolean | undefined;
  /** The plan delivers no certificates, so unit digests use the existing ones even if they are due for renewal. */
  keepsCertificates?: boolean | undefined;
  /** Keyed by host name, like `states`. With a limit, some hosts may be missing. */
  facts: Readonly<Record<string, Facts>>;
  /** Host networks that are not on the firewall allow-list as a whole; see normalize. */
  unlistedNetworks?: readonly UnlistedNetwork[] | undefined;
  states: Readonly<Record<string, HostState>>;
  /** The desired versions for the cluster. */
  versions: ComponentVersions;
  /** Per-host overrides of `versions`, by host name; see versions.ts. */
  hostVersions?: Readonly<Record<string, ComponentVersions>> | undefined;
  lock: Lock;
  /** Artifacts that only a bundle provides: operating system packages, and the images of charts and kustomizations. */
  packages?: readonly LockedArtifact[] | undefined;
  /** The manifests, kustomizations and charts of the cluster file. Undefined where they were not read, and nothing is planned for them. */
  userAddons?: readonly UserAddon[] | undefined;
  /** The state of the add-ons in the cluster. Undefined for a command that applies none. */
  addonState?: AddonState | undefined;
  /** The contents of local files that the cluster file deploys to hosts, by reference. Undefined if they were not read. */
  ownFiles?: ReadonlyMap<string, Buffer> | undefined;
  inventory: Inventory;
  /** Node names from earlier runs for hosts that have no name in the cluster file, keyed by their address there. */
  nodeNames?: Readonly<Record<string, string>> | undefined;
  /** The PEM certificate of the signing `kubelet-client` CA. Set only if that CA has been rotated. */
  kubeletSigner?: string | undefined;
  /** The cluster id from the state directory; see identity.ts. */
  clusterId?: string | undefined;
  /** Milliseconds since 1970. */
  now: number;
  render: Render;
}

export function stateOf(context: Context, host: Host): HostState {
  return context.states[host.name] ?? emptyState;
}

export const wasRead = (context: Context, { name }: Host): boolean => context.facts[name] !== undefined;

/** Whether the host was read and has no record of any run: it was never installed, or its operating system was reinstalled. */
export const isBare = (context: Context, host: Host): boolean =>
  wasRead(context, host) && Object.keys(stateOf(context, host).recorded).length === 0;

/** The hosts that a plan may change. */
export function plannedHosts({ cluster, limit }: Pick<Context, 'cluster' | 'limit'>): Host[] {
  return cluster.hosts.filter(({ name }) => limit === undefined || limit.includes(name));
}

/** Memoizes a function per context, which is safe because contexts are immutable. */
export const oncePerContext = <T>(compute: (context: Context) => T): ((context: Context) => T) => once(compute);
