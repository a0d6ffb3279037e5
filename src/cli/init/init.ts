import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { resolve } from 'node:path';
import { isSlipwayError, SlipwayError } from '../../base/errors.ts';
import { andMore } from '../../base/words.ts';
import { stateDirectory } from '../../pki/state.ts';
import { aborted, back, terminalPrompter, type Back, type Live, type Prompter } from '../ask/prompter.ts';
import { secretFromEnvironment } from '../ask/prompts.ts';
import type { Io } from '../io.ts';
import { errorText } from '../result/error-text.ts';
import { exitCodes } from '../result/exit-code.ts';
import { nextCommand } from '../result/next-command.ts';
import { painter } from '../style.ts';
import type { Answers, Known } from './answers.ts';
import { backupFromFlags } from './backup-question.ts';
import { connectable, draftCluster, draftText } from './draft.ts';
import { findingsText, hostsText, liveText } from './hosts-text.ts';
import { keyOf, withSharedLogin } from './hosts-input.ts';
import { interview, settle } from './interview.ts';
import { type Judge, judgeByPreflight } from './judge.ts';
import { savedAnswersFor, type Kept } from './saved-answers.ts';
import { type Confidence, fixHosts, refuseFailures, forgetSecret, secretOf } from './fix-hosts.ts';
import { checkFlags, hostsFromFlags, type InitOptions, unanswerable } from './options.ts';
import { type Probe, sshProbe } from './probe.ts';
import { differencesText, replacedAddresses, rolesText, unknownLogin } from './report.ts';
import { checkControlPlanes } from './roles.ts';
import { createSurvey, type Survey } from './survey.ts';
import type { Wizard } from './wizard.ts';
import { checkCanWrite, writeDraft } from './write.ts';

export type { InitOptions } from './options.ts';

/** Dependencies that tests, and commands that continue after the wizard, can supply. */
export interface InitParts {
  prompter?: Prompter | undefined;
  probe?: Probe | undefined;
  judge?: Judge | undefined;
  /** Without it, the wizard only prints the commands to run next. */
  next?: Next | undefined;
}

export interface Next {
  /** Runs the follow-up command, whose exit code becomes that of the wizard. */
  run(verb: 'plan' | 'apply', file: string, confided: Io['confided']): Promise<number>;
  /** The command that the user started with. It runs without another prompt, unless the hosts must be fixed first. */
  wanted?: 'apply' | undefined;
}

/**
 * The setup wizard. It asks for hosts, checks them in the background during the next questions, suggests the other answers, and writes a
 * cluster file. With `yes` it does not prompt. Resolves with the exit code. Throws SlipwayError: ABORTED on Ctrl-C, QUESTION_UNANSWERABLE
 * and other usage errors, and the hosts' errors if it cannot prompt about them.
 */
export async function runInit(options: InitOptions, io: Io, parts: InitParts = {}): Promise<number> {
  checkFlags(options);
  // Checked before the first question is asked.
  backupFromFlags(options);
  const wizard: Wizard = {
    options,
    io,
    paint: painter(io.color.stderr),
    say: (text) => void io.stderr.write(`${text}\n`),
    home: io.env['HOME'] ?? homedir(),
    file: options.file === '-' ? resolve('cluster.yaml') : resolve(options.file),
  };
  const { differences = [] } = hostsFromFlags(options, wizard.home) ?? {};
  if (differences.length > 0) wizard.say(`${differencesText(differences)}\n`);
  const asks = io.interactive && options.input && !options.yes;
  const stop = new AbortController();
  const forget = io.onInterrupt(() => stop.abort());
  const confidence: Confidence = { accepted: new Set(), secrets: new Map(), unseen: new Set(), single: new Set() };
  const survey = createSurvey({
    probe: options.connect === false ? async () => {} : (parts.probe ?? sshProbe),
    signal: stop.signal,
    accepted: confidence.accepted,
    secret: (question) => secretOf(confidence, question, secretFromEnvironment(io, question.kind)),
    refused: (question) => forgetSecret(confidence, question),
  });
  try {
    const judge = parts.judge ?? judgeByPreflight;
    if (!asks) return await withoutPrompts(wizard, { survey, judge });
    const live: Live = {
      text: (room) => (options.connect === false ? '' : liveText(survey.results(), { ...room, paint: wizard.paint })),
      onChange: survey.onChange,
    };
    const prompter = parts.prompter ?? terminalPrompter(io, { paint: wizard.paint, live });
    return await withPrompts(wizard, { prompter, survey, confidence, judge, next: parts.next });
  } finally {
    stop.abort();
    forget();
    // The signal closes the connections that are still open. Their errors no longer matter.
    await survey.settled().catch(() => {});
  }
}

