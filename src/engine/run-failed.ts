import { reworded, SlipwayError, SlipwayErrors, isSlipwayError } from '../base/errors.ts';
import { quote } from '../base/quote.ts';
import { count } from '../base/words.ts';
import type { Failure, Outcome, Unfinished } from './execute.ts';
import { OPT } from './state.ts';
import { OPERATOR, type Action } from './step.ts';

/** Extracts the relevant part of a failed step's output, with a hint and an error code if the cause is recognized. */
export type Explain = (evidence: string) => { evidence: string; hint?: string; code?: string };

/** Messages for a full disk: the system's, and those of GNU tar (a partial write) and apt (before downloading), which omit the system's. */
const FULL = /no space left on device|disk quota exceeded|wrote only \d+ of \d+ bytes|don't have enough free space/i;

/** The errors that root gets for immutable files and read-only file systems. */
const PROTECTED = /operation not permitted|read-only file system/i;

/** Reports one error per cause: a lost connection or a full disk fails several lanes of a host at once. */
export function runFailed(outcome: Outcome, explain: Explain = (evidence) => ({ evidence })): SlipwayError {
  const causes = new Map<string, { error: SlipwayError; failures: Failure[] }>();
  for (const failure of outcome.failures) {
    const error = errorOf(failure, explain);
    const own = isOfItsStep(failure) && !['DISK_FULL', 'PATH_PROTECTED'].includes(error.code);
    const key = own ? failure.step.id : `${failure.step.host} ${error.code}`;
    const known = causes.get(key);
    if (known) known.failures.push(failure);
    else causes.set(key, { error, failures: [failure] });
  }
  const errors = [...causes.values()].map(({ error, failures }) =>
    error.code === 'REMOTE_CONNECTION_LOST' ? connectionLostIn(error, failures) : error,
  );
  if (outcome.unfinished.length > 0) errors.push(stepsUnfinished(outcome.unfinished));
  const failed = outcome.failures.length + outcome.unfinished.length;
  const undone = outcome.undone > 0 ? `${count(outcome.undone, 'was', 'were')} rolled back, ` : '';
  const done = `${count(outcome.done, 'step is', 'steps are')} done, ${undone}${count(outcome.skipped, 'was', 'were')} not started`;
  return new SlipwayErrors(
    `${failed === 1 ? 'a step' : `${failed} steps`} failed; ${done}`,
    {
      code: 'RUN_FAILED',
      category: 'failed',
      hint: 'fix the cause and run the same command again: completed steps are not repeated',
    },
    errors,
  );
}

/**
 * Unlike a lost connection, the failure of a script or an API task is not shared with other steps: two drains fail for their own reasons.
 */
const isOfItsStep = ({ step, cause }: Failure): boolean =>
  !isSlipwayError(cause) || (step.action.kind === 'local' && step.host !== OPERATOR && cause.category === 'failed');

/** Names the steps that were running, possibly in several lanes, when the connection was lost. Their outcome is unknown. */
function connectionLostIn(error: SlipwayError, failures: readonly Failure[]): SlipwayError {
  const words = (some: readonly Failure[]): string => some.map(({ step }) => step.summary).join('; ');
  const begun = failures.filter((failure) => failure.begun);
  const when = begun.length > 0 ? `in the middle of: ${words(begun)}` : `before it began to: ${words(failures.slice(0, 1))}`;
  return reworded(error, { message: `${error.message}, ${when}` });
}

function stepsUnfinished(unfinished: readonly Unfinished[]): SlipwayError {
  return new SlipwayError(
    unfinished.length === 1
      ? `a step was never started, though nothing failed: ${unfinished[0]!.step.id}`
      : `${unfinished.length} steps were never started, though nothing failed`,
    {
      code: 'STEPS_UNFINISHED',
      category: 'failed',
      evidence: unfinished.map(({ step, waitsFor }) => `${step.id} waits for ${waitsFor.join(', ')}`).join('\n'),
      hint: 'This is a bug in Slipway: please report it with the log file. Run the same command again: it resumes from here.',
    },
  );
}

const ROLLBACK_RESULTS = {
  untouched: 'the written files were rolled back, and nothing was restarted',
  serving: 'the change was rolled back, and the component is healthy again',
  broken: 'the change was rolled back, but the component is still unhealthy',
  unstartable:
    'the files were rolled back, but systemd cannot start from them (a unit file may have been deleted): the new process may still be running. Apply the previous settings',
  irreversible: 'the new version stays, because the previous one could not read its data',
  indispensable:
    'nothing was rolled back, because etcd has no quorum without this member, which is healthy: bring the other members back first',
};

function errorOf({ step, message: said, evidence, putBack, cause }: Failure, explain: Explain): SlipwayError {
  const explained = explain(evidence);
  const message = putBack === undefined ? said : `${said}; ${ROLLBACK_RESULTS[putBack]}`;
  const where = { host: step.host, phase: step.phase, step: step.id };
  const full = evidence.split('\n').filter((line) => FULL.test(line));
  if (full.length > 0) {
    const place = placeOf(step.action, full);
    return new SlipwayError(`${message}: no space left${place === undefined ? '' : ` in ${place}`}`, {
      code: 'DISK_FULL',
      category: 'failed',
      where,
      evidence: explained.evidence,
      hint: `free disk space on ${step.host} (df -h and df -i there show what is full), then run the same command again`,
      cause,
    });
  }
  const path = 'path' in step.action ? step.action.path : undefined;
  if (path !== undefined && PROTECTED.test(evidence))
    return new SlipwayError(`${message}: not even root may change it`, {
      code: 'PATH_PROTECTED',
      category: 'failed',
      where,
      evidence: explained.evidence,
      hint: `lsattr -d ${quote(path)} and findmnt -T ${quote(path)} on ${step.host} show why: an immutable file, or a file system that is mounted read-only`,
      cause,
    });
  const { code = explained.code ?? 'STEP_FAILED', hint = explained.hint } = isSlipwayError(cause) ? cause : {};
  return new SlipwayError(message, { code, category: 'failed', where, evidence: explained.evidence, hint, cause });
}

/** The path that the error lines name, or else the path that the step writes. */
function placeOf(action: Action, lines: readonly string[]): string | undefined {
  const words = lines.map((line) => line.slice(0, line.search(FULL))).join('\n');
  const named = [...words.matchAll(/(?:^|[\s"'`:=(])(\/[\w.+@-]+(?:\/[\w.+@-]+)*)/g)].at(-1)?.[1];
  if (named !== undefined) return named;
  if (action.kind === 'artefact') return OPT;
  return 'path' in action ? action.path : undefined;
}
