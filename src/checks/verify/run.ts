import { randomBytes } from 'node:crypto';
import { SlipwayError, SlipwayErrors } from '../../base/errors.ts';
import type { Host } from '../../config/cluster.ts';
import { toleratesAddons } from '../../phases/addons.ts';
import { isBare, plannedHosts, type Context } from '../../phases/context/context.ts';
import { hasNotJoined } from '../../phases/context/as-installed.ts';
import { knownName } from '../../phases/context/known-nodes.ts';
import { runningOn } from '../../view/running.ts';
import { checkCode } from '../check.ts';
import { versionHint } from '../guards/changes.ts';
import type { CheckTools } from '../tools.ts';
import { addonChecks } from './addons.ts';
import { blockersBehind, glance, quickVerify, verify as everyCheck, type Answer, type VerifyOptions } from './index.ts';
import { STARTUP_SECONDS, type VerifyContext } from './verify.ts';

/** Seconds to wait on a cluster that should already be running. */
const PATIENCE = 10;

/** Seconds since hosts have booted, and since API servers have started. */
type Ages = Record<'uptimes' | 'apiAges', readonly number[]>;

/**
 * Seconds that checks wait on unchanged hosts: longer while one may still be booting, or if all API servers have just started. Clients that
 * found no API server back off for up to a minute (client-go, tools/cache/reflector.go).
 */
export function patienceWith({ uptimes, apiAges }: Ages): number {
  const ages = apiAges.length === 0 ? uptimes : [...uptimes, Math.max(...apiAges)];
  return Math.max(PATIENCE, ...ages.map((age) => Math.ceil(STARTUP_SECONDS - age)));
}

export interface Asked extends Pick<VerifyOptions, 'deep'> {
  /** Seconds that something may still need to come up. Default: see patienceWith. */
  wait?: number | undefined;
}

interface Known {
  context: Context;
  /** The context was gathered a moment ago, and nothing was changed since. */
  current: boolean;
  /** Why these hosts may belong to another cluster. A run would already have refused them. */
  problem?: SlipwayError | undefined;
}

/** Returns the result of every check. Throws only if interrupted. */
export async function answersOf(open: CheckTools, known: Known, { deep, wait }: Asked): Promise<Answer[]> {
  open.emit({ code: 'stage', stage: 'verify' });
  const answers = await everyCheck(verifyContext(open, known, wait), { deep, suffix: randomBytes(3).toString('hex') });
  if (open.stop.aborted) {
    throw new SlipwayError('the verification was interrupted', {
      code: 'INTERRUPTED',
      category: 'aborted',
      hint: 'what it created in the cluster is being removed; run slipway verify again',
    });
  }
  return answers;
}

/**
 * Verifies the cluster after a run. `quick` is for an empty plan: it uses the gathered state, and queries hosts only about a failure.
 *
 * @throws SlipwayErrors VERIFY_FAILED with one error for each check that fails.
 */
export async function verifyCluster(open: CheckTools, { context, quick }: { context: Context; quick: boolean }): Promise<void> {
  const answers = quick
    ? await quickAnswers(verifyContext(open, { context, current: true }))
    : await answersOf(open, { context, current: false }, { deep: false });
  const isTolerated = ({ id, ok }: Answer): boolean =>
    ok === 'fail' && toleratesAddons(context) && addonChecks.some((check) => check.id === id);
  for (const { message, hint } of answers.filter(isTolerated))
    open.emit({ code: 'warning', message, ...(hint === undefined ? {} : { hint }) });
  const error = verifyError(answers.filter((answer) => !isTolerated(answer)));
  if (error) throw error;
}

/** An API object that blocks the control plane comes first: it is the cause of the other failures. */
async function quickAnswers(context: VerifyContext): Promise<Answer[]> {
  const answers = quickVerify(context);
  return [...(await blockersBehind(answers, context)), ...answers];
}

/** Whether a quick verification would pass. Emits no events. */
export const looksHealthy = (open: CheckTools, context: Context): boolean =>
  quickVerify({ ...verifyContext(open, { context, current: true }), emit: () => {} }).every(({ ok }) => ok !== 'fail');

/** The cluster's current health. Returns within seconds, even if the cluster is broken. */
export const currentHealth = (open: CheckTools, known: Pick<Known, 'context' | 'problem'>): Promise<Answer[]> =>
  glance(verifyContext(open, { ...known, current: true }));

/** Combines the failed checks into one error, or returns undefined if none failed. */
export function verifyError(answers: readonly Answer[]): SlipwayErrors | undefined {
  const failed = answers.filter(({ ok }) => ok === 'fail');
  if (failed.length === 0) return undefined;
  return new SlipwayErrors(
    failed.length === 1 ? 'a check of the cluster fails' : `${failed.length} checks of the cluster fail`,
    { code: 'VERIFY_FAILED', category: 'failed', hint: 'fix the reported problems, or let slipway apply do it; then slipway verify again' },
    failed.map(
      ({ id, message, hint, evidence, findings = [] }) =>
        new SlipwayError(message, {
          code: checkCode('VERIFY', id),
          category: 'failed',
          where: findings.length === 1 && findings[0]!.hosts.length === 1 ? { host: findings[0]!.hosts[0]! } : {},
          hint,
          evidence,
        }),
    ),
  );
}

/** The hosts to verify: all except those that --limit left unread or not yet installed. */
export function hostsToVerify(context: Context): Host[] {
  const planned = new Set(plannedHosts(context));
  return context.cluster.hosts.filter((host) => host.name in context.facts && (planned.has(host) || !hasNotJoined(context, host)));
}

function verifyContext({ runner, emit, stop }: CheckTools, { context, current, problem }: Known, wait?: number): VerifyContext {
  const { providers, facts, states, versions, hostVersions, inventory, now, render, limit } = context;
  const unread = (context.unread ?? []).map(({ host, error }) => ({ host, why: error.message, hint: error.hint }));
  const hosts = hostsToVerify(context);
  return {
    ...{ providers, facts, states, versions, hostVersions, inventory, now, render, limit, runner, emit, stop, unread },
    cluster: { ...context.cluster, hosts },
    leftOut: context.cluster.hosts
      .filter((host) => !hosts.includes(host) && !unread.some((one) => one.host.name === host.name))
      .map((host) => knownName(context, host) ?? host.name),
    statesAreCurrent: current,
    identityProblem: problem,
    versionHint: current ? versionHint(context) : undefined,
    patience: patienceOf({ context, current }, wait),
  };
}

/** Seconds to wait for components to start: `wait` if given, or else a time that depends on what just happened to the hosts. */
export const patienceOf = ({ context, current }: Known, wait?: number): number =>
  wait ?? (current ? patienceWith(agesOf(context)) : STARTUP_SECONDS);

/** Ignores hosts that were never installed: nothing is starting on them, however recently they booted. */
function agesOf(context: Context): Ages {
  const names = hostsToVerify(context).flatMap((host) => (isBare(context, host) ? [] : host.name));
  return {
    uptimes: names.flatMap((name) => context.facts[name]!.uptime ?? []),
    apiAges: names.flatMap((name) => runningOn(context, name).apiAge ?? []),
  };
}
