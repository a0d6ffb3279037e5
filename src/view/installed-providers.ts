import type { Cluster, Host } from '../config/cluster.ts';
import { NETWORK_PROVIDERS, RUNTIME_KINDS, UNRECORDED_PROVIDERS, type ProviderChoice } from '../config/providers.ts';
import { VAR } from '../engine/state.ts';
import type { Observed } from './observed.ts';

const RECORD = `${VAR}/state.json`;

/** The fields that a host's record has for the cluster's providers. */
export const recordedProviders = ({ network, runtime }: Cluster): Record<string, string> => ({
  ...(network.provider === UNRECORDED_PROVIDERS.network ? {} : { network: network.provider }),
  ...(runtime.kind === UNRECORDED_PROVIDERS.runtime ? {} : { runtime: runtime.kind }),
  ...(runtime.socket === undefined ? {} : { socket: runtime.socket }),
});

/** Prints these fields of the record, which has one field on each line. */
export const PROVIDERS_PROBE = { name: 'providers', script: `grep -soE '"(network|runtime|socket)": ".*' ${RECORD} || :` };

export interface InstalledProviders extends ProviderChoice {
  socket: string | undefined;
}

/** The providers that a host was installed with; undefined if it has no record. */
export function installedProviders({ states }: Pick<Observed, 'states'>, { name }: Pick<Host, 'name'>): InstalledProviders | undefined {
  const state = states[name];
  if (state?.files[RECORD] === undefined) return undefined;
  const lines = (state.probes[PROVIDERS_PROBE.name] ?? '').matchAll(/^"(\w+)": "([\w./@+-]{1,200})"/gm);
  const fields = new Map([...lines].map(([, field, value]) => [field, value]));
  return {
    network: NETWORK_PROVIDERS.find((provider) => provider === fields.get('network')) ?? UNRECORDED_PROVIDERS.network,
    runtime: RUNTIME_KINDS.find((kind) => kind === fields.get('runtime')) ?? UNRECORDED_PROVIDERS.runtime,
    socket: fields.get('socket'),
  };
}

/** The same cluster with the providers that this host was installed with. A reset goes by these, whatever the cluster file says now. */
export function asInstalledOn<T extends Observed>(observed: T, host: Host): T {
  const installed = installedProviders(observed, host);
  if (installed === undefined) return observed;
  const { cluster } = observed;
  const network = { ...cluster.network, provider: installed.network };
  const runtime = { ...cluster.runtime, kind: installed.runtime, socket: installed.socket };
  return { ...observed, cluster: { ...cluster, network, runtime } };
}
