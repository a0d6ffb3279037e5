import { isSlipwayError } from '../base/errors.ts';
import { passwordAttempts, userOf, type Verdict } from './password-attempts.ts';
import type { HostKeyQuestion, Prompts, SecretQuestion } from './target.ts';

/** Handles the prompts of all connections in a run: one at a time, and each distinct prompt only once. */
export interface Asker {
  /** `verdict` is the host's future response. With it, a password is returned only when it may be sent there: see passwordAttempts. */
  secret(question: SecretQuestion, verdict?: Promise<Verdict>): Promise<string | undefined>;
  hostKey(question: HostKeyQuestion): Promise<boolean>;
  /** Runs another task that may wait for the user, such as an agent that needs its hardware key to be touched. */
  waitFor<T>(task: () => Promise<T>): Promise<T>;
}

const askers = new WeakMap<Prompts, Asker>();

/** The asker that belongs to these prompts: every connection that is given the same prompts shares its answers. */
export function askerFor(prompts: Prompts | undefined): Asker {
  if (prompts === undefined) return { secret: async () => undefined, hostKey: async () => false, waitFor: (task) => task() };
  const existing = askers.get(prompts);
  if (existing !== undefined) return existing;
  const asker = createAsker(prompts);
  askers.set(prompts, asker);
  return asker;
}

function createAsker(prompts: Prompts): Asker {
  let last: Promise<unknown> = Promise.resolve();
  const enqueue = <T>(task: () => Promise<T>): Promise<T> => {
    const mine = last.then(task);
    // After the user interrupts one prompt, the queued prompts are cancelled too.
    last = mine.catch((error: unknown) => (isSlipwayError(error) && error.code === 'ABORTED' ? mine : undefined));
    last.catch(() => {});
    return mine;
  };
  const ask = sharing(prompts);
  const secrets = new Map<string, Promise<string | undefined>>();
  const hostKeys = new Map<string, Promise<boolean>>();
  const mayBeSent = passwordAttempts();
  return {
    async secret(question, verdict) {
      if (question.kind === 'answer') return enqueue(() => prompts.secret(question));
      const key = `${question.kind} ${question.subject}`;
      const answer = secrets.get(key) ?? enqueue(() => ask(question));
      secrets.set(key, answer);
      const secret = await answer;
      if (secret !== undefined && verdict !== undefined) await mayBeSent(question, secret, verdict);
      return secret;
    },
    hostKey(question) {
      const key = `${question.host} ${question.address} ${question.fingerprint}`;
      const answer = hostKeys.get(key) ?? enqueue(() => prompts.hostKey(question));
      hostKeys.set(key, answer);
      return answer;
    },
    waitFor: (task) => task(),
  };
}

/** Hosts are untrusted: one gets the password of another only if the user agrees. Must be called for one prompt at a time. */
function sharing(prompts: Prompts): Asker['secret'] {
  const firsts = new Map<string, { password: string; isForAll?: boolean }>();
  return async (question) => {
    const { kind } = question;
    if (kind !== 'password' && kind !== 'sudo-password') return prompts.secret(question);
    const user = userOf(question);
    const first = firsts.get(`${kind} ${user}`);
    if (first !== undefined) {
      first.isForAll ??= (await prompts.sameForAll?.({ kind, user })) ?? false;
      return first.isForAll ? first.password : prompts.secret(question);
    }
    const password = await prompts.secret(question);
    if (password !== undefined) firsts.set(`${kind} ${user}`, { password });
    return password;
  };
}
