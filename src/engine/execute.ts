import { randomBytes } from 'node:crypto';
import pLimit from 'p-limit';
import { isSlipwayError, messageOf } from '../base/errors.ts';
import { groupBy } from '../base/group.ts';
import { quote } from '../base/quote.ts';
import type { Runner } from '../remote/runner.ts';
import type { Delivery } from './actions/artefact.ts';
import { WAITS } from './actions/package.ts';
import { deliveryBatch, readReports, recordScript, stepsBatch, type Batch, type BatchOptions, type PutBack, type Report } from './batch.ts';
import { nameOf, type Emit } from './events.ts';
import { lapsed } from './lock.ts';
import type { LocalHandler, Materials } from './materials.ts';
import { concernOf, laneOf, waitingFor, waitsFor } from './order.ts';
import { hostsOf, type Plan } from './plan.ts';
import { createRelay, type Relay, type Sharing } from './relay.ts';
import { RUN } from './state.ts';
import { OPERATOR, type Action, type LocalAction, type Step, type StepId } from './step.ts';

export interface ExecuteOptions {
  run: string;
  runner(host: string): Promise<Runner>;
  materials: Materials;
  local: Readonly<Record<string, LocalHandler>>;
  emit: Emit;
  /** Aborted by the first Ctrl-C: steps that run are finished, no other is started. */
  stop: AbortSignal;
  /** Writes the file that a script looks for before each step. */
  stopHost(host: string): void;
  /** Throws when what serves on the host may not be replaced now. */
  beforeChange?(host: string): void;
  /** How many hosts receive archives at the same time. */
  uploads?: number;
}

export interface Failure {
  step: Step;
  message: string;
  /** The step's last lines of output. */
  evidence: string;
  /** It had begun: what became of it on the host may be unknown. */
  begun: boolean;
  /** Of a change: what became of what it had replaced. */
  putBack?: PutBack | undefined;
  /** What was thrown, when the script itself did not get to say that it failed. */
  cause?: unknown;
}

/** A step that was never begun though nothing failed that it waits for. */
export interface Unfinished {
  step: Step;
  waitsFor: readonly string[];
}

export interface Outcome {
  failures: readonly Failure[];
  /** Empty unless the plan or the engine is wrong; never of a run that was stopped. */
  unfinished: readonly Unfinished[];
  done: number;
  /** Done, and put back when their change failed. */
  undone: number;
  skipped: number;
  stopped: boolean;
}

interface Rendered {
  batch: Batch;
  /** What it brings, where it brings archives. */
  deliveries?: readonly (Delivery & { path: string })[];
  relay?: Relay | undefined;
  /** Is told how much of them has gone there. */
  onSent?(bytes: number): void;
}

type Status = 'waiting' | 'running' | 'done' | 'undone' | 'failed' | 'skipped';

const EVIDENCE_LINES = 400;

/** The hosts that a step is done for together; none: it is done for one. */
const eachOf = ({ action }: Step): readonly string[] => ('each' in action ? action.each : []);

/** Seconds without a word from a script and without a byte of what it is sent; beside what a step waits for on purpose. */
const SILENCE = 600;
/** Seconds more for a package manager: it says nothing before its end, and may wait for another one or for a slow mirror. */
const PACKAGES = 1800;

/**
 * Runs a plan as a graph. Every host has its lanes; a lane sends all its ready steps as one script. The first failure ends its host and
 * whatever needs the failed step; the other hosts go on. What one host does for another one counts as the other's.
 */
