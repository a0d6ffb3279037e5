import type { Delivery } from './actions/artefact.ts';
import type { Sharing } from './relay.ts';

/** Where the bytes come from that a plan only refers to. Handed to the engine by whoever runs it. */
export interface Materials {
  /** The bytes of a content reference, at the moment the step runs; undefined: only the host has them. */
  bytes(ref: string): Promise<Buffer | undefined>;
  /** The archive of an artefact as it is to be sent to this host. */
  archive(name: string, version: string, host: string): Promise<Delivery & { path: string }>;
  /** Is told the path of an archive whose delivery has failed: the fault may be in the file. */
  doubt?(path: string): Promise<void>;
  /** Asked when archives are about to be sent; undefined: hosts give each other nothing. */
  sharing?(): Promise<Sharing | undefined>;
}

export interface LocalContext {
  /** The step's host. */
  host: string;
  /** The hosts of the action's `each` on which no prerequisite has failed. */
  each: readonly string[];
  /** Shows a line while the step runs. */
  progress: (text: string) => void;
  signal: AbortSignal;
}

/** Carries out one kind of local work. */
export type LocalHandler = (parameters: unknown, context: LocalContext) => Promise<void>;
