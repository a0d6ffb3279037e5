/** One finding of `slipway status`. */
export interface Problem {
  severity: 'error' | 'warning';
  /** The hosts that it is true of; empty: the cluster as a whole. */
  hosts: string[];
  what: string;
  /** What to do about it. */
  next?: string;
}
