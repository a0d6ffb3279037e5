import { isSlipwayError, type SlipwayError } from '../base/errors.ts';
import { remoteError } from './errors.ts';
import { createSlots, type Slots } from './slots.ts';
import type { SecretQuestion } from './target.ts';

/** What a host has made of a password; `unknown`: it failed for another reason. */
export type Verdict = 'accepted' | 'refused' | 'unknown';

/** More than one: a host with a password of its own, or one that hangs, must not stop the others. */
const MOST_REFUSALS = 3;

interface Trial {
  /** A host that refuses keeps its place. */
  places: Slots;
  refusedBy: string[];
  acceptedBy: Set<string>;
}

/** Resolves when the password may be sent to the host of the question. Rejects with AUTH_REFUSED or SUDO_PASSWORD_WRONG when it may not. */
export type PasswordTrials = (question: SecretQuestion, password: string, verdict: Promise<Verdict>) => Promise<void>;

/** A mistyped password would count towards locking the account on every host: until one has accepted it, only a few get it, and none twice. */
export function passwordTrials(): PasswordTrials {
  const trials = new Map<string, Trial>();
  return async (question, password, verdict) => {
    const key = JSON.stringify([question.kind, userOf(question), password]);
    const trial = trials.get(key) ?? { places: createSlots(MOST_REFUSALS), refusedBy: [], acceptedBy: new Set() };
    trials.set(key, trial);
    // One that has accepted it before refuses everybody while it boots (pam_nologin).
    if (trial.refusedBy.includes(question.host) && !trial.acceptedBy.has(question.host))
      throw notSent(question, 'it has refused it before');
    const release = await trial.places.take();
    if (isLost(trial)) throw notSent(question, `${trial.refusedBy.join(', ')} refused it and no host has accepted it`);
    void verdict.then((said) => {
      if (said === 'accepted') trial.acceptedBy.add(question.host);
      if (said === 'refused') trial.refusedBy.push(question.host);
      else release();
      if (trial.acceptedBy.size > 0 || isLost(trial)) trial.places.allow(Infinity);
    });
  };
}

const isLost = ({ acceptedBy, refusedBy }: Trial): boolean => acceptedBy.size === 0 && refusedBy.length >= MOST_REFUSALS;

/** Whose password is asked for. */
export const userOf = ({ subject, host }: SecretQuestion): string => subject.slice(0, -`@${host}`.length);

/** A verdict that is to come; the first that is told counts. */
export interface AwaitedVerdict {
  verdict: Promise<Verdict>;
  tell: (verdict: Verdict) => void;
}

export function awaitedVerdict(): AwaitedVerdict {
  let tell!: (verdict: Verdict) => void;
  const verdict = new Promise<Verdict>((resolve) => (tell = resolve));
  return { verdict, tell };
}

/** What a failure says of the password that was sent. */
export function verdictOf(error: unknown): Verdict {
  return isSlipwayError(error) && ['AUTH_REFUSED', 'SUDO_PASSWORD_WRONG'].includes(error.code) ? 'refused' : 'unknown';
}

function notSent({ kind, subject, host }: SecretQuestion, why: string): SlipwayError {
  return remoteError(host, kind === 'sudo-password' ? 'SUDO_PASSWORD_WRONG' : 'AUTH_REFUSED', {
    message: `${subject} was not sent the ${kind.replace('-', ' ')}, since ${why}`,
    hint: 'Check the password. It is not tried again, because hosts may lock the account.',
  });
}
