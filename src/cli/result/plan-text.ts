import { groupBy } from '../../base/group.ts';
import { count, several } from '../../base/words.ts';
import type { Diffs } from '../../engine/current.ts';
import { estimateDuration } from '../../engine/expectation.ts';
import { hostsOf, type Plan } from '../../engine/plan.ts';
import { OPERATOR, type Step } from '../../engine/step.ts';
import { rolloutOrderOf, type RolloutOrder } from '../../engine/rollout-order.ts';
import { roughly, type Paint } from '../style.ts';
import { fitted } from '../writer.ts';
import { changesOf, KINDS } from './plan-changes.ts';
import { reasoned, reasonsAmong } from './plan-reasons.ts';
import { hostGroups, totalsText, type HostGroup } from './plan-summary.ts';

export interface PlanTextOptions {
  paint: Paint;
  /** Also lists every step with its reason, before the changes. */
  details: boolean;
  /** What changes in files: see readDiffs. */
  diffs?: Diffs;
  /** The command that applies the plan, if no prompt follows. */
  next?: string;
}

/** Lines are wrapped at this width even without a terminal. Diffs and the next command are not, so that they can be copied. */
export const PLAN_WIDTH = 160;
/** A rolling update with more batches names only the first two. */
const MAX_BATCHES = 5;

const SIGNS = { add: ['green', '+'], change: ['yellow', '~'], delete: ['red', '-'] } as const;

const wrapped = (line: string): string => fitted(line, PLAN_WIDTH);

/** The plan as text. Deletions and totals come last, so that they are on the screen when the user is asked to confirm. */
export function planText(plan: Plan, { paint, details, diffs = {}, next }: PlanTextOptions): string {
  if (plan.steps.length === 0) return 'Nothing to change.';
  const changes = changesOf(plan.steps);
  const sections = [
    details ? stepLines(plan, { paint, diffs }) : [],
    ...hostGroups(plan, changes).map((group) => groupLines(group, paint)),
    ...(details ? [] : diffSections(plan, { paint, diffs })),
    outageLines(plan, paint),
    rolloutLines(plan, paint),
    deletionLines(plan, paint),
    [
      wrapped(paint('bold', `Plan: ${totalsText(plan, changes)}.`)),
      paint('dim', `${effortText(plan)}.${details ? '' : ' -v lists every step.'}`),
      ...(next === undefined ? [] : [`${paint('cyan', 'next:')} ${next}`]),
    ],
  ];
  return sections
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join('\n'))
    .join('\n\n');
}

/** `84 steps on 3 hosts, about 10 s`. */
function effortText(plan: Plan): string {
  const hosts = hostsOf(plan).length;
  return `${count(plan.steps.length, 'step')}${hosts === 0 ? '' : ` on ${count(hosts, 'host')}`}, ${roughly(1000 * estimateDuration(plan).all)}`;
}

function groupLines({ hosts, changes }: HostGroup, paint: Paint): string[] {
  const lines = changes.map(({ kind, text }) => {
    const [colour, sign] = SIGNS[KINDS[kind]];
    return `  ${paint(colour, sign)} ${text}`;
  });
  return [`On ${paint('cyan', several(hosts.map((host) => (host === OPERATOR ? 'this machine' : host))))}:`, ...lines].map(wrapped);
}

type Showing = Required<Pick<PlanTextOptions, 'paint' | 'diffs'>>;

/** Every step with its reason, by phase; hosts with the same work together. */
function stepLines({ steps }: Plan, { paint, diffs }: Showing): string[] {
  const why = reasonsAmong(steps);
  const words = (step: Step): string =>
    reasoned(step.action.kind === 'unit' && step.reason !== 'new' ? step.summary.replace(/^start/, 'restart') : step.summary, why(step));
  const linesOf = (step: Step): string[] => [
    wrapped(`    ${words(step)}`),
    ...diffLines(diffs[step.id], paint).map((line) => `    ${line}`),
  ];
  return [...groupBy(steps, ({ phase }) => phase)].flatMap(([phase, own]) => [
    paint('bold', phase),
    ...together(own, linesOf).flatMap(({ hosts, lines }) => [wrapped(`  ${paint('cyan', hosts.join(', '))}`), ...lines]),
  ]);
}

