import { isSlipwayError, type SlipwayError } from '../base/errors.ts';
import { remoteError } from './errors.ts';
import { createSlots, type Slots } from './slots.ts';
import type { SecretQuestion } from './target.ts';

/** A host's response to a password; `unknown` means that the login failed for another reason. */
export type Verdict = 'accepted' | 'refused' | 'unknown';

/** More than one, so that a host that has a different password, or hangs, does not block the others. */
const MOST_REFUSALS = 3;

interface Attempt {
  /** A host that refuses the password keeps its slot. */
  places: Slots;
  refusedBy: string[];
  acceptedBy: Set<string>;
}

/** Resolves when the password may be sent to the host of the question. Rejects with AUTH_REFUSED or SUDO_PASSWORD_WRONG when it may not. */
export type PasswordAttempts = (question: SecretQuestion, password: string, verdict: Promise<Verdict>) => Promise<void>;

/**
 * Limits attempts, because a mistyped password would count towards locking the account on every host. Until one host has accepted it, only
 * a few get it, and none twice.
 */
export function passwordAttempts(): PasswordAttempts {
  const attempts = new Map<string, Attempt>();
  return async (question, password, verdict) => {
    const key = JSON.stringify([question.kind, userOf(question), password]);
    const attempt = attempts.get(key) ?? { places: createSlots(MOST_REFUSALS), refusedBy: [], acceptedBy: new Set() };
    attempts.set(key, attempt);
    // A host that accepted the password before may be retried: it refuses all logins while it boots (pam_nologin).
    if (attempt.refusedBy.includes(question.host) && !attempt.acceptedBy.has(question.host))
      throw notSent(question, 'it has refused it before');
    const release = await attempt.places.take();
    if (isLost(attempt)) throw notSent(question, `${attempt.refusedBy.join(', ')} refused it and no host has accepted it`);
    void verdict.then((said) => {
      if (said === 'accepted') attempt.acceptedBy.add(question.host);
      if (said === 'refused') attempt.refusedBy.push(question.host);
      else release();
      if (attempt.acceptedBy.size > 0 || isLost(attempt)) attempt.places.allow(Infinity);
    });
  };
}

const isLost = ({ acceptedBy, refusedBy }: Attempt): boolean => acceptedBy.size === 0 && refusedBy.length >= MOST_REFUSALS;

/** The user whose password is requested. */
export const userOf = ({ subject, host }: SecretQuestion): string => subject.slice(0, -`@${host}`.length);

/** A pending verdict. The first call of `tell` decides it. */
export interface AwaitedVerdict {
  verdict: Promise<Verdict>;
  tell: (verdict: Verdict) => void;
}

export function awaitedVerdict(): AwaitedVerdict {
  let tell!: (verdict: Verdict) => void;
  const verdict = new Promise<Verdict>((resolve) => (tell = resolve));
  return { verdict, tell };
}

/** The verdict on the password that a failure implies. */
export function verdictOf(error: unknown): Verdict {
  return isSlipwayError(error) && ['AUTH_REFUSED', 'SUDO_PASSWORD_WRONG'].includes(error.code) ? 'refused' : 'unknown';
}

function notSent({ kind, subject, host }: SecretQuestion, why: string): SlipwayError {
  return remoteError(host, kind === 'sudo-password' ? 'SUDO_PASSWORD_WRONG' : 'AUTH_REFUSED', {
    message: `${subject} was not sent the ${kind.replace('-', ' ')}, since ${why}`,
    hint: 'Check the password. It is not tried again, because hosts may lock the account.',
  });
}
