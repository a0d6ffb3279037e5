import type { Facts } from '../../facts/facts.ts';
import type { Back, Person } from '../ask/person.ts';
import type { HostEntry } from './hosts-input.ts';
import type { InitOptions } from './options.ts';
import type { Sharing } from './roles.ts';

/** Where scheduled backups go, and the key that opens them. */
export interface BackupAnswer {
  /** A directory on the hosts, or `https://SERVER/BUCKET[/PREFIX]`. */
  to: string;
  recipient: string;
  /** Only for a bucket. */
  credentialsFile?: string | undefined;
}

/** What a person decides. Empty texts mean: as ssh does it, as the hosts have it. */
export interface Answers {
  hosts: readonly HostEntry[];
  name: string;
  user: string;
  identityFile: string;
  kubernetesVersion: string;
  /** Their keys. */
  controlPlanes: readonly string[];
  /** Whether control planes take ordinary pods. */
  shared: Sharing;
  /** The network of the nodes' own traffic. */
  nodeNetwork: string;
  podCidr: string;
  serviceCidr: string;
  flannel: 'vxlan' | 'host-gw' | 'wireguard' | 'udp';
  metricsServer: boolean;
  backup: BackupAnswer | false;
}

/** What is known when a question comes up. */
export interface Known {
  options: InitOptions;
  home: string;
  /** The cluster file to be, absolute. */
  file: string;
  /** By key of the host. */
  facts: ReadonlyMap<string, Facts>;
  /** The user that each login succeeded with, by key of the host. */
  logins?: ReadonlyMap<string, string | undefined>;
  /** Prints a line on standard error. */
  say(text: string): void;
  /** The answers to the questions that stand before this one. */
  answers: Answers;
  /** Is told of hosts while they are typed. */
  typed?: ((hosts: readonly HostEntry[]) => void) | undefined;
}

/** One thing to decide. What asks, shows, changes, keeps and proposes it goes by this. */
export interface Question<T> {
  /** How the summary calls it. */
  title: string;
  /** Put to everybody; the others have proposals that the summary shows, where each can be opened. */
  always?: boolean;
  /** What a flag says. */
  given(options: InitOptions, home: string): T | undefined;
  /** The answer without a person; undefined when only a person can tell. */
  propose(known: Known): T | undefined;
  /** Whether an earlier answer is still good. Default: yes. */
  holds?(answer: T, known: Known): boolean;
  /** `now` is the answer as it stands. */
  ask(person: Person, now: T | undefined, known: Known): Promise<T | Back>;
  /** What else changes once a person has answered. */
  entails?(person: Person, known: Known): Promise<Partial<Answers>>;
  shown(answer: T, known: Known): string;
  /** The reason for the answer. */
  why?(answer: T, known: Known): string | undefined;
}
