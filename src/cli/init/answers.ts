import type { Facts } from '../../facts/facts.ts';
import type { Back, Prompter } from '../ask/prompter.ts';
import type { HostEntry } from './hosts-input.ts';
import type { InitOptions } from './options.ts';
import type { Sharing } from './roles.ts';

/** The destination of scheduled backups, and the public key that they are encrypted to. */
export interface BackupAnswer {
  /** A directory on the hosts, or `https://SERVER/BUCKET[/PREFIX]`. */
  to: string;
  recipient: string;
  /** Only for a bucket. */
  credentialsFile?: string | undefined;
}

/** The wizard's answers. An empty string selects the default of ssh or of the hosts. */
export interface Answers {
  hosts: readonly HostEntry[];
  name: string;
  user: string;
  identityFile: string;
  kubernetesVersion: string;
  /** The hosts, as `keyOf` identifies them. */
  controlPlanes: readonly string[];
  /** Whether control plane nodes run workloads. */
  shared: Sharing;
  /** The network for traffic between nodes. */
  nodeNetwork: string;
  podCidr: string;
  serviceCidr: string;
  flannel: 'vxlan' | 'host-gw' | 'wireguard' | 'udp';
  metricsServer: boolean;
  backup: BackupAnswer | false;
}

/** The context in which a question is asked. */
export interface Known {
  options: InitOptions;
  home: string;
  /** The absolute path of the cluster file to be written. */
  file: string;
  /** Indexed by `keyOf(host)`. */
  facts: ReadonlyMap<string, Facts>;
  /** The user that each login succeeded with, indexed by `keyOf(host)`. */
  logins?: ReadonlyMap<string, string | undefined>;
  /** Prints a line on standard error. */
  say(text: string): void;
  /** The answers to the preceding questions. */
  answers: Answers;
  /** Called with the hosts entered so far, while the user types. */
  typed?: ((hosts: readonly HostEntry[]) => void) | undefined;
}

/** One setting of the wizard. Prompts, the summary, saved answers and default values are all driven by this. */
export interface Question<T> {
  /** Its label in the summary. */
  title: string;
  /** Always prompt for it. Other questions get a suggested answer, which the user can change from the summary. */
  always?: boolean;
  /** The answer given by a flag. */
  given(options: InitOptions, home: string): T | undefined;
  /** The suggested answer; undefined if the user must supply one. */
  propose(known: Known): T | undefined;
  /** Whether an earlier answer is still valid. Default: true. */
  holds?(answer: T, known: Known): boolean;
  /** `now` is the current answer. */
  ask(prompter: Prompter, now: T | undefined, known: Known): Promise<T | Back>;
  /** Other answers that change after the user has answered this question. */
  entails?(prompter: Prompter, known: Known): Promise<Partial<Answers>>;
  shown(answer: T, known: Known): string;
  /** The reason for the answer. */
  why?(answer: T, known: Known): string | undefined;
}
