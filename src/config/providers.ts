/** The values of `network.provider`. Each has a folder in src/providers/network. */
export const NETWORK_PROVIDERS = ['flannel', 'none'] as const;
/** The values of `runtime.kind`. Each has a folder in src/providers/runtime. */
export const RUNTIME_KINDS = ['containerd', 'external'] as const;

/** The providers of a cluster, which cannot be changed after installation. */
export interface ProviderChoice {
  network: (typeof NETWORK_PROVIDERS)[number];
  runtime: (typeof RUNTIME_KINDS)[number];
}

/** The providers assumed when a stored record names none. Records list only providers that differ from these. */
export const UNRECORDED_PROVIDERS: ProviderChoice = { network: 'flannel', runtime: 'containerd' };
