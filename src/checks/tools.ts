import type { Bundle } from '../artifacts/bundle.ts';
import type { Store } from '../artifacts/store.ts';
import type { Emit } from '../engine/events.ts';
import type { State } from '../pki/state.ts';
import type { Runner } from '../remote/runner.ts';

/** What the checks and the verification of a playbook work with, besides the context. */
export interface CheckTools {
  /** The path of the cluster file as the user gave it, for messages. */
  file: string;
  /** Ids of preflight checks to skip. */
  skipCheck: readonly string[];
  store: Store;
  /** Set if the cluster file takes its artifacts from a bundle. */
  bundle: Bundle | undefined;
  state: State;
  emit: Emit;
  /** Aborted when the work should end at the next safe point. */
  stop: AbortSignal;
  /** Takes the host's final name once hosts have been read, and its name in the cluster file before that. */
  runner(host: string): Promise<Runner>;
}
