import { gatherErrors, SlipwayError, SlipwayErrors } from '../../base/errors.ts';
import { hide } from '../../base/secrets.ts';
import type { ClusterTraces } from '../../facts/facts.ts';
import { describeCluster } from '../../phases/context/identity.ts';
import type { SecretQuestion } from '../../remote/target.ts';
import { aborted, back, type Back, type Choice, type Prompter } from '../ask/prompter.ts';
import type { Paint } from '../style.ts';
import type { Answers, Known } from './answers.ts';
import { failuresText, keysText, some } from './hosts-text.ts';
import { keyOf, type HostEntry } from './hosts-input.ts';
import { keyId, type ProbeResult } from './probe.ts';
import { questions } from './questions.ts';
import type { Seen, Survey } from './survey.ts';

/** The user's decisions and secrets from checking the hosts. Kept in memory only. */
export interface Confidence {
  /** Confirmed host keys, as returned by keyId. */
  accepted: Set<string>;
  /** Undefined means that the last secret was rejected. */
  secrets: Map<string, string | undefined>;
  /** Hosts that stay in the file without being checked. */
  unseen: Set<string>;
  /** Hosts that the user wants to decide about individually. */
  single: Set<string>;
}

type Failure = Extract<ProbeResult, { kind: 'error' }>;

export interface HostFixing {
  prompter: Prompter;
  survey: Survey;
  confidence: Confidence;
  known: Known;
  say(text: string): void;
  paint: Paint;
}

/** The secret that the user typed for this question, or else `given`. The login password is the fallback for sudo. */
export function secretOf({ secrets }: Confidence, { kind, subject }: SecretQuestion, given?: string): string | undefined {
  if (secrets.has(`${kind} ${subject}`)) return secrets.get(`${kind} ${subject}`);
  return given ?? (kind === 'sudo-password' ? secrets.get(`password ${subject}`) : undefined);
}

/**
 * Stops sending a rejected secret until the user types one again, because retries could lock the account. Passphrases are exempt: no host
 * sees them.
 */
export function forgetSecret({ secrets }: Confidence, { kind, subject }: SecretQuestion): void {
  if (kind !== 'passphrase') secrets.set(`${kind} ${subject}`, undefined);
}

/**
 * Resolves one problem with the hosts, such as unconfirmed host keys, refused logins or membership in another cluster. Returns the answers
 * that changed (possibly none), or undefined when no problem is left.
 */
export async function fixHosts(fixing: HostFixing): Promise<Partial<Answers> | Back | undefined> {
  const { prompter, survey, confidence } = fixing;
  const awaited = (): string[] =>
    [...survey.results()].flatMap(([host, result]) => (result === undefined && !confidence.unseen.has(host) ? [host] : []));
  if (awaited().length > 0) {
    let interruption: unknown;
    const until = survey.settled().catch((error: unknown) => void (interruption = error));
    const message = 'Checking the hosts. Enter: continue with those that have responded   Esc: back';
    if ((await prompter.wait({ message, until })) === back) return back;
    if (interruption !== undefined) throw interruption;
  }
  const unknown = unknownKeys(survey.results()).filter(({ host }) => !confidence.unseen.has(host));
  if (unknown.length > 0) return confirmKeys(unknown, fixing);
  const failed = [...survey.results()].filter(
    (entry): entry is [string, Failure] => entry[1]?.kind === 'error' && !confidence.unseen.has(entry[0]),
  );
  // Failures that one answer can fix are grouped into one question.
  const [first] = failed;
  if (first !== undefined) {
    const isAlone = (host: string): boolean => confidence.single.has(host);
    const alike = failed.filter(([host, failure]) => !isAlone(host) && kindOf(failure) === kindOf(first[1]));
    return fixFailures(isAlone(first[0]) ? [first] : alike, fixing);
  }
  const unfit = [...takenHosts(survey.results()), ...twins(survey.results())];
  if (unfit.length > 0) return leaveOut(unfit, fixing);
  const silent = awaited();
  if (silent.length > 0) return decide(silent, { ...fixing, message: `${some(silent)}: no answer yet. What now?`, choices: [] });
  return undefined;
}

const kindOf = ({ error, wanted }: Failure): string => `${error.code} ${wanted?.kind === 'passphrase' ? wanted.subject : wanted?.kind}`;

type UnknownKey = { host: string } & Extract<ProbeResult, { kind: 'unknown-key' }>;

const unknownKeys = (results: ReadonlyMap<string, Seen>): UnknownKey[] =>
  [...results].flatMap(([host, result]) => (result?.kind === 'unknown-key' ? [{ host, ...result }] : []));

/**
 * Confirms all unknown host keys with one question, since users stop comparing after a few prompts. Hosts behind a jump host need a further
 * round.
 */
