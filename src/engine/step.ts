import type { Shell } from '../base/quote.ts';

/** The pseudo-host of work that is done on the operator's own machine. */
export const OPERATOR = 'operator';

declare const brand: unique symbol;
/** A step's id in a plan. Only `stepId` creates one: to depend on a step, get its id from the code that defines it. */
export type StepId = string & { readonly [brand]: 'step' };

/** `HOST/PHASE-OR-COMPONENT/SLUG`: unique in a plan, stable between runs. */
export const stepId = (host: string, phase: string, slug: string): StepId => `${host}/${phase}/${slug}` as StepId;

/**
 * Bytes of a file: in the plan itself, or a reference that is resolved when the step runs (a key, a certificate, a secret document), so
 * that a plan never holds a secret. `sha256` is missing while the bytes do not exist yet ("known after issue").
 */
export type Content = { text: string } | { ref: string; sha256?: string | undefined };

export interface DirectoryAction {
  kind: 'directory';
  path: string;
  /** Octal digits, e.g. `0755`. */
  mode: string;
  /** `user:group`. */
  owner: string;
  /** The directory holds data that Slipway does not manage and must not move, so a symlink to a directory is accepted. */
  shared?: boolean;
}

export interface FileAction {
  kind: 'file';
  path: string;
  mode: string;
  owner: string;
  content: Content;
  /** Never shown or read back for a diff. */
  secret?: boolean;
  /** Written only when missing: afterwards the file belongs to a daemon (the kubelet's own client certificate). */
  once?: boolean;
}

export interface LinkAction {
  kind: 'link';
  path: string;
  target: string;
  /** Created only when the path does not exist. */
  once?: boolean;
}

export interface UserAction {
  kind: 'user';
  name: string;
  home: string;
}

export interface SysctlAction {
  kind: 'sysctl';
  /** Dotted keys; values as the kernel prints them. */
  settings: Readonly<Record<string, string>>;
}

export interface PackageAction {
  kind: 'package';
  names: readonly string[];
  /** Present when all of these commands exist. */
  provides: readonly string[];
  /** Shell text of the distribution's package manager. */
  install: Shell;
}

export interface ArtifactAction {
  kind: 'artefact';
  name: string;
  version: string;
  /** Content digest from the lock file; missing before the first fetch. */
  digest?: string | undefined;
}

export interface UnitAction {
  kind: 'unit';
  /** Full name, e.g. `etcd.service`. */
  name: string;
  /** The path of the unit file. systemd may still have a package's unit of the same name loaded. */
  path: string;
  /** Digest of all inputs of the process. The unit file carries it as SLIPWAY_INPUTS. */
  digest: string;
  /** `false`: enabled at boot, but started by something else (a timer's service). Default true. */
  running?: boolean;
  /** Paths that the process creates. They are recorded like those that Slipway writes, so that reset removes them. */
  creates?: readonly string[];
  /** Units on the same host that cannot shut down cleanly without this one. They are stopped before its restart and started after. */
  clients?: readonly string[];
  /** Files that had been edited when the running process read them. The unit is restarted even though its digest matches. */
  readEdited?: readonly string[];
}

export interface ScriptAction {
  kind: 'script';
  script: Shell;
  /**
   * The probe that shows whether the step is done, and the lines that it then prints. Without it, the step runs whenever it is planned.
   * `stamp` is the first word of lines that only record the inputs, such as a digest. These lines are omitted from the step's reason.
   */
  done?: { probe: string; lines: readonly string[]; stamp?: string };
  /** References whose bytes the script reads on its standard input, one after the other. */
  stdin?: readonly string[];
  /** The hosts that this step covers, passed as its arguments ("$@"). Hosts on which a prerequisite failed are dropped. */
  each?: readonly string[];
  /** Shows the script's output while it runs, each distinct line once. */
  progress?: boolean;
  /** How long the script may deliberately wait, in addition to the standard timeout. */
  timeoutSeconds?: number;
}

interface Indispensable {
  unit: string;
  condition: Shell;
}

export interface WaitAction {
  kind: 'wait';
  /** Shell text that succeeds when the condition holds; polled on the host every 100 ms. */
  condition: Shell;
  /** In a change: shell text that runs before anything is replaced, to record the condition's baseline under KEPT. */
  before?: Shell;
  /** In a failed change: shell text that succeeds when the previous version can no longer run. The rollback is then skipped. */
  irreversible?: Shell;
  /** The rollback is also skipped if it would restart this unit while the condition holds. */
  indispensable?: Indispensable;
  timeoutSeconds: number;
  /** Units whose logs explain a failure. Logs are shown for those that are not active or that the condition names. */
  units?: readonly string[];
  /** The wait fails early once a unit has restarted this many times. Default: no limit. */
  restarts?: number;
  /** The condition cannot hold while any of `units` is starting, so the next check waits until they have started. */
  followsStarts?: true;
}

