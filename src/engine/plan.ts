import { createHash } from 'node:crypto';
import { sha256Of } from '../base/digest.ts';
import { bug } from '../base/errors.ts';
import { groupBy } from '../base/group.ts';
import { once } from '../base/once.ts';
import { reasonFor } from './actions/index.ts';
import { refuseCircles } from './order.ts';
import type { Phase, Work } from './phase.ts';
import { emptyState, type HostState } from './state.ts';
import { OPERATOR, type Desired, type Step, type StepId } from './step.ts';

/** What will happen, as data: the same list is printed, confirmed, saved and run. */
export interface Plan {
  /** sha256 over the steps: equal plans have equal digests. Computed when it is first read: the steps for hundreds of hosts are tens of megabytes. */
  digest: string;
  /** Those that have steps, in order. */
  phases: readonly Pick<Phase<never>, 'id' | 'title'>[];
  steps: readonly Step[];
}

/** What a phase wants, and why it is not so. */
interface Due {
  desired: Desired;
  phase: string;
  reason: string;
}

/**
 * Asks every phase of a playbook what it wants, and keeps what is not so yet. Pure: the same context gives the same plan.
 * A need on something that is not planned is met, and what that would have waited for is needed instead: order between planned steps does not depend on
 * what lies between them. A need that no phase wants is a bug.
 */
export function makePlan<C>({ phases, skip = [], only }: Work<C>, context: C, states: Readonly<Record<string, HostState>>): Plan {
  const wanted = phases.flatMap((phase) => phase.plan(context).map((desired) => ({ phase: phase.id, desired })));
  const all = byId(wanted.map(({ desired }) => desired));
  const open = wanted.filter(({ phase }) => !skip.includes(phase));
  const due = new Map<StepId, Due>();
  for (const { phase, desired } of open) {
    const reason =
      reasonFor(desired.action, desired.host === OPERATOR ? emptyState : (states[desired.host] ?? emptyState)) ?? desired.found;
    if (reason !== undefined) due.set(desired.id, { desired, phase, reason });
  }
  const wants = only?.(context);
  if (wants) for (const id of leftOut(due, wants)) due.delete(id);
  for (const { phase, desired } of open) {
    const cause = desired.triggeredBy?.find((id) => due.has(id));
    if (cause === undefined || due.has(desired.id) || wants?.(desired) === false) continue;
    due.set(desired.id, { desired, phase, reason: `if needed, after: ${due.get(cause)!.desired.summary}` });
  }
  const accompanied = ({ onlyIfAny }: Desired): boolean => onlyIfAny === undefined || onlyIfAny.some((id) => due.has(id));
  const planned = new Map<StepId, Due>();
  for (const [id, desired] of all) if (due.has(id) && accompanied(desired)) planned.set(id, due.get(id)!);
  const needed = needsAmong(planned, all);
  const steps = changesTogether([...planned.values()].map((one) => stepOf(one, needed(one.desired))));
  refuseCircles(steps);
  const busy = phases.filter((phase) => steps.some((step) => step.phase === phase.id)).map(({ id, title }) => ({ id, title }));
  return planOf(busy, steps);
}

/** Apart from `makePlan`: a getter made there would keep all that was wanted and weighed for as long as the plan lives. */
const planOf = (phases: Plan['phases'], steps: Plan['steps']): Plan => ({
  get digest() {
    return digestOfSteps(steps);
  },
  phases,
  steps,
});

/** Throws BUG when two steps have one name, or a step needs what no phase wants. */
function byId(wanted: readonly Desired[]): Map<StepId, Desired> {
  const known = new Map<StepId, Desired>();
  for (const desired of wanted) {
    if (known.has(desired.id)) throw bug(`two steps are called ${desired.id}`);
    known.set(desired.id, desired);
  }
  for (const { id, needs = [] } of wanted) {
    const unknown = needs.find((need) => !known.has(need));
    if (unknown !== undefined) throw bug(`${id} needs ${unknown}, which no phase wants`);
  }
  return known;
}

const allNeeds = ({ needs = [], after = [] }: Pick<Desired, 'needs' | 'after'>): StepId[] => [...needs, ...after];

