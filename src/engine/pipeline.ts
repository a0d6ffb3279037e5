import { gatherErrors, isSlipwayError, messageOf, SlipwayError } from '../base/errors.ts';
import type { Runner } from '../remote/runner.ts';
import type { Emit } from './events.ts';
import { execute, type Outcome } from './execute.ts';
import { runFailed, type Explain } from './run-failed.ts';
import { lockedAmong, takeLock, type HostLock, type LockInfo } from './lock.ts';
import type { LocalHandler, Materials } from './materials.ts';
import { hostsOf, makePlan, type Plan } from './plan.ts';
import type { Playbook } from './phase.ts';
import type { HostState } from './state.ts';

/** The result of gathering: the context for the phases, and the host states that the engine compares against. */
export interface Gathered<C> {
  context: C;
  states: Readonly<Record<string, HostState>>;
  /** By host: see takeLock. */
  stamps: Readonly<Record<string, string>>;
}

export interface Pipeline<C, By> {
  playbook: Playbook<C, By>;
  /** Passed to the playbook's checks and verification, for inspecting the cluster. */
  by: By;
  gather(): Promise<Gathered<C>>;
  /** Throws to reject the plan. Also called for an empty plan. */
  accept?(plan: Plan): void;
  /** Shows the plan and asks for confirmation; false ends the command with nothing changed. Not called for an empty plan. */
  confirm(plan: Plan, gathered: Gathered<C>): Promise<boolean>;
  /** Records the new state, regardless of the result of verification. */
  record?(gathered: Gathered<C>): Promise<void>;
  runner(host: string): Promise<Runner>;
  operator(gathered: Gathered<C>): { materials: Materials; local: Readonly<Record<string, LocalHandler>> };
  lock: LockInfo;
  /** Hosts that have no steps but must not change while the plan runs. They are locked too. */
  reliesOn?(plan: Plan, context: C): readonly string[];
  emit: Emit;
  stop: AbortSignal;
  explain?: Explain;
}

/** `done` is the number of steps. The plan is not retained, because it grows with the hosts and a command may have several runs. */
export type Finish = { kind: 'unchanged' } | { kind: 'declined' } | { kind: 'changed'; hosts: readonly string[]; done: number };

/** Combines the results of two consecutive runs of one command. */
export function together(first: Finish, second: Finish): Finish {
  if (first.kind !== 'changed' || second.kind === 'declined') return second;
  if (second.kind === 'unchanged') return first;
  return { kind: 'changed', hosts: [...new Set([...first.hosts, ...second.hosts])], done: first.done + second.done };
}

/** gather, check, plan, confirm, lock and re-check, run, verify: in that order, for every verb. */
export async function runPipeline<C, By>(pipeline: Pipeline<C, By>): Promise<Finish> {
  const { emit } = pipeline;
  let { gathered, plan } = await firstPlan(pipeline);
  pipeline.accept?.(plan);
  if (plan.steps.length === 0) return ended(pipeline, gathered, plan);
  if (!(await pipeline.confirm(plan, gathered))) return { kind: 'declined' };

  const toLock = (made: Plan, { context }: Gathered<C>): string[] => [
    ...new Set([...hostsOf(made), ...(pipeline.reliesOn?.(made, context) ?? [])]),
  ];
  emit({ code: 'stage', stage: 'lock' });
  const locks = await takeLocks(toLock(plan, gathered), pipeline);
  let outcome: Outcome | undefined;
  try {
    if ([...locks].some(([host, { stamp }]) => stamp !== gathered.stamps[host])) {
      const now = await preparePlan(pipeline);
      if (now.plan.digest !== plan.digest) {
        refuseUnlocked(toLock(now.plan, now.gathered), locks);
        pipeline.accept?.(now.plan);
        emit({
          code: 'warning',
          message: 'the hosts changed between the plan and the lock: an earlier run had not finished. The updated plan follows',
        });
        if (now.plan.steps.length > 0 && !(await pipeline.confirm(now.plan, now.gathered))) return { kind: 'declined' };
      }
      ({ gathered, plan } = now);
    }
    if (plan.steps.length > 0) {
      emit({ code: 'stage', stage: 'run' });
      const reliedOn = pipeline.reliesOn?.(plan, gathered.context) ?? [];
      outcome = await execute(plan, {
        run: pipeline.lock.run,
        // Do not reconnect: the lock was lost with the old connection, so a new one would work without it.
        runner: async (host) => {
          const lost = locks.get(host)?.lost();
          if (lost !== undefined) throw lost;
          return pipeline.runner(host);
        },
        ...pipeline.operator(gathered),
        emit,
        stop: pipeline.stop,
        stopHost: (host) => locks.get(host)?.stop(),
        beforeChange: (host) => refuseWithoutOthers(host, reliedOn, locks),
      });
    }
  } finally {
    await Promise.allSettled([...locks.values()].map((lock) => lock.release()));
  }
  if (outcome === undefined) return ended(pipeline, gathered, plan);
  if (outcome.failures.length > 0 || outcome.unfinished.length > 0) throw runFailed(outcome, pipeline.explain);
  if (outcome.stopped) {
    throw new SlipwayError(`interrupted after ${outcome.done} of ${plan.steps.length} steps`, {
      code: 'INTERRUPTED',
      category: 'aborted',
      hint: 'run the same command again: it resumes from here',
    });
  }
  return ended(pipeline, gathered, plan);
}

