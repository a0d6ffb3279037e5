/** What the caller can do about an error; the command line derives its exit code from it. */
export type Category =
  | 'usage' // invalid command line or cluster file, or a prompt that cannot be answered
  | 'unreachable' // no connection, or authentication refused
  | 'refused' // refused before any change: preflight, version skew, quorum
  | 'locked' // another run holds the lock
  | 'failed' // the run or a verification failed
  | 'aborted' // interrupted, or "no" at the confirmation
  | 'bug'; // a bug in Slipway

/** Where it happened. Lines and columns count from 1. */
export interface Where {
  host?: string;
  phase?: string;
  step?: string;
  file?: string;
  line?: number;
  column?: number;
}

export interface ErrorDetails {
  /** Stable, documented in docs/errors.md: UPPER_SNAKE. */
  code: string;
  category: Category;
  where?: Where | undefined;
  /** What to do next, as one sentence or a command. */
  hint?: string | undefined;
  /** Supporting output, such as a unit's log or a command's last lines. */
  evidence?: string | undefined;
  cause?: unknown;
}

const mark = Symbol.for('slipway.error');

/** The one error base: what happened (message), where, why (cause, evidence), and what to do next (hint). */
export class SlipwayError extends Error {
  readonly [mark] = true;
  readonly code: string;
  readonly category: Category;
  readonly where: Where;
  readonly hint: string | undefined;
  readonly evidence: string | undefined;

  constructor(message: string, details: ErrorDetails) {
    super(message, details.cause === undefined ? undefined : { cause: details.cause });
    this.name = 'SlipwayError';
    this.code = details.code;
    this.category = details.category;
    this.where = details.where ?? {};
    this.hint = details.hint;
    this.evidence = details.evidence;
  }
}

/** Checks a marker symbol, because `instanceof` fails across realms (jest, two copies of the package). */
export function isSlipwayError(error: unknown): error is SlipwayError {
  return typeof error === 'object' && error !== null && mark in error;
}

/** Copies an error with a new message or hint. All other fields are kept. */
export function reworded(error: SlipwayError, changes: { message?: string; hint?: string }): SlipwayError {
  const { message, code, category, where, hint, evidence, cause } = error;
  return new SlipwayError(changes.message ?? message, { code, category, where, hint: changes.hint ?? hint, evidence, cause });
}

/** A group of independent errors, e.g. every problem in a cluster file, or one error per host. */
export class SlipwayErrors extends SlipwayError {
  readonly errors: readonly SlipwayError[];

  constructor(message: string, details: ErrorDetails, errors: readonly SlipwayError[]) {
    super(message, details);
    this.errors = errors;
  }
}

/**
 * Returns a single error unchanged, and wraps several in a SlipwayErrors with the code and category of the first. If any is not a
 * SlipwayError, the first such error is returned instead.
 */
export function gatherErrors(errors: readonly unknown[], summary: string): unknown {
  if (errors.length === 1) return errors[0];
  const ours = errors.filter(isSlipwayError);
  const first = ours[0];
  if (!first || ours.length !== errors.length) return errors.find((error) => !isSlipwayError(error));
  return new SlipwayErrors(summary, { code: first.code, category: first.category }, ours);
}

/** Creates the error for a violated internal assumption. */
export function bug(message: string, cause?: unknown): SlipwayError {
  return new SlipwayError(message, {
    code: 'BUG',
    category: 'bug',
    cause,
    hint: 'This is a bug in Slipway: please report it with the log file.',
  });
}

/** Readable messages for system error codes, replacing Node's "ENOENT: no such file or directory, open 'x'". */
const refusals: Readonly<Record<string, string>> = {
  EACCES: 'permission denied',
  EADDRINUSE: 'the port is in use',
  EAI_AGAIN: 'the name server does not respond',
  ECONNREFUSED: 'the connection was refused',
  ECONNRESET: 'the other side closed the connection',
  EDQUOT: 'the disk quota is exceeded',
  EHOSTUNREACH: 'there is no route to the host',
  EISDIR: 'it is a directory',
  ELOOP: 'its symbolic links form a loop',
  EMFILE: 'too many files are open',
  ENAMETOOLONG: 'its name is too long',
  ENETUNREACH: 'the network is unreachable',
  ENOENT: 'it does not exist',
  ENOSPC: 'no space is left on the disk',
  ENOTDIR: 'a part of its path is not a directory',
  ENOTFOUND: 'the name is not known',
  EPERM: 'the system does not permit it',
  EPIPE: 'the other side closed the connection',
  EROFS: 'the file system is read-only',
  ETIMEDOUT: 'the operation timed out',
};

/** Whether this is a Node.js system call error with one of the codes above. */
export function isSystemError(error: unknown): error is Error & { code: string; path?: string } {
  return (
    typeof error === 'object' && error !== null && 'syscall' in error && 'code' in error && Object.hasOwn(refusals, String(error.code))
  );
}

/** The code of anything thrown, such as ENOENT. */
export function codeOf(error: unknown): string | undefined {
  return typeof error === 'object' && error !== null && 'code' in error && typeof error.code === 'string' ? error.code : undefined;
}

/** Whether anything thrown has one of these codes. */
export function isCode(error: unknown, ...codes: string[]): boolean {
  return codes.includes(codeOf(error) ?? '');
}

/** The text of anything thrown. */
export function messageOf(error: unknown): string {
  if (isSystemError(error)) return refusals[error.code]!;
  if (typeof error === 'object' && error !== null && 'message' in error && typeof error.message === 'string') return error.message;
  return String(error);
}

/** Whether this is the error that Node.js throws for an aborted signal. */
export function isAbort(error: unknown): boolean {
  return typeof error === 'object' && error !== null && 'name' in error && error.name === 'AbortError';
}
