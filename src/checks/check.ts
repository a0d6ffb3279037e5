import { nearlyAll } from '../base/words.ts';

/** Something that stands in the way (error) or that somebody should know (warning). */
export interface Finding {
  /** The id of the check that found it. */
  check: string;
  severity: 'error' | 'warning';
  /** The hosts it is true of; empty: the cluster as a whole, or the operator's machine. */
  hosts: readonly string[];
  /** What was found, without the hosts' names. */
  what: string;
  /** The way out: a sentence or a command. */
  hint: string;
}

/** What was found and on which of `all` hosts. */
export function findingText({ hosts, what }: Pick<Finding, 'hosts' | 'what'>, all: readonly string[]): string {
  return hosts.length === 0 ? what : `${nearlyAll(hosts, all) ?? hosts.join(', ')}: ${what}`;
}

/** The code of an error that a check causes: `PREFLIGHT_DISK_SPACE`. */
export function checkCode(stage: 'PREFLIGHT' | 'VERIFY' | 'UPGRADE', id: string): string {
  return `${stage}_${id.toUpperCase().replaceAll('-', '_')}`;
}

/** A check as a value. Preflight checks are pure and answer at once; those that look at a running cluster answer with a promise. */
export interface Check<Context, Answer = readonly Omit<Finding, 'check'>[]> {
  id: string;
  title: string;
  run(context: Context): Answer;
}
