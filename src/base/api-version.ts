/** The API version of every document: the cluster file, plans, and the output of commands with `--output`. */
export const API_VERSION = 'slipway.dev/v1';
