import { groupBy } from '../../base/group.ts';
import { several } from '../../base/words.ts';
import type { EngineEvent } from '../../engine/events.ts';
import { failureText, isRunLevelEntry, type Entry } from '../run/log-file.ts';
import { seconds } from '../style.ts';
import { withoutSecrets } from './formatted.ts';
import { htmlPage, moment } from './html.ts';

/** Start and end, in milliseconds since the Unix epoch. */
interface Span {
  from: number;
  to: number;
}

type Done = Span & { id: string; host: string; phase: string };

/** The events that the report shows, in addition to completed steps. */
const TOLD = ['run.started', 'run.finished', 'plan.made', 'step.failed', 'step.undone', 'check.done'] as const;

const RESULTS = { pass: 'passed', warn: 'warning', fail: 'failed', untried: 'skipped' } as const;

/** Reads what the report needs from a log, without secrets. Completed steps are numerous, so only their names and times are kept. */
async function read(log: AsyncIterable<Entry>): Promise<{ entries: Entry[]; steps: Done[] }> {
  const entries: Entry[] = [];
  const steps: Done[] = [];
  for await (const entry of log) {
    if (entry.code === 'step.done') {
      const { id, host, phase } = entry.step;
      const to = Date.parse(entry.time);
      steps.push({ id, host, phase, from: to - entry.ms, to });
    } else if (isRunLevelEntry(entry) || TOLD.some((code) => code === entry.code)) entries.push(withoutSecrets(entry));
  }
  return { entries, steps };
}

/** Renders the HTML report of a run from its log. */
export async function runPage(log: AsyncIterable<Entry>): Promise<string> {
  const { entries, steps } = await read(log);
  const of = <C extends (typeof TOLD)[number]>(code: C): (Extract<EngineEvent, { code: C }> & { time: string })[] =>
    entries.filter((entry): entry is Extract<EngineEvent, { code: C }> & { time: string } => entry.code === code);
  const [started] = of('run.started');
  const [finished] = of('run.finished');
  const opened = entries.find((entry) => entry.code === 'opened');
  const failed = of('step.failed').map(({ step, message, evidence }) => ({ ...step, message, evidence }));
  const failures = entries
    .filter((entry) => entry.code === 'error')
    .map((error) => ({
      message: failureText(error).split('\n')[0]!,
      hint: error.hint,
      // A failed step's evidence is already shown with that step.
      evidence: failed.some(({ evidence }) => evidence === error.evidence) ? undefined : error.evidence,
    }));
  const ok = finished?.ok === true && failures.length === 0;
  // Rolled-back steps count toward the durations, but not as completed steps.
  const doneIds = new Set(steps.map(({ id }) => id));
  const undone = of('step.undone').filter(({ step }) => doneIds.has(step.id)).length;
  const whole = spanOf(steps);
  // The log has only a summary of the plan: its phases, and the ids and reasons of its steps.
  const [planned] = of('plan.made') as readonly { phases?: readonly { id: string; title: string }[] }[];
  const titles = new Map(planned?.phases?.map(({ id, title }) => [id, title]));
  const phasesOf = (some: readonly Done[]): (Span & { name: string })[] =>
    [...groupBy(some, ({ phase }) => phase)].map(([id, done]) => ({ name: titles.get(id) ?? id, ...spanOf(done) }));
  const checks = of('check.done');
  const share = (ms: number): string => ((ms / Math.max(1, whole.to - whole.from)) * 100).toFixed(1);
  return htmlPage('run', {
    cluster: started?.cluster ?? opened?.cluster,
    verb: started?.verb ?? opened?.verb,
    verdict: ok ? 'Succeeded' : finished === undefined && failures.length === 0 ? 'Not finished' : 'Failed',
    ok,
    when: entries[0] === undefined ? undefined : moment(entries[0].time),
    took: finished === undefined ? undefined : seconds(finished.ms),
    hosts: several(started?.hosts ?? []),
    steps: steps.length - undone,
    undone,
    failures,
    failed,
    phases: phasesOf(steps).map(({ name, from, to }) => ({
      name,
      took: seconds(to - from),
      before: share(from - whole.from),
      share: share(to - from),
    })),
    byHost: [...groupBy(steps, ({ host }) => host)].map(([host, done]) => {
      const [longest] = phasesOf(done).sort((a, b) => lengthOf(b) - lengthOf(a));
      return {
        host,
        steps: done.length,
        took: seconds(lengthOf(spanOf(done))),
        longest: `${longest!.name} (${seconds(lengthOf(longest!))})`,
      };
    }),
    checks: checks
      .toSorted((a, b) => Number(a.result === 'pass') - Number(b.result === 'pass'))
      .map(({ title, message, result }) => ({ title, message, result, label: RESULTS[result] })),
    passed: checks.filter(({ result }) => result === 'pass').length,
  });
}

const spanOf = (spans: readonly Span[]): Span => ({
  from: spans.reduce((first, { from }) => Math.min(first, from), Infinity),
  to: spans.reduce((last, { to }) => Math.max(last, to), -Infinity),
});

const lengthOf = ({ from, to }: Span): number => to - from;
