import type { Runner } from '../remote/runner.ts';
import type { Delivery } from './actions/artifact.ts';
import type { Sharing } from './relay.ts';

/** Provides the content that a plan only references. Supplied by the engine's caller. */
export interface Materials {
  /** Resolves a content reference when the step runs. Undefined when the content exists only on the host. */
  bytes(ref: string): Promise<Buffer | undefined>;
  /** The archive of an artifact as it is to be sent to this host. */
  archive(name: string, version: string, host: string): Promise<Delivery & { path: string }>;
  /** Called with the path of an archive whose delivery failed, because the local file may be corrupt. */
  doubt?(path: string): Promise<void>;
  /** Called before archives are sent. Undefined means that hosts do not relay archives to each other. */
  sharing?(): Promise<Sharing | undefined>;
}

export interface LocalContext {
  /** The connection that holds the lock of the step's host. */
  connect: () => Promise<Runner>;
  /** The hosts of the action's `each` on which no prerequisite has failed. */
  each: readonly string[];
  /** Shows a line while the step runs. */
  progress: (text: string) => void;
  warn: (message: string, hint: string) => void;
  signal: AbortSignal;
}

/** Carries out one kind of local work. */
export type LocalHandler = (parameters: unknown, context: LocalContext) => Promise<void>;
