// Limits of the cluster file and of host lists. docs/cluster-file.md and docs/wizard.md state them.

/** Hosts in a cluster, and entries in any one YAML list or mapping. */
export const MAX_ENTRIES = 10_000;

export const MAX_FILE_BYTES = 4 * 2 ** 20;

/** Keys, values, punctuation, spaces and line ends of a YAML file. A host with two labels has about 40. */
export const MAX_TOKENS = 1_200_000;

/** Size of the keys and values of a YAML file once every alias is replaced by what it refers to. */
export const MAX_EXPANDED_BYTES = 16 * 2 ** 20;

/** YAML collections inside each other, and inventory groups inside each other. */
export const MAX_DEPTH = 64;

/** Lines of a host list. */
export const MAX_LINES = 200_000;

/** A Corefile is stored in a ConfigMap, which holds no more than this. */
export const MAX_COREFILE_BYTES = 2 ** 20;

/** Problems that are listed in one error; the rest is counted. */
export const MAX_PROBLEMS_SHOWN = 100;

/** Formats a number with thousands separators: `10,000`. */
export const formatLimit = (limit: number): string => String(limit).replaceAll(/\B(?=(?:\d{3})+$)/g, ',');
