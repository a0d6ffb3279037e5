import { randomBytes } from 'node:crypto';
import pLimit from 'p-limit';
import { isSlipwayError, messageOf } from '../base/errors.ts';
import { groupBy } from '../base/group.ts';
import { quote } from '../base/quote.ts';
import type { Runner } from '../remote/runner.ts';
import type { Delivery } from './actions/artifact.ts';
import { WAITS } from './actions/package.ts';
import {
  deliveryBatch,
  readReports,
  recordScript,
  stepsBatch,
  type Batch,
  type BatchOptions,
  type RollbackResult,
  type Report,
} from './batch.ts';
import { nameOf, type Emit } from './events.ts';
import { lapsed } from './lock.ts';
import type { LocalHandler, Materials } from './materials.ts';
import { concernOf, laneOf, dependentsOf, waitsFor } from './order.ts';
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
  /** Aborted by the first Ctrl-C: running steps finish, and no new step starts. */
  stop: AbortSignal;
  /** Writes the stop file that a script checks before each step. */
  stopHost(host: string): void;
  /** Throws when the host's running components must not be replaced now. */
  beforeChange?(host: string): void;
  /** How many hosts receive archives at the same time. */
  uploads?: number;
}

export interface Failure {
  step: Step;
  message: string;
  /** The step's last lines of output. */
  evidence: string;
  /** The step had started, so its result on the host may be unknown. */
  begun: boolean;
  /** For a step of a change: the result of the rollback. */
  putBack?: RollbackResult | undefined;
  /** The thrown error, when the script did not report the failure itself. */
  cause?: unknown;
}

/** A step that never started, although none of its prerequisites failed. */
export interface Unfinished {
  step: Step;
  waitsFor: readonly string[];
}

export interface Outcome {
  failures: readonly Failure[];
  /** Empty unless the plan or the engine has a bug. Always empty for an interrupted run. */
  unfinished: readonly Unfinished[];
  done: number;
  /** Steps that completed and were rolled back when their change failed. */
  undone: number;
  skipped: number;
  stopped: boolean;
}

interface Rendered {
  batch: Batch;
  /** The archives of a delivery batch. */
  deliveries?: readonly (Delivery & { path: string })[];
  relay?: Relay | undefined;
  /** Called with the number of archive bytes that the host has received. */
  onSent?(bytes: number): void;
}

type Status = 'waiting' | 'running' | 'done' | 'undone' | 'failed' | 'skipped';

const EVIDENCE_LINES = 400;

/** The hosts that a multi-host step covers; empty for an ordinary step. */
const eachOf = ({ action }: Step): readonly string[] => ('each' in action ? action.each : []);

/** Idle timeout of a script (no output, no input read), in seconds. A step's own wait time is added to it. */
const SILENCE = 600;
/** Extra idle seconds for a package manager, which prints nothing until it ends and may wait for a lock or a slow mirror. */
const PACKAGES = 1800;

/**
 * Runs a plan as a dependency graph. Each host has several lanes (sequential queues), and a lane sends all its ready steps as one script.
 * The first failure on a host stops that host and everything that depends on the failed step; other hosts continue. A step that one host
 * runs on behalf of another counts as the other host's.
 */
