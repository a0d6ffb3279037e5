import { PassThrough } from 'node:stream';
import { bug } from '../base/errors.ts';
import { ownVersion } from '../base/package-root.ts';
import { sh, type Shell } from '../base/quote.ts';
import { scriptOf } from '../base/scripts.ts';
import type { RunOptions } from '../remote/runner.ts';
import { receive, type Delivery } from './actions/artifact.ts';
import { claimsOf, functionsFor, shellFor } from './actions/index.ts';
import { piecesOf } from './archives.ts';
import { armRollback, rollbackFunctions } from './boot-rollback.ts';
import { wantedDigest } from './plan.ts';
import { obtaining } from './relay.ts';
import { INCOMING, KEPT, NEVER, OPT, RECORD, RUN, VAR } from './state.ts';
import type { Content, ScriptAction, Step, WaitAction } from './step.ts';

/** One script that runs several steps on a host, and its input. */
export interface Batch {
  script: Shell;
  stdin: NonNullable<RunOptions['stdin']>;
  /** Set when hosts may relay archives to each other: the host requests an archive, and the reply is written to this stream. */
  conversation?: PassThrough;
}

export interface BatchOptions {
  run: string;
  /** Marks status lines; all other lines are output of the step. */
  token: string;
  /** See Materials.bytes. */
  bytes(ref: string): Promise<Buffer | undefined>;
  /** The CA certificate for hosts that serve archives to others; undefined when relaying is off. */
  relayCa?: string | undefined;
}

/**
 * The result of rolling back a failed change.
 * - untouched: nothing had been restarted.
 * - serving: the previous version is healthy again.
 * - broken: the previous version is unhealthy too.
 * - unstartable: systemd cannot start the previous version.
 * - irreversible: a rollback was not possible.
 * - indispensable: the rollback was skipped, because the running process must not be stopped.
 */
const ROLLBACK_RESULTS = ['untouched', 'serving', 'broken', 'unstartable', 'irreversible', 'indispensable'] as const;
export type RollbackResult = (typeof ROLLBACK_RESULTS)[number];

const REPORTED = ['started', 'done', 'failed', 'undone', ...ROLLBACK_RESULTS, 'stopped', 'displaced', 'wants'] as const;
const REPORT = new RegExp(`^@\\S+ (${REPORTED.join('|')}) (\\d+)$`);

/** A parsed line of a batch's output. */
export type Report = { kind: (typeof REPORTED)[number]; index: number } | { kind: 'output'; text: string };

/** The common beginning of every step script. */
const prelude = ({ run, token }: Pick<BatchOptions, 'run' | 'token'>, waitFor: boolean): Shell =>
  scriptOf('engine/steps', { TOKEN: token, ID: run, WAIT: waitFor ? 'wait' : 'end', RUN, VAR, OPT, RECORD, VERSION: ownVersion() });

/** Saves the path that a step may replace, for rollback. */
function keep({ action }: Step): string {
  return action.kind === 'file' || action.kind === 'link' ? sh`s_keep ${action.path}\n` : '';
}

const indispensableOf = ({ indispensable }: WaitAction): Shell | undefined =>
  indispensable === undefined ? undefined : sh`s_is_due ${indispensable.unit} || exit 1\n` + indispensable.condition;

/**
 * Opens a change: defines the health check functions that change.sh calls, and records their baseline. A failure to record the baseline
 * does not stop the change.
 */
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

/** Claims the paths of consecutive path-creating steps at once, before the first of them, to avoid one disk sync per step. */
function claiming(steps: readonly Step[], index: number): Shell {
  const claimsAt = (at: number): readonly string[] | undefined => steps[at] && claimsOf(steps[at].action);
  if (claimsAt(index - 1) !== undefined) return '';
  const paths: string[] = [];
  for (let at = index; claimsAt(at) !== undefined; at++) paths.push(...claimsAt(at)!);
  return paths.length < 2 ? '' : sh`claim ${paths}\n`;
}

/** Builds the batch for any lane except delivery. Its steps run in order and stop at the first failure. */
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
  /** Called with the total number of archive bytes sent so far. */
  onSent(bytes: number): void;
}

/** Bytes of an archive that are read and sent at once. */
const AT_ONCE = 512 << 10;

/** Builds the batch for artifacts: one stream of archives, each unpacked while the next arrives. */
export function deliveryBatch(
  steps: readonly Step[],
  deliveries: readonly (Delivery & { path: string })[],
  options: DeliveryOptions,
): Batch {
  const { relayCa } = options;
  let text = prelude(options, false) + obtaining(relayCa) + scriptOf('engine/delivery', { OPT, INCOMING });
  for (const [index, step] of steps.entries()) {
    text += sh`\ns_begin ${index} ${step.id}\n` + claiming(steps, index);
    text += receive(deliveries[index]!, [index, step.id, wantedDigest(step)]);
  }
  text += '\nwait\n';
  if (relayCa !== undefined) {
    const conversation = new PassThrough();
    // The script may exit before it has read everything it requested.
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

/** Parses one line of a batch's output. A status report may follow step output that had no final newline. */
export function readReports(line: string, token: string): Report[] {
  const at = line.lastIndexOf(`@${token} `);
  const match = at >= 0 && REPORT.exec(line.slice(at));
  if (!match) return [{ kind: 'output', text: line }];
  const report: Report = { kind: match[1] as 'started', index: Number(match[2]) };
  return at === 0 ? [report] : [{ kind: 'output', text: line.slice(0, at) }, report];
}

/** A step's input, in order. A file whose content exists only on the host has none. */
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