/** Hosts that another run is changing look broken, so a refusal is reported as LOCKED if another run holds a lock. */
async function firstPlan<C, By>(pipeline: Pipeline<C, By>): Promise<{ gathered: Gathered<C>; plan: Plan }> {
  let gathered: Gathered<C> | undefined;
  try {
    return await preparePlan({ ...pipeline, gather: async () => (gathered = await pipeline.gather()) });
  } catch (error) {
    if (gathered === undefined || !isSlipwayError(error) || error.category !== 'refused') throw error;
    throw lockedAmong(gathered.states) ?? error;
  }
}

/** The part that changes nothing; `slipway plan` is only this. */
export async function preparePlan<C, By>(
  pipeline: Pick<Pipeline<C, By>, 'gather' | 'by' | 'playbook' | 'emit' | 'stop'>,
): Promise<{ gathered: Gathered<C>; plan: Plan }> {
  const { emit, playbook, by } = pipeline;
  emit({ code: 'stage', stage: 'gather' });
  const gathered = await pipeline.gather();
  pipeline.stop.throwIfAborted();
  emit({ code: 'stage', stage: 'check' });
  for (const check of playbook.checks) await check(gathered.context, by);
  emit({ code: 'stage', stage: 'plan' });
  const plan = makePlan(playbook, gathered.context, gathered.states);
  for (const check of playbook.planChecks ?? []) await check(plan.steps, gathered.context, by);
  emit({ code: 'plan.made', plan });
  return { gathered, plan };
}

/** Takes all locks or none: if one cannot be taken, the others are released. */
async function takeLocks(
  hosts: readonly string[],
  { runner, lock, emit, stop }: Pick<Pipeline<never, never>, 'runner' | 'lock' | 'emit' | 'stop'>,
): Promise<Map<string, HostLock>> {
  const results = await Promise.allSettled(
    hosts.map(async (host) => {
      const message = 'a package manager or a restart from an earlier run is still running: waiting up to ten minutes';
      const held = await takeLock(await runner(host), lock, { stop, onWait: () => emit({ code: 'warning', host, message }) });
      emit({ code: 'lock.taken', host });
      return [host, held] as const;
    }),
  );
  const locks = new Map(results.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : [])));
  const refused = results.flatMap((result) => (result.status === 'rejected' ? [result.reason as unknown] : []));
  if (refused.length === 0) return locks;
  await Promise.allSettled([...locks.values()].map((held) => held.release()));
  throw gatherErrors(refused, 'the locks could not be taken');
}

/** Records and verifies the result after all steps of the plan, which may be empty. */
async function ended<C, By>({ playbook, by, gather, record }: Pipeline<C, By>, gathered: Gathered<C>, { steps }: Plan): Promise<Finish> {
  await record?.(gathered);
  const { context } = gathered;
  const readAgain = async (): Promise<C> => (await gather()).context;
  await playbook.verification({ context, steps, readAgain }, by);
  return steps.length === 0 ? { kind: 'unchanged' } : { kind: 'changed', hosts: hostsOf({ steps }), done: steps.length };
}

/** Throws PLAN_OUTDATED (refused) when a plan involves hosts that are not locked. */
function refuseUnlocked(hosts: readonly string[], locks: ReadonlyMap<string, HostLock>): void {
  const others = hosts.filter((host) => !locks.has(host));
  if (others.length === 0) return;
  throw new SlipwayError(`the hosts changed between the plan and the lock, and now the plan concerns ${others.join(', ')} too`, {
    code: 'PLAN_OUTDATED',
    category: 'refused',
    hint: 'run the command again to see the new plan',
  });
}

/** Among hosts that rely on each other, one may be restarted only while the others are up. Throws LOCK_LOST (failed) otherwise. */
function refuseWithoutOthers(host: string, reliedOn: readonly string[], locks: ReadonlyMap<string, HostLock>): void {
  const gone = reliedOn.includes(host) ? reliedOn.find((other) => locks.get(other)?.lost() !== undefined) : undefined;
  if (gone === undefined) return;
  const cause = locks.get(gone)!.lost();
  throw new SlipwayError(`${host} is not restarted while ${gone} may be down: ${messageOf(cause)}`, {
    code: 'LOCK_LOST',
    category: 'failed',
    where: { host },
    hint: `check that ${gone} is healthy, and run the same command again: it inspects the hosts first`,
    cause,
  });
}
