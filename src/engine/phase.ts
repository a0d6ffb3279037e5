import type { Desired, Step } from './step.ts';

/** One unit of work: it computes the desired state of the hosts from the context alone. */
export interface Phase<C> {
  /** Kebab-case, as `--skip-phase` takes it. */
  id: string;
  title: string;
  /** One sentence for help and documentation. */
  summary: string;
  plan(context: C): Desired[];
}

/**
 * Defines a command that changes hosts: preflight checks, phases, then verification. `By` is what checks and verification use to inspect
 * the cluster.
 */
export interface Playbook<C, By> {
  verb: string;
  /** Preflight checks. Each emits warnings or throws a blocking error, and changes nothing. */
  checks: readonly ((context: C, by: By) => void | Promise<void>)[];
  phases: readonly Phase<C>[];
  /** Checks of the finished plan. Each throws if the plan does something that is not allowed. */
  planChecks?: readonly ((steps: readonly Step[], context: C, by: By) => void | Promise<void>)[] | undefined;
  /** Throws if the intended result was not reached. */
  verification(ended: Ended<C>, by: By): Promise<void>;
  /** Ids of phases to skip in this run. Their desired state is assumed to hold. */
  skip?: readonly string[];
  /** Filters the pending steps on hosts. Default: all of them. */
  only?(context: C): (step: Desired) => boolean;
}

/** The part of a playbook that is needed to make a plan. */
export type Work<C> = Pick<Playbook<C, never>, 'phases' | 'skip' | 'only'>;

/** A completed run. */
export interface Ended<C> {
  /** The context that the plan was made from. */
  context: C;
  /** The steps that ran. If there are none, everything was up to date and a quick check is enough. */
  steps: readonly Step[];
  /** Reads the hosts once more. */
  readAgain(): Promise<C>;
}
