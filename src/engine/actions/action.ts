import type { Shell } from '../../base/quote.ts';
import type { Action } from '../step.ts';
import type { HostState } from '../state.ts';

/** How to check and how to apply one kind of action. */
export interface Kind<A extends Action> {
  /** Why the host is not as desired; undefined when it is. Pure. */
  reason(action: A, state: HostState): string | undefined;
  /** For quick actions that only create paths: the paths that may be recorded as managed by Slipway before the action runs. */
  claims?(action: A): readonly string[];
  /** The functions that its shell text calls. */
  functions?: () => Shell;
  /**
   * Idempotent shell text that applies the action; it runs in a subshell under `set -e`. The contents of a file, or of a script's
   * references, arrive in order on standard input.
   */
  shell(action: A, bytes: readonly Buffer[]): string;
}
