import { groupBy } from '../../base/group.ts';
import { count, several } from '../../base/words.ts';
import type { Diffs } from '../../engine/current.ts';
import { expectationOf } from '../../engine/expectation.ts';
import { hostsOf, type Plan } from '../../engine/plan.ts';
import type { Step } from '../../engine/step.ts';
import { turnsOf } from '../../engine/turns.ts';
import { roughly, type Paint } from '../style.ts';
import { reasoned, reasonsAmong, summaryOf } from './plan-summary.ts';

export interface PlanTextOptions {
  paint: Paint;
  /** Every step with its reason, before the summary. */
  details: boolean;
  /** What changes in files: see readDiffs. */
  diffs?: Diffs;
  /** The command that does it, where nobody is asked. */
  next?: string;
}

/** The column of what kind of thing is done. */
const KIND = 8;

/** The plan for a person: what it comes to, what of files and objects changes, in which turns; with `details` every step too. Last the next command. */
export function planText(plan: Plan, { paint, details, diffs = {}, next }: PlanTextOptions): string {
  if (plan.steps.length === 0) return 'Nothing to change.';
  const hosts = hostsOf(plan).length;
  const steps = count(plan.steps.length, 'step');
  const takes = roughly(1000 * expectationOf(plan).all);
  return [
    ...(details ? [stepLines(plan, { paint, diffs }), ''] : []),
    paint('bold', `${steps}${hosts === 0 ? '' : ` on ${count(hosts, 'host')}`}, ${takes}:`),
    ...summaryOf(plan.steps).flatMap(({ kind, lines }) =>
      lines.map((line, i) => `  ${i === 0 ? paint('cyan', kind) : ''}${' '.repeat(i === 0 ? KIND - kind.length : KIND)}  ${line}`),
    ),
    ...(details ? [] : changeLines(plan, { paint, diffs })),
    ...turnLines(plan, paint),
    ...deletionLines(plan, paint),
    '',
    ...(details ? [] : [paint('dim', '-v lists every step.')]),
    ...(next === undefined ? [] : [`${paint('cyan', 'next:')} ${next}`]),
  ].join('\n');
}

type Showing = Required<Pick<PlanTextOptions, 'paint' | 'diffs'>>;

/** Every step with its reason, by phase; hosts with the same work together. */
function stepLines({ steps }: Plan, { paint, diffs }: Showing): string {
  const why = reasonsAmong(steps);
  const words = (step: Step): string =>
    reasoned(step.action.kind === 'unit' && step.reason !== 'new' ? step.summary.replace(/^start/, 'restart') : step.summary, why(step));
  return [...groupBy(steps, ({ phase }) => phase)]
    .flatMap(([phase, own]) => [
      paint('bold', phase),
      ...together(own, (step) => [words(step), ...diffLines(diffs[step.id], paint)]).flatMap(({ hosts, lines }) => [
        `  ${paint('cyan', hosts.join(', '))}`,
        ...lines.map((line) => `    ${line}`),
      ]),
    ])
    .join('\n');
}

/** What is there and becomes something else, as far as its text may be seen. */
function changeLines({ steps }: Plan, { paint, diffs }: Showing): string[] {
  const changed = steps.filter(({ id }) => diffs[id] !== undefined && diffs[id] !== '');
  return together(changed, ({ id, action }) => [...('path' in action ? [action.path] : []), ...diffLines(diffs[id], paint)]).flatMap(
    ({ hosts, lines }) => ['', paint('cyan', several(hosts)), ...lines.map((line) => `  ${line}`)],
  );
}

/** Hosts of which the same lines are told. */
function together(steps: readonly Step[], linesOf: (step: Step) => readonly string[]): { hosts: string[]; lines: string[] }[] {
  const byHost = [...groupBy(steps, ({ host }) => host)].map(([host, own]) => ({ host, lines: own.flatMap(linesOf) }));
  return [...groupBy(byHost, ({ host, lines }) => lines.join('\n').replaceAll(host, '*'))].map(([text, same]) => ({
    hosts: same.map(({ host }) => host),
    lines: same.length === 1 ? same[0]!.lines : text.split('\n'),
  }));
}

/** In which order what serves is changed, and what is noticed of it. */
function turnLines(plan: Plan, paint: Paint): string[] {
  const atOnce = groupBy(
    plan.steps.filter(({ change, effect }) => change === undefined && effect !== undefined),
    ({ effect }) => effect!,
  );
  const outages = [...atOnce].map(
    ([effect, steps]) => `Simultaneously on ${paint('cyan', several(steps.map(({ host }) => host)))}: ${effect}.`,
  );
  const turns = turnsOf(plan);
  if (turns.length === 0) return outages.length === 0 ? [] : ['', ...outages];
  return [
    ...(outages.length === 0 ? [] : ['', ...outages]),
    '',
    'Rolling update (each batch must be healthy before the next one starts):',
    ...turns.map(({ kind, hosts, effects }) => {
      const order = hosts.map((together) => paint('cyan', several(together))).join(', then ');
      return `  ${[`${kind}: ${order}`, ...effects].join('; ')}`;
    }),
  ];
}

/** Never shortened, and last, so that it is on the screen when the user is asked to confirm. */
function deletionLines({ steps }: Plan, paint: Paint): string[] {
  const deletions = groupBy(
    steps.flatMap(({ deletes = [] }) => deletes),
    ({ what }) => what,
  );
  const lines = [...deletions].map(([what, same]) => {
    const hosts = same.flatMap(({ host }) => host ?? []);
    return `  ${paint('red', '-')} ${hosts.length === 0 ? what : `${several(hosts)}: ${what}`}`;
  });
  return lines.length === 0 ? [] : ['', paint('bold', 'This plan deletes:'), ...lines];
}

function diffLines(diff: string | undefined, paint: Paint): string[] {
  const colours = { '+': 'green', '-': 'red', '@': 'cyan' } as const;
  return (diff ? diff.split('\n') : []).map((line) => {
    const colour = colours[line[0] as '+'];
    return `  ${colour ? paint(colour, line) : line}`;
  });
}
