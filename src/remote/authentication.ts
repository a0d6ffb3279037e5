import type { AnyAuthMethod, AuthenticationType, Client, Prompt } from 'ssh2';
import type { SlipwayError } from '../base/errors.ts';
import { identities, type LoginOptions } from './identities.ts';
import type { AwaitedVerdict } from './password-attempts.ts';
import type { Target } from './target.ts';

export interface Authentication {
  /** ssh2's authHandler, called for each attempt. Its arguments about the previous attempt may be stale: see onRefusal. */
  next(left: unknown, partial: unknown, use: (method: AnyAuthMethod | false) => void): void;
  /** To be called after the handshake, before the first attempt. */
  listen(client: Client): void;
  /**
   * Rejects when the login is abandoned; the caller must then close the connection. Never resolves, and is never an unhandled rejection.
   */
  readonly givenUp: Promise<never>;
  failure(): SlipwayError | undefined;
  readonly offered: readonly string[];
  readonly certificates: readonly string[];
  readonly problems: readonly string[];
  /** Methods that the server said it accepts, once it has said so. */
  accepted(): readonly string[];
  /** Whether a password was sent. */
  passwordTried(): boolean;
  /** Whether the server accepts a password or an answer, but none was sent because its identity is unverified (`hostKeys: off`). */
  withheld(): boolean;
  /** The server's prompts that could not be answered. */
  unanswered(): readonly string[];
  /** What the server displayed during the login, such as the reason why an account is locked. */
  banner(): string;
}

/** Characters of the server's messages that are kept. The reason for a refusal comes last, after any legal notice. */
const BANNER_LIMIT = 1000;

type Refusal = [left: AuthenticationType[], partial: boolean];

/**
 * Intercepts authentication failures. ssh2 does not expose the server's response to an agent key, and asking again (`none`) counts as a
 * failure against MaxAuthTries.
 */
function onRefusal(client: Client, listener: (refusal: Refusal) => void): void {
  type Handlers = { USERAUTH_FAILURE: (protocol: unknown, ...refusal: Refusal) => void };
  const handlers = (client as unknown as { _protocol: { _handlers: Handlers } })._protocol._handlers;
  const own = handlers.USERAUTH_FAILURE;
  handlers.USERAUTH_FAILURE = (protocol, ...refusal) => {
    listener(refusal);
    own(protocol, ...refusal);
  };
}

/** Matches only a prompt for the login password: not "One-time password:", "New password:" or "Password and code:". */
const passwordPrompt = /^(?:\S+'s |(?:unix|ldap|login) |enter (?:your )?)?password(?: for \S+)?:?$/i;

/** Tries keys first, then a password if the server accepts one and the user can be prompted. Each is tried once, to avoid lockouts. */
export async function authentication(target: Target, options: LoginOptions, { verdict, tell }: AwaitedVerdict): Promise<Authentication> {
  const { asker } = options;
  const keys = await identities(target, options);
  const username = target.user;
  const tried = new Set<string>();
  const agents = [...keys.agents];
  let last: Refusal | undefined;
  let passwordTried = false;
  let withheld = false;
  let banner = '';
  const unanswered: string[] = [];
  let giveUp!: (reason: unknown) => void;
  const givenUp = new Promise<never>((_, reject) => (giveUp = reject));
  givenUp.catch(() => {});

  const password = async (): Promise<string | undefined> => {
    const answer = await asker.secret({ kind: 'password', subject: `${username}@${target.name}`, host: target.name }, verdict);
    if (answer !== undefined) passwordTried = true;
    return answer;
  };

  const method = async (left: AuthenticationType[] | null, partial: boolean): Promise<AnyAuthMethod | false> => {
    const untried = (name: string): boolean => !tried.has(name) && (left === null || left.includes(name as AuthenticationType));
    if (keys.failure() !== undefined) return false;
    if (passwordTried && partial) tell('accepted');
    // Offer one key at a time: after the right key the server may require another method, and would count further keys as failures.
    if (agents.length > 0 && (left?.includes('publickey') ?? true)) return { type: 'agent', username, agent: agents.shift()! };
    if (left === null && !tried.has('none')) return none();
    if (target.hostKeys === 'off') {
      withheld = ['password', 'keyboard-interactive'].some((name) => left?.includes(name as AuthenticationType));
      return false;
    }
    if (left !== null && untried('password')) {
      tried.add('password');
      const answer = await password();
      if (answer !== undefined) return { type: 'password', username, password: answer };
    }
    // Resending a refused password would only count as a second failure. After a partial success, the next factor is requested.
    if (left !== null && untried('keyboard-interactive') && (!passwordTried || partial)) {
      tried.add('keyboard-interactive');
      return { type: 'keyboard-interactive', username, prompt: (...[, , , prompts, finish]) => answerAll(prompts, finish) };
    }
    // Some servers allow a login to an account that has no password (PermitEmptyPasswords).
    return partial || passwordTried || tried.has('none') ? false : none();
  };

  const none = (): AnyAuthMethod => {
    tried.add('none');
    return { type: 'none', username };
  };

  const answerAll = (prompts: Prompt[], finish: (answers: string[]) => void): void => {
    const answers = async (): Promise<string[]> => {
      const list: string[] = [];
      for (const prompt of prompts.map((one) => one.prompt.trim())) {
        // Once the password has been sent, a further prompt is for something else.
        const wanted = !passwordTried && passwordPrompt.test(prompt);
        // From here on, the outcome of the login may depend on this answer instead of the password.
        if (passwordTried) tell('unknown');
        const subject = `${username}@${target.name} ${prompt}`;
        const answer = wanted ? await password() : await asker.secret({ kind: 'answer', subject, host: target.name });
        if (answer === undefined) {
          unanswered.push(prompt);
          // PAM counts an empty answer towards locking the account, but does not count a disconnect.
          throw Object.assign(new Error('a question has no answer'), { level: 'client-authentication' });
        }
        list.push(answer);
      }
      return list;
    };
    answers().then(finish, giveUp);
  };

  return {
    next(_left, _partial, use) {
      const [left, partial] = last ?? [null, false];
      method(left, partial).then(use, giveUp);
    },
    listen(client) {
      onRefusal(client, (refusal) => (last = refusal));
      client.on('banner', (message) => (banner = `${banner}${message}`.slice(-BANNER_LIMIT)));
    },
    givenUp,
    failure: keys.failure,
    offered: keys.offered,
    certificates: keys.certificates,
    problems: keys.problems,
    accepted: () => last?.[0] ?? [],
    passwordTried: () => passwordTried,
    withheld: () => withheld,
    unanswered: () => unanswered,
    banner: () => banner.trim(),
  };
}