/** The facts and logins gathered from the hosts so far. */
function learnedBy(survey: Survey): Pick<Known, 'facts' | 'logins'> {
  const reached = [...survey.results()].flatMap(([key, result]) => (result?.kind === 'facts' ? [{ key, ...result }] : []));
  return { facts: new Map(reached.map(({ key, facts }) => [key, facts])), logins: new Map(reached.map(({ key, user }) => [key, user])) };
}

async function withoutPrompts(wizard: Wizard, { survey, judge }: { survey: Survey; judge: Judge }): Promise<number> {
  const { options, paint, say } = wizard;
  const known = () => ({ ...wizard, ...learnedBy(survey) });
  const { answers, complete } = settle({}, known());
  if (complete) checkControlPlanes(answers.hosts, options.controlPlanes);
  const missing = [...(complete ? [] : ['--host']), ...(options.yes ? [] : ['--yes'])];
  if (missing.length > 0) throw unanswerable(missing);
  await checkCanWrite(wizard, undefined);
  if (options.connect !== false) {
    survey.follow(connectable({ ...known(), answers }));
    await survey.settled();
    refuseFailures(survey.results());
    say(`${hostsText(survey.results(), paint)}\n`);
  }
  const draft = { ...known(), answers: settle(withSharedLogin(answers.hosts) ?? {}, known()).answers };
  const { text, blocked } = remarksOn(draft, { judge, paint });
  say(text);
  return finish(wizard, { draft, blocked });
}

interface Parts {
  prompter: Prompter;
  survey: Survey;
  confidence: Confidence;
  judge: Judge;
  next: Next | undefined;
}

async function withPrompts(wizard: Wizard, { prompter, survey, confidence, judge, next }: Parts): Promise<number> {
  const { options, paint, say } = wizard;
  await checkCanWrite(wizard, prompter);
  const kept = savedAnswersFor(wizard);
  let said = await resumeAnswers(kept, { prompter, say });
  const connects = options.connect !== false;
  const follow = (now: Partial<Answers>): void => {
    const { answers, complete } = settle(now, known());
    if (connects && complete) survey.follow(connectable({ ...known(), answers }));
  };
  const known = (): Omit<Known, 'answers'> => ({
    ...wizard,
    ...learnedBy(survey),
    typed: (hosts) => {
      if (hosts.length > 0) follow({ ...said, hosts });
    },
  });
  follow(said);
  try {
    const answers = await interview({
      prompter,
      said,
      known,
      onAnswer(now) {
        said = now;
        kept.write(now);
        follow(now);
      },
      settleHosts: async (now) =>
        (connects ? await fixHosts({ prompter, survey, confidence, known: { ...known(), answers: now }, say, paint }) : undefined) ??
        withSharedLogin(now.hosts),
      review(now) {
        const found = connects ? `\n${hostsText(survey.results(), paint)}\n` : '';
        try {
          // --control-planes applies until the user picks the control planes.
          if (now.controlPlanes !== said.controlPlanes) checkControlPlanes(now.hosts, options.controlPlanes);
          const draft = { ...known(), answers: now };
          return { text: `${found}${remarksOn(draft, { judge, paint }).text}`, file: draftText(draft) };
        } catch (error) {
          if (!isSlipwayError(error) || error.category !== 'usage') throw error;
          return { text: `${found}\n${errorText(error, paint)}`, file: undefined };
        }
      },
      say,
      show: (text) => void wizard.io.stderr.write(text),
      finish: `Yes: write ${options.file === '-' ? 'it' : options.file}`,
    });
    const draft = { ...known(), answers };
    const confided = secretsForNextCommand(confidence, draft, wizard.io);
    return await finish(wizard, { draft, blocked: remarksOn(draft, { judge, paint }).blocked, prompter, next, confided });
  } catch (error) {
    if (!isSlipwayError(error) || error.code !== 'ABORTED' || Object.keys(kept.read()).length === 0) throw error;
    throw aborted(error, 'your answers are kept: run the same command to resume');
  }
}

/** The saved answers of an interrupted wizard, if the user wants to resume with them. */
async function resumeAnswers(kept: Kept, { prompter, say }: { prompter: Prompter; say: Wizard['say'] }): Promise<Partial<Answers>> {
  const said = kept.read();
  if (Object.keys(said).length === 0) return {};
  const { hosts } = said;
  say(
    hosts === undefined
      ? 'Your previous answers were saved.'
      : `Last time you entered ${hosts.length === 1 ? 'one host' : `${hosts.length} hosts`}: ${andMore(hosts.map(keyOf), 20)}`,
  );
  // Escape asks again: there is no previous question, and only an explicit "no" discards the answers.
  let goesOn: boolean | Back = back;
  while (goesOn === back) goesOn = await prompter.confirm({ message: 'Continue from there?', default: true });
  if (goesOn) return said;
  kept.forget();
  return {};
}