export async function execute(plan: Plan, options: ExecuteOptions): Promise<Outcome> {
  const status = new Map<string, Status>(plan.steps.map((step) => [step.id, 'waiting']));
  const lanes = groupBy(plan.steps, laneOf);
  /** Order within a lane is a promise too: what comes after a step that does not happen does not happen either. */
  const waits = waitsFor(plan.steps);
  const waiting = waitingFor(plan.steps, waits);
  const byConcern = groupBy(plan.steps, concernOf);
  const busy = new Set<string>();
  /** Lanes that may have something to do: at first all, then those of steps that have ended and of steps that waited for them. */
  const awake = new Set(lanes.keys());
  /** Sent to a host, which will tell how it went. */
  const sent = new Set<string>();
  const failures: Failure[] = [];
  const uploadSlots = pLimit(options.uploads ?? 8);
  const running = new Set<Promise<void>>();
  const faults: unknown[] = [];
  let sharing: Promise<{ terms: Sharing; relay: Relay } | undefined> | undefined;

  const concerned = new Map(plan.steps.map((step) => [step.id, concernOf(step)]));

  const set = (step: Step, value: Status): void => {
    status.set(step.id, value);
    if (value === 'running') return;
    for (const each of [step, ...(waiting.get(step.id) ?? [])]) awake.add(laneOf(each));
  };
  const is = (id: string, value: Status): boolean => status.get(id) === value;

  const isLost = (id: string): boolean => is(id, 'failed') || is(id, 'skipped') || is(id, 'undone');
  /** Of the hosts that a step is done for together, those on which nothing failed that it needs. */
  const stillFor = (step: Step): readonly string[] => {
    const lost = step.needs.filter(isLost).map((id) => concerned.get(id));
    return eachOf(step).filter((host) => !lost.includes(host));
  };
  /** What is lost and keeps a step from being done: it may go on without some of the hosts that it is done for together. */
  const lostTo = (step: Step, ids: readonly StepId[]): StepId | undefined => {
    const lost = ids.filter(isLost);
    const spared = lost.length > 0 && stillFor(step).length > 0 ? eachOf(step) : [];
    return lost.find((id) => !spared.includes(concerned.get(id)!));
  };
  const forThoseLeft = (step: Step): Step => ('each' in step.action ? { ...step, action: { ...step.action, each: stillFor(step) } } : step);

  const fail = (step: Step, message: string, { evidence = '', putBack, cause }: Partial<Failure> = {}): void => {
    const begun = is(step.id, 'running');
    set(step, 'failed');
    failures.push({ step, message, evidence, begun, putBack, cause });
    options.emit({ code: 'step.failed', step: nameOf(step), message, evidence });
    skipAfter(step);
  };
  /** Its host does nothing more, and nobody does what waits for it, or for what is skipped with it. */
  const skipAfter = (failed: Step): void => {
    const own = byConcern.get(concernOf(failed))!.filter(({ host }) => host !== OPERATOR);
    const reached = [...own, ...(waiting.get(failed.id) ?? [])];
    for (const step of reached) {
      if (!is(step.id, 'waiting') || sent.has(step.id)) continue;
      const need = lostTo(step, waits.get(step.id)!);
      if (need === undefined && !own.includes(step)) continue;
      set(step, 'skipped');
      options.emit({ code: 'step.skipped', step: nameOf(step), because: need ?? failed.id });
      reached.push(...(waiting.get(step.id) ?? []));
    }
  };

  const ready = (lane: readonly Step[]): Step[] => {
    const batch = new Map<StepId, Step>();
    for (const step of lane.filter(({ id }) => is(id, 'waiting'))) {
      if (!step.needs.every((id) => is(id, 'done') || batch.has(id) || isLost(id)) || lostTo(step, step.needs) !== undefined) break;
      if (step.action.kind === 'local') return batch.size === 0 ? [step] : [...batch.values()];
      batch.set(step.id, step);
    }
    return [...batch.values()];
  };

  /** Steps of one host that go there as one script; while they waited for their turn, some may have been skipped. */
  const runBatch = async (chosen: readonly Step[]): Promise<void> => {
    const steps = chosen.filter((step) => is(step.id, 'waiting')).map(forThoseLeft);
    if (steps.length === 0 || options.stop.aborted) return;
    if (steps[0]!.action.kind === 'local') return runLocal(steps[0]!, steps[0]!.action);
    for (const { id } of steps) sent.add(id);
    await runSteps(steps);
    const failed = steps.find((step) => is(step.id, 'failed'));
    if (steps[0]!.lane === 'delivery') (await sharing)?.relay.ended(steps[0]!.host, { hasFailed: failed !== undefined });
    for (const { id } of steps) sent.delete(id);
    if (failed) skipAfter(failed);
  };

  const runSteps = async (steps: readonly Step[]): Promise<void> => {
    const host = steps[0]!.host;
    const token = randomBytes(9).toString('hex');
    let startedAt = 0;
    let output: string[] = [];
    let toldToStop = false;
    let putBack: PutBack | undefined;
    /** What this script still owes; nothing begins after a step that failed. Archives are unpacked while the next arrives: several may be running. */
    const owed = (): Step[] => {
      const begun = steps.filter((step) => is(step.id, 'running'));
      if (begun.length > 0 || steps.some((step) => is(step.id, 'failed'))) return begun;
      return steps.filter((step) => is(step.id, 'waiting')).slice(0, 1);
    };
    let shown = new Set<string>();
    try {
      const runner = await options.runner(host);
      if (steps.some(({ change }) => change !== undefined)) options.beforeChange?.(host);
      const batchOptions: BatchOptions = { run: options.run, token, bytes: (ref) => options.materials.bytes(ref) };
      const { batch, deliveries, relay, onSent } = await render(steps, batchOptions);
      let gone = 0;
      const count = (bytes: number): void => onSent?.((gone += bytes));
      const hear = (report: Report): void => {
        if (report.kind === 'output') {
          output.push(report.text);
          if (output.length > EVIDENCE_LINES) output.shift();
          const running = steps.find((step) => is(step.id, 'running'));
          if (running && isForReaders(running.action, report.text) && !shown.has(report.text)) {
            shown.add(report.text);
            options.emit({ code: 'step.progress', step: nameOf(running), text: report.text });
          }
          return;
        }
        const step = steps[report.index]!;
        if (report.kind === 'wants') {
          const wanted = deliveries?.[report.index];
          // What cannot be read here ends the script, which says so.
          if (relay && wanted)
            relay
              .supply(host, wanted, { stdin: batch.conversation!, onSent: count })
              .catch((error: Error) => batch.conversation!.destroy(error));
          return;
        }
        if (report.kind === 'started') {
          startedAt = performance.now();
          shown = new Set();
          if (steps[0]!.lane !== 'delivery') output = [];
          set(step, 'running');
          options.emit({ code: 'step.started', step: nameOf(step) });
        } else if (report.kind === 'done') {
          set(step, 'done');
          options.emit({ code: 'step.done', step: nameOf(step), ms: Math.round(performance.now() - startedAt) });
          if (relay && step.lane === 'delivery') count(relay.arrived(host, deliveries![report.index]!));
          // Whoever waits for it does not wait for the rest of its script.
          pump();
        } else if (report.kind === 'undone') {
          set(step, 'undone');
          options.emit({ code: 'step.undone', step: nameOf(step) });
        } else if (report.kind === 'failed') {
          fail(step, `could not ${step.summary}`, { evidence: output.join('\n'), putBack });
          // The next archive may be on its way still.
          relay?.ended(host, { hasFailed: true });
        } else if (report.kind === 'displaced') {
          const cause = lapsed(host);
          fail(step, cause.message, { cause });
        } else if (report.kind === 'stopped') {
          toldToStop = true;
        } else {
          putBack = report.kind;
        }
      };
      const result = await runner.run(batch.script, {
        stdin: batch.stdin,
        silentMs: 1000 * (SILENCE + Math.max(...steps.map(patienceOf))),
        onLine: (line) => readReports(line, token).forEach(hear),
      });
      for (const [index, { path }] of deliveries?.entries() ?? [])
        if (is(steps[index]!.id, 'failed')) await options.materials.doubt?.(path);
      if (owed().length === 0 || (toldToStop && options.stop.aborted)) return;
      if (!toldToStop && (await isTakenOver(host))) throw lapsed(host);
      const message = toldToStop
        ? `${host} received an external request to stop (${RUN}/stop)`
        : `the script ended early (exit code ${result.code})`;
      for (const step of owed()) fail(step, message, { evidence: (output.join('\n') + result.stderr).trim() });
    } catch (error) {
      if (isInterruption(error)) return;
      // What a step said before its connection broke explains nothing. When all had been told by then, nothing is unknown.
      const evidence = isSlipwayError(error) && error.category === 'unreachable' ? '' : output.join('\n');
      for (const step of owed()) fail(step, messageOf(error), { cause: error, evidence });
    }
  };

  /** Whoever takes a host over ends what runs there; a script that is ended can't tell. */
  const isTakenOver = async (host: string): Promise<boolean> => {
    const asked = (await options.runner(host)).run(`[ "$(cat ${RUN}/token)" = ${quote(options.run)} ] || echo other`);
    const { stdout } = await asked.catch(() => ({ stdout: '' }));
    return stdout.trim() === 'other';
  };

  /** Whether somebody let go because the run was stopped: that is no failure, and its steps count as not begun. */
  const isInterruption = (error: unknown): boolean => options.stop.aborted && isSlipwayError(error) && error.category === 'aborted';

  /** Once for a run: hosts that have archives give them to all others. */
  const shared = async (): Promise<{ terms: Sharing; relay: Relay } | undefined> => {
    const terms = await options.materials.sharing?.();
    return terms && { terms, relay: createRelay(terms, options.runner) };
  };

  const render = async (steps: readonly Step[], batchOptions: BatchOptions): Promise<Rendered> => {
    if (steps[0]!.lane !== 'delivery') return { batch: await stepsBatch(steps, batchOptions) };
    const deliveries = await Promise.all(
      steps.map(({ action, host }) => {
        if (action.kind !== 'artefact') throw new Error(`the delivery lane carries artefacts only, not ${action.kind}`);
        return options.materials.archive(action.name, action.version, host);
      }),
    );
    const { terms, relay } = (await (sharing ??= shared())) ?? {};
    const onSent = tellerOf(steps[0]!, sumOf(deliveries));
    const batch = deliveryBatch(steps, deliveries, { ...batchOptions, onSent, giversAuthority: terms?.authorityPem });
    return { batch, deliveries, relay, onSent };
  };

  /** Not of every chunk: with many hosts there are thousands. */
  const tellerOf = ({ host, phase }: Step, size: number): ((sent: number) => void) => {
    let told = 0;
    return (sent) => {
      if (sent < size && sent - told < size / 20) return;
      told = sent;
      options.emit({ code: 'delivery', host, phase, sent, size });
    };
  };

  const runLocal = async (step: Step, { task, parameters }: LocalAction): Promise<void> => {
    const start = performance.now();
    set(step, 'running');
    options.emit({ code: 'step.started', step: nameOf(step) });
    try {
      const { host } = step;
      const handler = options.local[task];
      if (!handler) throw new Error(`the local task ${task} has no handler`);
      if (host !== OPERATOR && (await isTakenOver(host))) throw lapsed(host);
      await handler(parameters, {
        host,
        each: eachOf(step),
        progress: (text) => options.emit({ code: 'step.progress', step: nameOf(step), text }),
        signal: options.stop,
      });
      if (host !== OPERATOR) await (await options.runner(host)).run(recordScript(step, options.run));
      set(step, 'done');
      options.emit({ code: 'step.done', step: nameOf(step), ms: Math.round(performance.now() - start) });
    } catch (error) {
      if (isInterruption(error)) return;
      fail(step, messageOf(error), { cause: error, evidence: isSlipwayError(error) ? (error.evidence ?? '') : '' });
    }
  };

  const pump = (): void => {
    if (options.stop.aborted) return;
    const woken = [...awake];
    awake.clear();
    for (const key of woken) {
      if (busy.has(key)) continue;
      const batch = ready(lanes.get(key)!);
      if (batch.length === 0) continue;
      busy.add(key);
      const work = batch[0]!.lane === 'delivery' ? uploadSlots(() => runBatch(batch)) : runBatch(batch);
      const settled: Promise<void> = work
        .catch((error: unknown) => void faults.push(error))
        .finally(() => {
          busy.delete(key);
          awake.add(key);
          running.delete(settled);
          pump();
        });
      running.add(settled);
    }
  };

  /** Nothing is under way and nothing stopped it: what is left waits for what will never be. */
  const unfinished = (): Unfinished[] => {
    const left = plan.steps.filter((step) => !options.stop.aborted && is(step.id, 'waiting'));
    const found = left.map((step) => ({ step, waitsFor: waits.get(step.id)!.filter((id) => !is(id, 'done')) }));
    for (const { step, waitsFor: ids } of found) {
      set(step, 'failed');
      options.emit({ code: 'step.failed', step: nameOf(step), message: `was never started: it waits for ${ids.join(', ')}`, evidence: '' });
    }
    return found;
  };

  const onStop = (): void => hostsOf(plan).forEach((host) => options.stopHost(host));
  options.stop.addEventListener('abort', onStop, { once: true });
  pump();
  // Also what is added meanwhile.
  for (const work of running) await work;
  options.stop.removeEventListener('abort', onStop);
  await (await sharing)?.relay.close();
  if (faults.length > 0) throw faults[0];
  const left = unfinished();

  const count = (value: Status): number => plan.steps.filter((step) => is(step.id, value)).length;
  return {
    failures,
    unfinished: left,
    done: count('done'),
    undone: count('undone'),
    skipped: plan.steps.length - count('done') - count('undone') - count('failed'),
    stopped: options.stop.aborted,
  };
}

const sumOf = (deliveries: readonly { size: number }[]): number => deliveries.reduce((sum, { size }) => sum + size, 0);

/** Seconds that a step may wait on purpose; what is put back is waited for as the change was. */
function patienceOf({ action, change }: Step): number {
  if (action.kind === 'package') return PACKAGES;
  const once = action.kind === 'wait' || action.kind === 'script' ? (action.timeoutSeconds ?? 0) : 0;
  return change === undefined ? once : 2 * once;
}

/** Whether somebody who waits for the step wants to read this line of it at once. */
const isForReaders = (action: Action, text: string): boolean =>
  action.kind === 'package' ? text.startsWith(WAITS) : action.kind === 'script' && action.progress === true && text !== '';