/**
 * Work on the operator's machine, done by the handler named `task`. If the step's host is not OPERATOR, the work goes through that host: it
 * is locked, ordered and recorded like a script there, but cannot be part of a change.
 */
export interface LocalAction {
  kind: 'local';
  task: string;
  parameters: unknown;
  /** The phase has found it done already. Without this, the step runs whenever it is planned. */
  done?: boolean;
  /** As in ScriptAction. */
  each?: readonly string[];
}

export type Action =
  | DirectoryAction
  | FileAction
  | LinkAction
  | UserAction
  | SysctlAction
  | PackageAction
  | ArtifactAction
  | UnitAction
  | ScriptAction
  | WaitAction
  | LocalAction;

/**
 * One item of a phase's desired state. List order applies within a host and lane; `needs` and `after` order everything else. Separate lanes
 * let artifacts and packages arrive while configuration is written.
 */
export interface Desired {
  id: StepId;
  host: string;
  /** What it does, in words that follow "will": `write /etc/etcd/etcd.env`. */
  summary: string;
  action: Action;
  /** Steps that must finish first. Some phase of the playbook must declare each of them, whether or not it is planned. */
  needs?: readonly StepId[];
  /** Like `needs`, for steps that not every playbook, limit or cluster has. Those that no phase declares are ignored. */
  after?: readonly StepId[];
  lane?: Lane;
  /**
   * The host that the step is for, when it runs on another one. A failure stops the work for that host, while the host that ran it
   * continues. Such steps are ordered only among themselves.
   */
  concerns?: string;
  /** Planned only together with at least one of these steps, e.g. a wait after a restart. */
  onlyIfAny?: readonly StepId[];
  /**
   * True: the step only ever repairs drift. False: it always comes from the cluster file, even if it ran before. Default: decided by the
   * host's record.
   */
  drift?: boolean;
  /**
   * Steps on the same host that this one reverts. They are dropped from the host's record, so wanting them again counts as a change, as
   * does this step.
   */
  undoes?: readonly StepId[];
  /** A difference that the phase itself detected, which is also a reason to plan the step. */
  found?: string;
  /**
   * Digest of what the cluster file specifies, for actions that contain more, e.g. how often a certificate was issued. Default: the digest
   * of the action.
   */
  wanted?: string;
  /** Also planned when one of these steps is, even if nothing differs, because a file that a process uses is replaced. */
  triggeredBy?: readonly StepId[];
  /**
   * Names a change: a group of steps that update a running component. They run as one script on their host, once all their needs are met.
   * If any of them fails, including the final health check, the host rolls back what they replaced, even if the connection is lost.
   */
  change?: string;
  /** The effect of the change that users of the cluster notice. */
  effect?: string;
  /** What the step deletes permanently. A plan lists these in a separate section. */
  deletes?: readonly Deletion[];
}

export interface Deletion {
  /** `Namespace shop, with everything in it` */
  what: string;
  /** The host that stores it; absent for an object of the Kubernetes API. */
  host?: string;
}

export const LANES = ['main', 'delivery', 'packages', 'images', 'api', 'controllers', 'reloads', 'rollout'] as const;
export type Lane = (typeof LANES)[number];

/** A planned step: a desired state that does not hold yet. */
export interface Step extends Omit<Desired, 'after' | 'found'> {
  phase: string;
  lane: Lane;
  /** Steps of the same plan. */
  needs: readonly StepId[];
  /** The step is planned only because of other steps, like a wait after a restart. */
  accompanies?: true;
  /** Why it is planned: `missing`, `mode 0644, should be 0600`, ... */
  reason: string;
}

/** Returns the step with additional dependencies. */
export function waiting<D extends Desired>(step: D, { needs = [], after = [] }: Pick<Desired, 'needs' | 'after'>): D {
  if (needs.length + after.length === 0) return step;
  return {
    ...step,
    ...(needs.length > 0 ? { needs: [...(step.needs ?? []), ...needs] } : {}),
    ...(after.length > 0 ? { after: [...(step.after ?? []), ...after] } : {}),
  };
}

/** The field `deletes` of a step, which is absent when there is nothing to list. */
export const deleting = (deletes: readonly Deletion[]): Pick<Desired, 'deletes'> => (deletes.length === 0 ? {} : { deletes });
