import { createHash } from 'node:crypto';
import { sha256Of } from '../base/digest.ts';
import { bug } from '../base/errors.ts';
import { groupBy } from '../base/group.ts';
import { once } from '../base/once.ts';
import { reasonFor } from './actions/index.ts';
import { assertAcyclic } from './order.ts';
import type { Phase, Work } from './phase.ts';
import { emptyState, type HostState } from './state.ts';
import { OPERATOR, type Desired, type Step, type StepId } from './step.ts';

/** What will happen, as data: the same list is printed, confirmed, saved and run. */
export interface Plan {
  /** sha256 of the steps. Computed on first use, because the steps for hundreds of hosts take tens of megabytes. */
  digest: string;
  /** The phases that have steps, in order. */
  phases: readonly Pick<Phase<never>, 'id' | 'title'>[];
  steps: readonly Step[];
}

/** A desired state that does not hold yet, and the reason. */
interface Due {
  desired: Desired;
  phase: string;
  reason: string;
}

/**
 * Collects the desired state from every phase and keeps what differs from the hosts. Pure: the same context gives the same plan.
 * A dependency on an unplanned step is replaced by that step's own dependencies, so the order of planned steps does not depend on which
 * steps between them are planned. A need that no phase declares is a bug.
 */
export function makePlan<C>({ phases, skip = [], only }: Work<C>, context: C, states: Readonly<Record<string, HostState>>): Plan {
  const wanted = phases.flatMap((phase) => phase.plan(context).map((desired) => ({ phase: phase.id, desired })));
  const all = byId(wanted.map(({ desired }) => desired));
  const open = wanted.filter(({ phase }) => !skip.includes(phase));
  const due = new Map<StepId, Due>();
  for (const { phase, desired } of open) {
    const differs = reasonFor(desired.action, desired.host === OPERATOR ? emptyState : (states[desired.host] ?? emptyState));
    // For a local task, only its phase knows the specific reason.
    const reason = desired.action.kind === 'local' ? (desired.found ?? differs) : (differs ?? desired.found);
    if (reason !== undefined) due.set(desired.id, { desired, phase, reason });
  }
  const wants = only?.(context);
  if (wants) for (const id of excludedSteps(due, wants)) due.delete(id);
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
  assertAcyclic(steps);
  const busy = phases.filter((phase) => steps.some((step) => step.phase === phase.id)).map(({ id, title }) => ({ id, title }));
  return planOf(busy, steps);
}

/** Separate from `makePlan`, where the getter's closure would retain all intermediate data for the lifetime of the plan. */
const planOf = (phases: Plan['phases'], steps: Plan['steps']): Plan => ({
  get digest() {
    return digestOfSteps(steps);
  },
  phases,
  steps,
});

/** Throws BUG when two steps have the same id, or a step needs one that no phase declares. */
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
 * Groups the steps of each change at the position of its first step, with replacements before restarts. A restart in the meantime then
 * finds consistent files, and nothing is restarted twice. The first step takes the needs of all of them, so nothing is replaced until the
 * whole change can run.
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

/** The steps that the playbook's filter excludes: the host steps that it rejects, and the local steps that only those need. */
function excludedSteps(due: ReadonlyMap<StepId, Due>, wants: (desired: Desired) => boolean): StepId[] {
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

/** Builds a step, dropping the fields that only decide whether it is planned. */
function stepOf({ desired, phase, reason }: Due, needs: readonly StepId[]): Step {
  const { after: _, found: __, triggeredBy: ___, drift: ____, onlyIfAny, ...step } = desired;
  return Object.assign(step, { phase, reason, lane: desired.lane ?? 'main', needs }, onlyIfAny && { accompanies: true as const });
}

/** sha256 of its JSON. */
export const digestOf = (value: unknown): string => sha256Of(JSON.stringify(value));

/** `digestOf` for a plan's steps, hashed one at a time because their JSON repeats every script for each host. */
export const digestOfSteps = once((steps: readonly object[]): string => {
  const hash = createHash('sha256').update('[');
  steps.forEach((step, i) => hash.update(`${i === 0 ? '' : ','}${JSON.stringify(step)}`));
  return hash.update(']').digest('hex');
});

/**
 * The digest of a step's desired state, as recorded on the host. Referenced content counts only by its reference, because separate commands
 * rotate it and its bytes are unknown until generated. Fields that only affect how the step is applied are ignored.
 */
export function wantedDigest({ action, wanted }: { action: Desired['action']; wanted?: string | undefined }): string {
  return wanted ?? shortDigestOf(lasting(action));
}

/** Returns 16 hex digits, the format of a step's `wanted`. */
export const shortDigestOf = (wish: unknown): string => digestOf(wish).slice(0, 16);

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
