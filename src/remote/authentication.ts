import type { AnyAuthMethod, AuthenticationType, Client, Prompt } from 'ssh2';
import type { SlipwayError } from '../base/errors.ts';
import { identities, type LoginOptions } from './identities.ts';
import type { AwaitedVerdict } from './password-trials.ts';
import type { Target } from './target.ts';

export interface Authentication {
  /** ssh2's authHandler: called for every next attempt. What it says of the last one may be stale: see onRefusal. */
  next(left: unknown, partial: unknown, use: (method: AnyAuthMethod | false) => void): void;
  /** To be called after the handshake, before the first attempt. */
  listen(client: Client): void;
  /** Rejects when the login is not to go on: the connection must then be ended. Never resolves, never unhandled. */
  readonly givenUp: Promise<never>;
  failure(): SlipwayError | undefined;
  readonly offered: readonly string[];
  readonly certificates: readonly string[];
  readonly problems: readonly string[];
  /** Methods that the server said it accepts, once it has said so. */
  accepted(): readonly string[];
  /** Whether a password was sent. */
  passwordTried(): boolean;
  /** Whether the server would take a password or an answer, and got none because nobody knows who it is (`hostKeys: off`). */
  withheld(): boolean;
  /** What the server asked and nobody could answer. */
  unanswered(): readonly string[];
  /** What the server displayed during the login, such as the reason why an account is locked. */
  banner(): string;
}

/** Characters of the server's messages that are kept. The reason for a refusal comes last, after any legal notice. */
const BANNER_LIMIT = 1000;

type Refusal = [left: AuthenticationType[], partial: boolean];

/** ssh2 keeps to itself what the server says to a key of an agent, and to ask again (`none`) counts as a failure against MaxAuthTries. */
function onRefusal(client: Client, listener: (refusal: Refusal) => void): void {
  type Handlers = { USERAUTH_FAILURE: (protocol: unknown, ...refusal: Refusal) => void };
  const handlers = (client as unknown as { _protocol: { _handlers: Handlers } })._protocol._handlers;
  const own = handlers.USERAUTH_FAILURE;
  handlers.USERAUTH_FAILURE = (protocol, ...refusal) => {
    listener(refusal);
    own(protocol, ...refusal);
  };
}

/** A login's own password and nothing else: not "One-time password:", "New password:" or "Password and code:". */
const passwordPrompt = /^(?:\S+'s |(?:unix|ldap|login) |enter (?:your )?)?password(?: for \S+)?:?$/i;

/** Keys first, then a password if the server takes one and somebody can be asked. Each is tried once: hosts lock accounts out. */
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
    // One at a time: after the right key the server may want something else, and would count every further one as a failure.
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
    // Where a password was refused, the same one again would only count as a second failure; where it was one of several proofs, another is asked for.
    if (left !== null && untried('keyboard-interactive') && (!passwordTried || partial)) {
      tried.add('keyboard-interactive');
      return { type: 'keyboard-interactive', username, prompt: (...[, , , prompts, finish]) => answerAll(prompts, finish) };
    }
    // Some servers let in whom nobody has given a password (PermitEmptyPasswords).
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
        // Who has had the password and asks again wants something else.
        const wanted = !passwordTried && passwordPrompt.test(prompt);
        // Whatever becomes of the login now may be due to that.
        if (passwordTried) tell('unknown');
        const subject = `${username}@${target.name} ${prompt}`;
        const answer = wanted ? await password() : await asker.secret({ kind: 'answer', subject, host: target.name });
        if (answer === undefined) {
          unanswered.push(prompt);
          // PAM counts an empty answer as a failure, towards locking the account; who hangs up is not counted.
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
