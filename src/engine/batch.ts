import { PassThrough } from 'node:stream';
import { bug } from '../base/errors.ts';
import { ownVersion } from '../base/package-root.ts';
import { sh, type Shell } from '../base/quote.ts';
import { scriptOf } from '../base/scripts.ts';
import type { RunOptions } from '../remote/runner.ts';
import { receive, type Delivery } from './actions/artefact.ts';
import { claimsOf, functionsFor, shellFor } from './actions/index.ts';
import { piecesOf } from './archives.ts';
import { armRollback, rollbackFunctions } from './boot-rollback.ts';
import { wantedDigest } from './plan.ts';
import { obtaining } from './relay.ts';
import { INCOMING, KEPT, NEVER, OPT, RECORD, RUN, VAR } from './state.ts';
import type { Content, ScriptAction, Step, WaitAction } from './step.ts';

/** One script for several steps of a host, and what it reads. */
export interface Batch {
  script: Shell;
  stdin: NonNullable<RunOptions['stdin']>;
  /** Where its hosts may give archives to each other: the host says which it wants, and is answered here. */
  conversation?: PassThrough;
}

export interface BatchOptions {
  run: string;
  /** Marks the lines that report; everything else is output of the step. */
  token: string;
  /** See Materials.bytes. */
  bytes(ref: string): Promise<Buffer | undefined>;
  /** Whoever vouches for hosts that give others their archives; undefined: none does. */
  giversAuthority?: string | undefined;
}

/**
 * How what a change had replaced is after its step failed: nothing had been restarted; it serves as before; it does not serve either; systemd does not start
 * it; it could not be put back; it was not, because what runs cannot be spared.
 */
const PUT_BACK = ['untouched', 'serving', 'broken', 'unstartable', 'irreversible', 'indispensable'] as const;
export type PutBack = (typeof PUT_BACK)[number];

const REPORTED = ['started', 'done', 'failed', 'undone', ...PUT_BACK, 'stopped', 'displaced', 'wants'] as const;
const REPORT = new RegExp(`^@\\S+ (${REPORTED.join('|')}) (\\d+)$`);

/** What a line of a batch's output says. */
export type Report = { kind: (typeof REPORTED)[number]; index: number } | { kind: 'output'; text: string };

/** What every script of steps begins with. */
const prelude = ({ run, token }: Pick<BatchOptions, 'run' | 'token'>, waitFor: boolean): Shell =>
  scriptOf('engine/steps', { TOKEN: token, ID: run, WAIT: waitFor ? 'wait' : 'end', RUN, VAR, OPT, RECORD, VERSION: ownVersion() });

/** What a step may replace: kept for the case that the change fails. */
function keep({ action }: Step): string {
  return action.kind === 'file' || action.kind === 'link' ? sh`s_keep ${action.path}\n` : '';
}

const indispensableOf = ({ indispensable }: WaitAction): Shell | undefined =>
  indispensable === undefined ? undefined : sh`s_is_due ${indispensable.unit} || exit 1\n` + indispensable.condition;

/** Opens a change: what change.sh wants to know of its gates, and what they compare with. What cannot be noted is no reason not to begin. */
function opening(change: readonly Step[], index: number): string {
  const gates = change.flatMap(({ action }) => (action.kind === 'wait' ? [action] : []));
  const units = new Set(change.flatMap(({ action }) => (action.kind === 'unit' ? [action.name, ...(action.clients ?? [])] : [])));
  const apart = (text: Shell | undefined): Shell[] => (text === undefined ? [] : [`( ${text}\n)`]);
  const tooLate: Shell = `s_irreversible() { ${['false', ...gates.flatMap(({ irreversible }) => apart(irreversible))].join(' || ')}; }`;
  return [
    '',
    `s_again() { ${['true', ...gates.flatMap((gate) => apart(shellFor(gate, [])))].join(' && ')}; }`,
    tooLate,
    `s_indispensable() { ${['false', ...gates.flatMap((gate) => apart(indispensableOf(gate)))].join(' || ')}; }`,
    sh`s_open ${index} ${change[0]!.change!} ${[...units]}`,
    sh`s_recall ${change.map(({ id }) => id)}`,
    armRollback(tooLate),
    ...gates.flatMap(({ before }) => apart(before)).map((noting: Shell) => `${noting} </dev/null >/dev/null 2>&1`),
    '',
  ].join('\n');
}

/** Before the first of some steps in a row that only make paths: each would wait for the disk by itself. */
function claiming(steps: readonly Step[], index: number): Shell {
  const claimsAt = (at: number): readonly string[] | undefined => steps[at] && claimsOf(steps[at].action);
  if (claimsAt(index - 1) !== undefined) return '';
  const paths: string[] = [];
  for (let at = index; claimsAt(at) !== undefined; at++) paths.push(...claimsAt(at)!);
  return paths.length < 2 ? '' : sh`claim ${paths}\n`;
}