export async function execute(plan: Plan, options: ExecuteOptions): Promise<Outcome> {
  const status = new Map<string, Status>(plan.steps.map((step) => [step.id, 'waiting']));
  const lanes = groupBy(plan.steps, laneOf);
  /** Lane order is a dependency too: when a step does not run, neither do the later steps of its lane. */
  const waits = waitsFor(plan.steps);
  const waiting = dependentsOf(plan.steps, waits);
  const byConcern = groupBy(plan.steps, concernOf);
  const busy = new Set<string>();
  /** Lanes that may have ready steps: initially all, then the lanes of finished steps and of their dependents. */
  const awake = new Set(lanes.keys());
  /** Steps that were sent to a host, which will report their result. */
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
  /** The hosts of a multi-host step on which none of its prerequisites failed. */
  const stillFor = (step: Step): readonly string[] => {
    const lost = step.needs.filter(isLost).map((id) => concerned.get(id));
    return eachOf(step).filter((host) => !lost.includes(host));
  };
  /** The failed, skipped or rolled-back prerequisite that blocks a step. A multi-host step can continue without some of its hosts. */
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
  /** Skips the remaining steps of the failed step's host, and everything that depends on a failed or skipped step. */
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

  /** Runs steps of one host as one script. Some of them may have been skipped while they were queued. */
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
    let putBack: RollbackResult | undefined;
    /**
     * The steps whose result this script has yet to report; nothing starts after a failed step. Several may be running, because an archive
     * is unpacked while the next arrives.
     */
    const pendingSteps = (): Step[] => {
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
          // A local read error ends the script, which reports it.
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
          // Start dependent steps now, without waiting for the rest of this script.
          pump();
        } else if (report.kind === 'undone') {
          set(step, 'undone');
          options.emit({ code: 'step.undone', step: nameOf(step) });
        } else if (report.kind === 'failed') {
          fail(step, `could not ${step.summary}`, { evidence: output.join('\n'), putBack });
          // The next archive may still be in transit.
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
      if (pendingSteps().length === 0 || (toldToStop && options.stop.aborted)) return;
      if (!toldToStop && (await isTakenOver(host).catch(() => false))) throw lapsed(host);
      const message = toldToStop
        ? `${host} received an external request to stop (${RUN}/stop)`
        : `the script ended early (exit code ${result.code})`;
      for (const step of pendingSteps()) fail(step, message, { evidence: (output.join('\n') + result.stderr).trim() });
    } catch (error) {
      if (isInterruption(error)) return;
      // Output from before a lost connection does not explain the loss. If every step had already reported, nothing fails.
      const evidence = isSlipwayError(error) && error.category === 'unreachable' ? '' : output.join('\n');
      for (const step of pendingSteps()) fail(step, messageOf(error), { cause: error, evidence });
    }
  };

  /** Whether another run has taken over the host's lock. That run kills this run's scripts, so they cannot report it themselves. */
  const isTakenOver = async (host: string): Promise<boolean> => {
    const { stdout } = await (await options.runner(host)).run(`[ "$(cat ${RUN}/token)" = ${quote(options.run)} ] || echo other`);
    return stdout.trim() === 'other';
  };

  /** Whether the error comes from interrupting the run. That is not a failure, and the steps count as not started. */
  const isInterruption = (error: unknown): boolean => options.stop.aborted && isSlipwayError(error) && error.category === 'aborted';

  /** Creates the relay, once per run, through which hosts pass archives to each other. */
  const shared = async (): Promise<{ terms: Sharing; relay: Relay } | undefined> => {
    const terms = await options.materials.sharing?.();
    return terms && { terms, relay: createRelay(terms, options.runner) };
  };

  const render = async (steps: readonly Step[], batchOptions: BatchOptions): Promise<Rendered> => {
    if (steps[0]!.lane !== 'delivery') return { batch: await stepsBatch(steps, batchOptions) };
    const deliveries = await Promise.all(
      steps.map(({ action, host }) => {
        if (action.kind !== 'artefact') throw new Error(`the delivery lane carries artifacts only, not ${action.kind}`);
        return options.materials.archive(action.name, action.version, host);
      }),
    );
    const { terms, relay } = (await (sharing ??= shared())) ?? {};
    const onSent = tellerOf(steps[0]!, sumOf(deliveries));
    const batch = deliveryBatch(steps, deliveries, { ...batchOptions, onSent, relayCa: terms?.caPem });
    return { batch, deliveries, relay, onSent };
  };

  /** Throttles delivery events: with many hosts there are thousands of chunks. */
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
        connect: () => options.runner(host),
        each: eachOf(step),
        progress: (text) => options.emit({ code: 'step.progress', step: nameOf(step), text }),
        warn: (message, hint) => options.emit({ code: 'warning', message, hint }),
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

  /** Called when nothing is running. Unless the run was interrupted, steps that are still waiting can never start. */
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
  // The loop also visits work that is added while it waits.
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

/** Seconds that a step may deliberately wait. Doubled in a change, because a rollback waits as long again. */
function patienceOf({ action, change }: Step): number {
  if (action.kind === 'package') return PACKAGES;
  const once = action.kind === 'wait' || action.kind === 'script' ? (action.timeoutSeconds ?? 0) : 0;
  return change === undefined ? once : 2 * once;
}

/** Whether this line of a step's output is shown immediately as progress. */
const isForReaders = (action: Action, text: string): boolean =>
  action.kind === 'package' ? text.startsWith(WAITS) : action.kind === 'script' && action.progress === true && text !== '';