/**
 * Passes typed secrets to the follow-up command, in which hosts have their names from the cluster file. Each host gets only the secret that
 * worked for it.
 */
function secretsForNextCommand(confidence: Confidence, draft: Known, io: Io): Io['confided'] {
  if ([...confidence.secrets.values()].every((secret) => secret === undefined)) return undefined;
  const keys = new Map(draftCluster(draft).cluster.hosts.map(({ name }, i) => [name, keyOf(draft.answers.hosts[i]!)]));
  return ({ kind, subject, host }) => {
    // A jump host is not among the cluster's hosts, so it has no key.
    const key = kind === 'jump-password' ? undefined : keys.get(host);
    if (kind === 'answer' || (key !== undefined && !draft.facts.has(key))) return undefined;
    const then = key === undefined || kind === 'passphrase' ? subject : `${subject.slice(0, -host.length)}${key}`;
    return secretOf(confidence, { kind, subject: then, host }, secretFromEnvironment(io, kind));
  };
}

/** The roles, warnings and preflight findings for the draft, and whether an error blocks the installation. */
function remarksOn(draft: Known, { judge, paint }: { judge: Judge; paint: Wizard['paint'] }): { text: string; blocked: boolean } {
  const { cluster, warnings } = draftCluster(draft);
  const facts = Object.fromEntries(
    cluster.hosts.flatMap(({ name }, i) => {
      const own = draft.facts.get(keyOf(draft.answers.hosts[i]!));
      return own === undefined ? [] : [[name, own]];
    }),
  );
  const findings = judge(cluster, facts);
  const lines = [
    rolesText(draft),
    ...[...warnings, ...inheritedKeys(draft), ...replacedAddresses(draft, cluster), ...unknownLogin(cluster)].map(
      ({ message, hint }) =>
        `${paint('yellow', 'warning')} ${message}${hint === undefined ? '' : `\n    ${paint('cyan', 'next:')} ${hint}`}`,
    ),
    ...(findings.length === 0 ? [] : [findingsText(findings, paint)]),
  ];
  return { text: `${lines.join('\n')}\n`, blocked: findings.some(({ severity }) => severity === 'error') };
}

/** Warns about an existing state directory. Only the cluster name identifies it, so a new cluster would reuse its keys. */
function inheritedKeys({ file, answers: { name } }: Known): { message: string; hint: string }[] {
  const directory = stateDirectory(file, name);
  if (!existsSync(directory)) return [];
  const hint = 'If they belong to another running cluster, give this one another name.';
  return [{ message: `${directory} already exists: the cluster will use the CAs and keys in it`, hint }];
}

interface Finish {
  draft: Known;
  /** Whether something must be fixed on the hosts before installing. */
  blocked: boolean;
  prompter?: Prompter;
  next?: Next | undefined;
  confided?: Io['confided'];
}

/** Writes the file, then runs the next command if the user chooses one, or else prints it. */
async function finish(wizard: Wizard, { draft, blocked, prompter, next, confided }: Finish): Promise<number> {
  const { options, say } = wizard;
  await writeDraft(wizard, draftText(draft));
  savedAnswersFor(wizard).forget();
  if (options.file === '-') return exitCodes.ok;
  say(`Wrote ${options.file}.`);
  const command = (verb: string): string => nextCommand([verb], { file: options.file });
  const onward = `${command('plan')} shows what would be done; ${command('apply')} does it`;
  if (blocked) say('Fix the errors above on the hosts before installing.');
  if (prompter !== undefined && next !== undefined) {
    if (next.wanted !== undefined && !blocked) return next.run(next.wanted, options.file, confided);
    const verb = await prompter
      .choose({
        message: 'What now?',
        choices: [
          { value: 'plan', name: command('plan'), description: 'Shows what would be done to the hosts, and changes nothing.' },
          { value: 'apply', name: command('apply'), description: 'Shows the plan, asks, and installs the cluster.' },
          { value: 'nothing', name: 'Nothing now' },
        ],
        default: 'plan',
      })
      .catch((error: unknown) => {
        if (!isSlipwayError(error) || error.code !== 'ABORTED') throw error;
        throw new SlipwayError(`${options.file} is written; no host was changed`, {
          code: 'ABORTED',
          category: 'aborted',
          cause: error,
          hint: onward,
        });
      });
    if (verb === 'plan' || verb === 'apply') return next.run(verb, options.file, confided);
    if (verb === back) return exitCodes.ok;
  }
  say(`Next: ${onward}.`);
  return exitCodes.ok;
}
