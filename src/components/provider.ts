import { bug } from '../base/errors.ts';
import type { Placed } from '../base/interleave.ts';
import type { Shell } from '../base/quote.ts';
import type { Cluster } from '../config/cluster.ts';
import type { Component } from './component.ts';
import type { ContainerRuntime } from './container-runtime.ts';
import type { PodNetwork } from './pod-network.ts';

/** What the rest of a cluster needs to know about how nodes reach the API. */
export interface ApiEndpoint {
  kind: 'endpoint';
  name: 'node-local' | 'external';
  /** The load balancer that Slipway runs, for messages. */
  program?: string;
  /** Seconds that an API server must have been ready before the next one may stop, so that the endpoint is never without one. */
  returnSeconds(cluster: Cluster): number;
}

/** A script whose output is part of every host's state. */
export interface Probe {
  name: string;
  script: Shell;
}

/** The part of a provider that is data. phases/provider.ts adds its steps, and providers/provider.ts its checks. */
export type DeclaredProvider = (PodNetwork | ContainerRuntime | ApiEndpoint) & {
  /** By the name of the core component that they are installed after. */
  components?: Placed<Component>;
  /** Run on every host of every cluster, because a reset goes by what a host has, not by the cluster file. */
  probes?(setup: Setup): readonly Probe[];
  /** Probes that wait for a daemon. They run concurrently, and only in clusters that have this provider. */
  queries?(setup: Setup): readonly Probe[];
  /** Files that its daemons create at startup and never again. */
  startupFiles?: readonly string[];
  /** Directories outside Slipway's own from which it runs programs. */
  programDirectories?: readonly string[];
};

/** A cluster, and all the providers that it could choose from. */
export interface Setup<P = DeclaredProvider> {
  cluster: Cluster;
  providers: readonly P[];
}

type Kind = DeclaredProvider['kind'];
type Identified = { kind: Kind; name: string };

const choiceOf = ({ network, runtime, api }: Cluster): Record<Kind, string> => ({
  network: network.provider,
  runtime: runtime.kind,
  endpoint: api.endpoint === 'node-local' ? 'node-local' : 'external',
});

export const isChosen = (cluster: Cluster, { kind, name }: Identified): boolean => choiceOf(cluster)[kind] === name;

/** The cluster's three providers, in the order of the list. */
export const chosenProviders = <P extends Identified>({ cluster, providers }: Setup<P>): P[] =>
  providers.filter((provider) => isChosen(cluster, provider));

const chosen =
  <K extends Kind>(kind: K) =>
  <P extends Identified>({ cluster, providers }: Setup<P>): Extract<P, { kind: K }> => {
    const name = choiceOf(cluster)[kind];
    const found = providers.find((provider) => provider.kind === kind && provider.name === name);
    if (found === undefined) throw bug(`there is no ${kind} provider ${name}`);
    return found as Extract<P, { kind: K }>;
  };

export const podNetworkOf = chosen('network');
export const runtimeOf = chosen('runtime');
export const endpointOf = chosen('endpoint');

export const leasesInEtcd = (setup: Setup): boolean => podNetworkOf(setup).leasesInEtcd(setup.cluster);

/** The unit of the pod network's daemon, if it has one. */
export function networkUnits(setup: Setup): string[] {
  const { daemon } = podNetworkOf(setup);
  return daemon === undefined ? [] : [`${daemon}.service`];
}