async function confirmKeys(
  unknown: readonly UnknownKey[],
  { prompter, survey, confidence, known, say }: HostFixing,
): Promise<Partial<Answers> | Back> {
  const keys = [...new Map(unknown.map(({ question }) => [keyId(question), question])).values()];
  say(`\n${keys.length === 1 ? 'One host is' : `${keys.length} hosts are`} not in known_hosts yet, and present:`);
  say(keysText(keys));
  if (new Set(keys.map(({ fingerprint }) => fingerprint)).size < keys.length)
    say('Some have the same key: they were probably copied from one image.\nConsider regenerating their host keys.');
  say('The console of a host shows its own:\n  ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub');
  const hosts = unknown.map(({ host }) => host);
  const good = await prompter.confirm({
    message: keys.length === 1 ? 'Is that its key?' : 'Are these their keys, all of them?',
    default: false,
  });
  if (good === back) return back;
  if (good) {
    for (const key of keys) confidence.accepted.add(keyId(key));
    survey.again(hosts);
    return {};
  }
  return decide(hosts, { prompter, survey, confidence, known, message: `${some(hosts)}: not checked. What now?`, choices: [] });
}

async function fixFailures(failed: readonly (readonly [string, Failure])[], fixing: HostFixing): Promise<Partial<Answers> | Back> {
  const { say, paint } = fixing;
  const hosts = failed.map(([host]) => host);
  const [, { error, wanted }] = failed[0]!;
  say(`\n${failuresText(new Map(failed), paint)}`);
  const isLogin = error.code.startsWith('AUTH_') || error.code.startsWith('KEY_') || error.code.startsWith('SUDO_');
  const choices: Choice[] = [
    ...(wanted === undefined ? [] : [{ value: 'secret', name: secretName(wanted, hosts.length) }]),
    ...(isLogin
      ? [
          { value: 'user', name: 'Log in as another user' },
          { value: 'identityFile', name: 'Log in with another key' },
        ]
      : []),
  ];
  return decide(hosts, {
    ...fixing,
    message: `${some(hosts)}: what now?`,
    choices,
    wanted: failed.flatMap(([, one]) => one.wanted ?? []),
  });
}

function secretName({ kind, subject }: SecretQuestion, count: number): string {
  const shared = count > 1 ? `, the same for all ${count}` : '';
  if (kind === 'passphrase') return `Type the passphrase of ${subject}`;
  if (kind === 'sudo-password') return `Type the password that sudo wants${shared}`;
  if (kind === 'answer') return 'Type what the login asks for';
  return `No SSH key was accepted: type the password of ${subject.replace(/@[^@]*$/, '')}${shared}`;
}

interface Decision extends Omit<HostFixing, 'say' | 'paint'> {
  message: string;
  choices: readonly Choice[];
  wanted?: readonly SecretQuestion[];
}

/** Asks the user what to do about hosts that could not be checked. */
async function decide(
  hosts: readonly string[],
  { prompter, survey, confidence, known, message, choices, wanted = [] }: Decision,
): Promise<Partial<Answers> | Back> {
  const all = known.answers.hosts;
  const isMeant = (host: HostEntry): boolean => hosts.includes(keyOf(host));
  const answer = await prompter.choose({
    message,
    choices: [
      ...choices,
      { value: 'again', name: 'Try again' },
      ...(hosts.length > 1 ? [{ value: 'single', name: 'Decide about each of them' }] : []),
      ...(hosts.length < all.length ? [{ value: 'drop', name: `Leave ${hosts.length === 1 ? 'it' : 'them'} out` }] : []),
      { value: 'hosts', name: 'Change the list of hosts' },
      { value: 'keep', name: `Keep ${hosts.length === 1 ? 'it' : 'them'} in the file, not checked` },
    ],
  });
  switch (answer) {
    case 'secret': {
      const secret = await prompter.text({ message: secretMessage(wanted[0]!), secret: true });
      if (secret === back) return {};
      hide(secret);
      for (const { kind, subject } of wanted) confidence.secrets.set(`${kind} ${subject}`, secret);
      survey.again(hosts);
      return {};
    }
    case 'user':
    case 'identityFile': {
      const changed = await questions[answer].ask(prompter, known.answers[answer], known);
      if (changed === back) return {};
      // If the login works for other hosts, change it only for the failed ones.
      if (hosts.length === all.length) return { [answer]: changed, hosts: all.map((host) => ({ ...host, [answer]: undefined })) };
      return { hosts: all.map((host) => (isMeant(host) ? { ...host, [answer]: changed || undefined } : host)) };
    }
    case 'hosts': {
      const changed = await questions.hosts.ask(prompter, all, known);
      return changed === back ? {} : { hosts: changed };
    }
    case 'drop':
      return { hosts: all.filter((host) => !isMeant(host)) };
    case 'single':
      for (const host of hosts) confidence.single.add(host);
      return {};
    case 'keep':
      for (const host of hosts) confidence.unseen.add(host);
      return {};
    case back:
      return back;
    default:
      survey.again(hosts);
      return {};
  }
}

