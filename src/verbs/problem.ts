/** One finding of `slipway status`. */
export interface Problem {
  severity: 'error' | 'warning';
  /** The affected hosts. Empty: the whole cluster. */
  hosts: string[];
  what: string;
  /** What to do about it. */
  next?: string;
}
