/** Of every document: the cluster file, plans, and what commands print with `--output`. */
export const API_VERSION = 'slipway.dev/v1';
