import type { Io } from '../io.ts';
import type { Paint } from '../style.ts';
import type { InitOptions } from './options.ts';

/** What the steps of the wizard share. */
export interface Wizard {
  options: InitOptions;
  io: Io;
  paint: Paint;
  /** Prints a line on standard error. */
  say(text: string): void;
  /** The home directory. */
  home: string;
  /** The absolute path of the cluster file to be written. */
  file: string;
}