function secretMessage({ kind, subject }: SecretQuestion): string {
  if (kind === 'passphrase') return `Passphrase of ${subject}:`;
  return kind === 'answer' ? `${subject}:` : 'Password:';
}

interface Unfit {
  host: string;
  error: SlipwayError;
}

const takenHosts = (results: ReadonlyMap<string, Seen>): Unfit[] =>
  [...results].flatMap(([host, result]) =>
    result?.kind === 'facts' && result.facts.cluster !== undefined ? [{ host, error: takenError(host, result.facts.cluster) }] : [],
  );

/** Hosts that are listed a second time under another name or address. */
function twins(results: ReadonlyMap<string, Seen>): Unfit[] {
  const first = new Map<string, string>();
  return [...results].flatMap(([host, result]) => {
    if (result?.kind !== 'facts') return [];
    const { bootId, interfaces } = result.facts;
    const self = JSON.stringify([bootId, interfaces.map(({ mac, addresses }) => [mac, addresses])]);
    const other = first.get(self);
    if (other === undefined) {
      first.set(self, host);
      return [];
    }
    const error = new SlipwayError(`${host} is the same host as ${other}`, {
      code: 'INIT_HOST_TWICE',
      category: 'usage',
      where: { host },
      hint: 'name each host once',
    });
    return [{ host, error }];
  });
}

/** Asks the user to remove hosts that belong to another cluster or are listed twice. */
async function leaveOut(unfit: readonly Unfit[], { prompter, known, say, paint }: HostFixing): Promise<Partial<Answers> | Back> {
  say(`\n${failuresText(new Map(unfit.map(({ host, error }) => [host, { kind: 'error', error }])), paint)}`);
  const hosts = unfit.map(({ host }) => host);
  const all = known.answers.hosts;
  const answer = await prompter.choose({
    message: `${some(hosts)} cannot be part of this cluster. What now?`,
    choices: [
      ...(hosts.length < all.length ? [{ value: 'drop', name: `Leave ${hosts.length === 1 ? 'it' : 'them'} out` }] : []),
      { value: 'hosts', name: 'Change the list of hosts' },
      { value: 'stop', name: 'Stop here' },
    ],
  });
  if (answer === back) return back;
  if (answer === 'stop') throw aborted();
  if (answer === 'drop') return { hosts: all.filter((host) => !hosts.includes(keyOf(host))) };
  const changed = await questions.hosts.ask(prompter, all, known);
  return changed === back ? {} : { hosts: changed };
}

function takenError(host: string, traces: ClusterTraces): SlipwayError {
  return new SlipwayError(`${host} is part of a running cluster already: ${describeCluster(traces)}`, {
    code: 'INIT_HOST_TAKEN',
    category: 'refused',
    where: { host },
    hint: `use the cluster file of ${traces.name ?? 'that cluster'}: slipway status shows it, slipway join adds hosts to it, slipway remove takes this one out of it`,
  });
}

/** For non-interactive runs. Throws INIT_HOSTS_FAILED with the hosts' errors, INIT_HOST_TAKEN (refused) or INIT_HOST_TWICE (usage). */
export function refuseFailures(results: ReadonlyMap<string, Seen>): void {
  const errors = [
    ...unknownKeys(results).map(({ host, question }) => unknownKey(host, question)),
    ...[...results.values()].flatMap((result) => (result?.kind === 'error' ? [result.error] : [])),
  ];
  const [first] = errors;
  if (first !== undefined) {
    throw new SlipwayErrors(
      `${errors.length} of ${results.size} hosts cannot be checked; nothing was written`,
      { code: 'INIT_HOSTS_FAILED', category: first.category, hint: 'With --no-connect the file is written without checking the hosts.' },
      errors,
    );
  }
  const unfit = [...takenHosts(results), ...twins(results)].map(({ error }) => error);
  if (unfit.length > 0) throw gatherErrors(unfit, `${unfit.length} hosts cannot be part of this cluster; nothing was written`);
}

function unknownKey(host: string, { type, fingerprint }: UnknownKey['question']): SlipwayError {
  return new SlipwayError(`the host key of ${host} is not known: ${type} ${fingerprint}`, {
    code: 'HOST_KEY_UNKNOWN',
    category: 'unreachable',
    where: { host },
    hint: 'Compare it with the host, then record it in known_hosts (ssh-keyscan), or run slipway init at a terminal.',
  });
}