/** The diffs of files and objects, in one section for each group of hosts. */
function diffSections({ steps }: Plan, { paint, diffs }: Showing): string[][] {
  const changed = steps.filter(({ id }) => diffs[id] !== undefined && diffs[id] !== '');
  return together(changed, ({ id, action }) => [...('path' in action ? [action.path] : []), ...diffLines(diffs[id], paint)]).map(
    ({ hosts, lines }) => [wrapped(`Diff on ${paint('cyan', several(hosts))}:`), ...lines.map((line) => `  ${line}`)],
  );
}

/** Groups the hosts whose lines differ only in their own name. */
function together(steps: readonly Step[], linesOf: (step: Step) => readonly string[]): { hosts: string[]; lines: string[] }[] {
  const byHost = [...groupBy(steps, ({ host }) => host)].map(([host, own]) => ({ host, lines: own.flatMap(linesOf) }));
  return [...groupBy(byHost, ({ host, lines }) => lines.join('\n').replaceAll(host, '*'))].map(([text, same]) => ({
    hosts: same.map(({ host }) => host),
    lines: same.length === 1 ? same[0]!.lines : text.split('\n'),
  }));
}

/** Disruptive changes that cannot be made as a rolling update. */
function outageLines({ steps }: Plan, paint: Paint): string[] {
  const disruptive = steps.filter(({ change, effect }) => change === undefined && effect !== undefined);
  return [...groupBy(disruptive, ({ effect }) => effect!)].map(([effect, same]) =>
    wrapped(`Simultaneously on ${paint('cyan', several(same.map(({ host }) => host)))}: ${effect}.`),
  );
}

/** The order in which running components change, and the effect on users of the cluster. */
function rolloutLines(plan: Plan, paint: Paint): string[] {
  const lines = rolloutOrderOf(plan).map(({ kind, hosts, effects }) =>
    wrapped(`  ${[`${kind}: ${batchesText(hosts, paint)}`, ...effects].join('; ')}`),
  );
  return lines.length === 0 ? [] : ['Rolling update (each batch must be healthy before the next one starts):', ...lines];
}

function batchesText(batches: RolloutOrder['hosts'], paint: Paint): string {
  const named = batches.length > MAX_BATCHES ? batches.slice(0, 2) : batches;
  const rest = batches.slice(named.length);
  return [
    ...named.map((hosts) => paint('cyan', several(hosts))),
    ...(rest.length === 0 ? [] : [`${rest.flat().length} more hosts in ${rest.length} batches`]),
  ].join(', then ');
}

/** Every object and all data that is permanently deleted. This list is never shortened. */
function deletionLines({ steps }: Plan, paint: Paint): string[] {
  const deletions = groupBy(
    steps.flatMap(({ deletes = [] }) => deletes),
    ({ what }) => what,
  );
  const lines = [...deletions].map(([what, same]) => {
    const hosts = same.flatMap(({ host }) => host ?? []);
    return wrapped(`  ${paint('red', '-')} ${hosts.length === 0 ? what : `${several(hosts)}: ${what}`}`);
  });
  return lines.length === 0 ? [] : [paint('bold', 'This plan deletes:'), ...lines];
}

function diffLines(diff: string | undefined, paint: Paint): string[] {
  const colours = { '+': 'green', '-': 'red', '@': 'cyan' } as const;
  return (diff ? diff.split('\n') : []).map((line) => {
    const colour = colours[line[0] as '+'];
    return `  ${colour ? paint(colour, line) : line}`;
  });
}
