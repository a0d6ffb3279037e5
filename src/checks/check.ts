import { nearlyAll } from '../base/words.ts';

/** A problem that blocks the command (error) or that the user should know about (warning). */
export interface Finding {
  /** The id of the check that found it. */
  check: string;
  severity: 'error' | 'warning';
  /** The affected hosts. Empty if it concerns the whole cluster or the operator's machine. */
  hosts: readonly string[];
  /** What was found, without the hosts' names. */
  what: string;
  /** How to fix it: a sentence or a command. */
  hint: string;
}

/** Formats a finding with its affected hosts. `all` names every host of the cluster. */
export function findingText({ hosts, what }: Pick<Finding, 'hosts' | 'what'>, all: readonly string[]): string {
  return hosts.length === 0 ? what : `${nearlyAll(hosts, all) ?? hosts.join(', ')}: ${what}`;
}

/** The error code for a failed check, such as `PREFLIGHT_DISK_SPACE`. */
export function checkCode(stage: 'PREFLIGHT' | 'VERIFY' | 'UPGRADE', id: string): string {
  return `${stage}_${id.toUpperCase().replaceAll('-', '_')}`;
}

/** Preflight checks are pure and synchronous. Checks that query a running cluster return a promise. */
export interface Check<Context, Answer = readonly Omit<Finding, 'check'>[]> {
  id: string;
  title: string;
  run(context: Context): Answer;
}