/** Steps of all lanes but delivery: run in order, stop at the first failure. */
export async function stepsBatch(steps: readonly Step[], options: BatchOptions): Promise<Batch> {
  const stdin: Buffer[] = [];
  let text = '';
  for (const [index, step] of steps.entries()) {
    const bytes = await bytesFor(step, options);
    stdin.push(...bytes);
    const { change } = step;
    if (change !== undefined && steps[index - 1]?.change !== change) {
      const all = steps.filter((each) => each.change === change);
      text += opening(all, index);
    }
    const shell = (change === undefined ? '' : keep(step)) + shellFor(step.action, bytes) + forgetting(step);
    text += `\ns_begin ${index} ${sh`${step.id}`}\n${claiming(steps, index)}( set -e\n${shell}\n)${bytes.length === 0 ? ' </dev/null' : ''}\ns_end ${index} $? ${sh`${step.id} ${wantedDigest(step)}`}\n`;
    if (change !== undefined && steps[index + 1]?.change !== change) text += 's_close\n';
  }
  const input = Buffer.concat(stdin);
  const changing = steps.some(({ change }) => change !== undefined);
  const script = [
    prelude(options, changing || steps.some((step) => step.action.kind === 'package')),
    ...(changing ? [rollbackFunctions(), scriptOf('engine/change', { KEPT, RECORD, NEVER })] : []),
    ...functionsFor(steps.map(({ action }) => action)),
    ...(stdin.length === 0 ? [] : [scriptOf('engine/input', { RUN, BYTES: input.length })]),
    text,
  ];
  return { script: script.join(''), stdin: input };
}

/** Adds a step that ran on the operator's machine to its host's record. */
export const recordScript = (step: Step, run: string): Shell =>
  `${prelude({ run, token: 'record' }, false)}${forgetting(step)}\n${sh`s_end 0 0 ${step.id} ${wantedDigest(step)}`}\n`;

export interface DeliveryOptions extends BatchOptions {
  /** Is told how many bytes were taken from the archives. */
  onSent(bytes: number): void;
}

/** Bytes of an archive that are read and sent at once. */
const AT_ONCE = 512 << 10;

/** Artefacts: one stream of archives, each unpacked while the next arrives. */
export function deliveryBatch(
  steps: readonly Step[],
  deliveries: readonly (Delivery & { path: string })[],
  options: DeliveryOptions,
): Batch {
  const { giversAuthority } = options;
  let text = prelude(options, false) + obtaining(giversAuthority) + scriptOf('engine/delivery', { OPT, INCOMING });
  for (const [index, step] of steps.entries()) {
    text += sh`\ns_begin ${index} ${step.id}\n` + claiming(steps, index);
    text += receive(deliveries[index]!, [index, step.id, wantedDigest(step)]);
  }
  text += '\nwait\n';
  if (giversAuthority !== undefined) {
    const conversation = new PassThrough();
    // A script may end before it has read all that it wanted.
    conversation.on('error', () => {});
    return { script: text, stdin: conversation, conversation };
  }
  function* archives(): Generator<Buffer> {
    const memory = Buffer.allocUnsafe(AT_ONCE);
    let sent = 0;
    for (const { path } of deliveries)
      for (const chunk of piecesOf(path, memory)) {
        yield chunk;
        options.onSent((sent += chunk.length));
      }
  }
  return { script: text, stdin: archives() };
}

/** Reads one line of a batch's output. A report ends a line, which output without a final newline has begun. */
export function readReports(line: string, token: string): Report[] {
  const at = line.lastIndexOf(`@${token} `);
  const match = at >= 0 && REPORT.exec(line.slice(at));
  if (!match) return [{ kind: 'output', text: line }];
  const report: Report = { kind: match[1] as 'started', index: Number(match[2]) };
  return at === 0 ? [report] : [{ kind: 'output', text: line.slice(0, at) }, report];
}

/** What a step reads, in order. A file whose bytes only its host has reads nothing. */
async function bytesFor({ action }: Step, options: BatchOptions): Promise<Buffer[]> {
  const contents: Content[] =
    action.kind === 'file' ? [action.content] : action.kind === 'script' ? (action.stdin ?? []).map((ref) => ({ ref })) : [];
  const bytes = await Promise.all(
    contents.map(async (content) => ('text' in content ? Buffer.from(content.text) : options.bytes(content.ref))),
  );
  const found = bytes.filter((each) => each !== undefined);
  if (found.length < bytes.length && action.kind !== 'file')
    throw bug(`nobody has the bytes of ${(action as ScriptAction).stdin!.join(', ')}`);
  return found;
}

const forgetting = ({ undoes = [] }: Step): Shell => (undoes.length === 0 ? '' : sh`\nprintf ${`${NEVER} %s\\n`} ${undoes} >>${RECORD}`);