/** The planned steps that a step waits for, directly or through steps that are not planned. */
function needsAmong(planned: ReadonlyMap<StepId, Due>, wanted: ReadonlyMap<StepId, Desired>): (desired: Desired) => StepId[] {
  const through = new Map<StepId, readonly StepId[]>();
  const resolve = (id: StepId): readonly StepId[] => {
    if (planned.has(id)) return [id];
    const known = through.get(id);
    if (known) return known;
    through.set(id, []);
    const found = resolveAll(allNeeds(wanted.get(id) ?? {}));
    through.set(id, found);
    return found;
  };
  const resolveAll = (ids: readonly StepId[]): StepId[] => (ids.length === 0 ? [] : [...new Set(ids.flatMap(resolve))]);
  return (desired) => resolveAll(allNeeds(desired));
}

/**
 * The steps of a change stand together, where the first of them stood, and what it replaces comes before what it restarts: whoever restarts a thing
 * meanwhile finds what belongs together, and nothing is restarted twice. The first waits for what any of them needs: nothing is replaced before all of
 * it can be.
 */
function changesTogether(steps: readonly Step[]): Step[] {
  const changes = groupBy(steps, ({ change }) => change);
  return steps.flatMap((step) => {
    if (step.change === undefined) return [step];
    const change = changes.get(step.change)!;
    if (change[0] !== step) return [];
    const [first, ...rest] = [...change.filter(replaces), ...change.filter((each) => !replaces(each))];
    const within = new Set(change.map(({ id }) => id));
    const needs = [...new Set(change.flatMap((each) => each.needs))].filter((id) => !within.has(id));
    return [{ ...first!, needs }, ...rest.map((each) => ({ ...each, needs: [] }))];
  });
}

const replaces = ({ action }: Step): boolean => !['unit', 'script', 'wait'].includes(action.kind);

/** The steps that a playbook leaves alone: those on hosts that it does not want, and what the operator would only do for them. */
function leftOut(due: ReadonlyMap<StepId, Due>, wants: (desired: Desired) => boolean): StepId[] {
  const kept = new Set<StepId>();
  const keep = (desired: Desired): void => {
    if (kept.has(desired.id)) return;
    kept.add(desired.id);
    for (const id of allNeeds(desired)) {
      const needed = due.get(id)?.desired;
      if (needed?.host === OPERATOR) keep(needed);
    }
  };
  for (const { desired } of due.values())
    if (desired.host !== OPERATOR && (desired.onlyIfAny !== undefined || wants(desired))) keep(desired);
  return [...due.keys()].filter((id) => !kept.has(id));
}

/** Without what has only decided whether it is planned. */
function stepOf({ desired, phase, reason }: Due, needs: readonly StepId[]): Step {
  const { after: _, found: __, triggeredBy: ___, drift: ____, onlyIfAny, ...step } = desired;
  return Object.assign(step, { phase, reason, lane: desired.lane ?? 'main', needs }, onlyIfAny && { accompanies: true as const });
}

/** sha256 of its JSON. */
export const digestOf = (value: unknown): string => sha256Of(JSON.stringify(value));

/** The same of a plan's steps, one after the other: their JSON has every script once for each host. */
export const digestOfSteps = once((steps: readonly object[]): string => {
  const hash = createHash('sha256').update('[');
  steps.forEach((step, i) => hash.update(`${i === 0 ? '' : ','}${JSON.stringify(step)}`));
  return hash.update(']').digest('hex');
});

/**
 * Digest of what a step wants, as a host remembers it. What is referred to changes through verbs of its own, and its bytes are not known before
 * they are made; so only that it is wanted counts. How it is brought about does not.
 */
export function wantedDigest({ action, wanted }: { action: Desired['action']; wanted?: string | undefined }): string {
  return wanted ?? digestOfWish(lasting(action));
}

/** 16 hexadecimal digits, as `wanted` of a step has them. */
export const digestOfWish = (wish: unknown): string => digestOf(wish).slice(0, 16);

function lasting(action: Desired['action']): unknown {
  switch (action.kind) {
    case 'file':
      return 'ref' in action.content ? { ...action, content: action.content.ref } : action;
    case 'artefact':
      return { ...action, digest: undefined };
    case 'directory':
      return { ...action, shared: undefined };
    case 'unit':
      return { ...action, clients: undefined };
    case 'script':
      return { ...action, done: action.done && { ...action.done, stamp: undefined } };
    case 'local':
      return { ...action, done: undefined };
    default:
      return action;
  }
}

/** The hosts that a plan has steps on. */
export const hostsOf = ({ steps }: Pick<Plan, 'steps'>): string[] =>
  [...new Set(steps.map(({ host }) => host))].filter((host) => host !== OPERATOR);
