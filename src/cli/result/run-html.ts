import { groupBy } from '../../base/group.ts';
import { several } from '../../base/words.ts';
import type { EngineEvent } from '../../engine/events.ts';
import { failureText, isOfWholeRun, type Entry } from '../run/log-file.ts';
import { seconds } from '../style.ts';
import { withoutSecrets } from './formatted.ts';
import { htmlPage, moment } from './html.ts';

/** From when to when, in milliseconds since 1970. */
interface Span {
  from: number;
  to: number;
}

type Done = Span & { id: string; host: string; phase: string };

/** Events that the page tells of, beside steps that were done. */
const TOLD = ['run.started', 'run.finished', 'plan.made', 'step.failed', 'step.undone', 'check.done'] as const;

const RESULTS = { pass: 'passed', warn: 'warning', fail: 'failed', untried: 'skipped' } as const;

/** What the page needs of a log, without secrets. Of the many steps that were done it keeps names and times alone. */
async function read(log: AsyncIterable<Entry>): Promise<{ entries: Entry[]; steps: Done[] }> {
  const entries: Entry[] = [];
  const steps: Done[] = [];
  for await (const entry of log) {
    if (entry.code === 'step.done') {
      const { id, host, phase } = entry.step;
      const to = Date.parse(entry.time);
      steps.push({ id, host, phase, from: to - entry.ms, to });
    } else if (isOfWholeRun(entry) || TOLD.some((code) => code === entry.code)) entries.push(withoutSecrets(entry));
  }
  return { entries, steps };
}

/** What a run did, as its log tells it. */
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
      // That of a step stands with the step.
      evidence: failed.some(({ evidence }) => evidence === error.evidence) ? undefined : error.evidence,
    }));
  const ok = finished?.ok === true && failures.length === 0;
  // They took their time, but nothing of them is left.
  const doneIds = new Set(steps.map(({ id }) => id));
  const undone = of('step.undone').filter(({ step }) => doneIds.has(step.id)).length;
  const whole = spanOf(steps);
  // Of the plan a log has its phases and what is due, and not the steps themselves.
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
