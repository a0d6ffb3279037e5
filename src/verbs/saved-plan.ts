import { readFile } from 'node:fs/promises';
import * as z from 'zod';
import { API_VERSION } from '../base/api-version.ts';
import { SlipwayError, messageOf } from '../base/errors.ts';
import { digestOf, digestOfSteps, type Plan } from '../engine/plan.ts';
import type { Step } from '../engine/step.ts';
import type { PlanScope } from './plan-document.ts';

/** The parts of a saved plan that are compared. */
export interface SavedPlan extends PlanScope {
  path: string;
  cluster: string;
  digest: string;
  steps: readonly SavedStep[];
}

/** The step fields that every version of Slipway has. */
type Told = Pick<Step, 'id' | 'host' | 'summary' | 'reason'>;

/** The rest is only compared, so `content` is a digest of it. */
type SavedStep = Told & { content: string };

/** A step's dependencies follow from the other steps, and are ignored. */
const contentOf = (step: Told): string => digestOf({ ...step, needs: [] });

const kept = (step: Told): SavedStep => ({
  id: step.id,
  host: step.host,
  summary: step.summary,
  reason: step.reason,
  content: contentOf(step),
});

/** Deliberately loose: it ignores fields that were added later, and does not validate steps. */
const document = z.object({
  apiVersion: z.literal(API_VERSION, { error: ({ input }) => `its apiVersion is ${said(input)}, not ${API_VERSION}` }),
  kind: z.literal('Plan', { error: ({ input }) => `its kind is ${said(input)}, not Plan` }),
  cluster: z.string('it does not name its cluster'),
  digest: z.string('it has no digest'),
  steps: z.array(z.looseObject({}), 'it has no steps'),
  limit: z.array(z.string(), 'it has no limit'),
  skipPhase: z.array(z.string(), 'it has no skipPhase'),
  deleteData: z.boolean().exactOptional(),
});

/** Reads what `plan --out` wrote. Throws PLAN_UNREADABLE (usage). */
export async function readSavedPlan(path: string): Promise<SavedPlan> {
  try {
    const parsed = document.safeParse(JSON.parse(await readFile(path, 'utf8')));
    if (!parsed.success) throw new Error(parsed.error.issues[0]!.message);
    const { apiVersion: _, kind: __, ...plan } = parsed.data;
    const steps = plan.steps.map(({ diff: _diff, ...step }) => step as Told);
    // The steps are what the operator reviewed and approved.
    if (digestOfSteps(steps) !== plan.digest) throw new Error('its steps do not match its digest');
    return { path, ...plan, steps: steps.map(kept) };
  } catch (cause) {
    throw new SlipwayError(`it is not a saved plan: ${messageOf(cause)}`, {
      code: 'PLAN_UNREADABLE',
      category: 'usage',
      where: { file: path },
      hint: 'make one with slipway plan --out FILE',
      cause,
    });
  }
}

/** Throws PLAN_FOREIGN (refused) when it was made from the file of another cluster. */
export function refuseForeignPlan({ path, cluster }: SavedPlan, here: { cluster: string; file: string }): void {
  if (cluster === here.cluster) return;
  throw new SlipwayError(`it is a plan for the cluster ${cluster}, and ${here.file} is that of ${here.cluster}`, {
    code: 'PLAN_FOREIGN',
    category: 'refused',
    where: { file: path },
    hint: `use the cluster file of ${cluster}: -f FILE`,
  });
}

/** Throws PLAN_OUTDATED (refused), with the steps that differ, unless this plan is the saved one. */
export function refuseOtherPlan(saved: SavedPlan, plan: Plan, scope: PlanScope): void {
  if (plan.digest === saved.digest) return;
  const other = flagsOf(saved) !== flagsOf(scope);
  throw new SlipwayError(
    other
      ? `it was made ${flagsOf(saved) || 'for all hosts and phases'}, and this is ${flagsOf(scope) || 'for all hosts and phases'}`
      : 'it does not match the current cluster file and hosts',
    {
      code: 'PLAN_OUTDATED',
      category: 'refused',
      where: { file: saved.path },
      evidence: other ? undefined : differences(saved.steps, plan.steps),
      hint: other
        ? 'give the flags that it was made with, or make another one: slipway plan --out FILE'
        : 'review the new plan: slipway plan --out FILE',
    },
  );
}

/** The maximum number of differing steps to show. */
const TOLD = 10;

/** One line for each added, removed or changed step. */
function differences(then: readonly SavedStep[], now: readonly Step[]): string | undefined {
  const saved = new Map(then.map((step) => [step.id, step]));
  const planned = new Set(now.map(({ id }) => id));
  const line = (how: string, { host, summary }: Told, why: string): string => `${how.padEnd(8)} ${host}: ${summary} (${why})`;
  const lines = [
    ...then.filter(({ id }) => !planned.has(id)).map((step) => line('gone:', step, `before: ${step.reason}`)),
    ...now.flatMap((step) => {
      const before = saved.get(step.id);
      if (before === undefined) return [line('new:', step, step.reason)];
      if (before.reason !== step.reason) return [line('changed:', step, `${step.reason}, before: ${before.reason}`)];
      return before.content === contentOf(step) ? [] : [line('changed:', step, 'other content')];
    }),
  ];
  return [...lines.slice(0, TOLD), ...(lines.length > TOLD ? [`and ${lines.length - TOLD} more`] : [])].join('\n') || undefined;
}

function flagsOf({ limit, skipPhase, deleteData }: PlanScope): string {
  const flags = [
    ...(limit.length > 0 ? [`--limit ${limit.join(',')}`] : []),
    ...skipPhase.map((id) => `--skip-phase ${id}`),
    ...(deleteData ? ['--delete-data'] : []),
  ];
  return flags.length === 0 ? '' : `with ${flags.join(' ')}`;
}

function said(input: unknown): string {
  return input === undefined ? 'missing' : JSON.stringify(input);
}
