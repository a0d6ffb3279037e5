/** One host must reach one port of another. */
export interface Need {
  from: string;
  to: string;
  protocol: 'tcp' | 'udp';
  port: number;
  /** The component that listens there. */
  by: string;
}

/** The result of testing a `Need`. */
export interface Passage extends Need {
  state: 'ok' | 'blocked' | 'unknown';
  /** Why it is not ok, in a few words. */
  why?: string | undefined;
}

/** Whether the largest packets caused by the sender's pods pass unfragmented. Sizes are in bytes and include the IP header. */
export interface PathSize {
  from: string;
  to: string;
  /** Largest outer packet that the pod network will send. */
  needed: number;
  /** The largest tested size that arrived; equal to `needed` on a healthy path. */
  passed: number;
}

export interface Measured {
  passages: readonly Passage[];
  sizes: readonly PathSize[];
  /** The hosts that could not be tested, each with the reason. */
  silent: Readonly<Record<string, string>>;
}
