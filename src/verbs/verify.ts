import { randomBytes } from 'node:crypto';
import { componentVersions, type ComponentVersions } from '../artifacts/catalogue.ts';
import { API_VERSION } from '../base/api-version.ts';
import { SlipwayError, SlipwayErrors } from '../base/errors.ts';
import { checkCode } from '../checks/check.ts';
import { blockersBehind, glance, quickVerify, verify as everyCheck, type Answer, type VerifyOptions } from '../checks/verify/index.ts';
import { COMING_UP, type VerifyContext } from '../checks/verify/verify.ts';
import type { Cluster, Host } from '../config/cluster.ts';
import { isBare, plannedHosts, type Context } from '../phases/context/context.ts';
import { isToCome, keepingSettings } from '../phases/context/keeping.ts';
import { runningOn } from '../view/running.ts';
import { versionHint } from './guards/changes.ts';
import { identityProblem } from './guards/identity.ts';
import { knownName } from '../phases/context/known-nodes.ts';
import type { OpenCluster } from './open/cluster.ts';

/** Seconds for a cluster that is said to run. */
const PATIENCE = 10;

/** Seconds since hosts have booted, and since API servers have started. */
type Ages = Record<'uptimes' | 'apiAges', readonly number[]>;

/**
 * Seconds that checks wait on hosts to which nothing was done: longer while one of them may still be coming up, or while all API servers are new. Clients
 * that found none pause for up to a minute before they ask again (client-go, tools/cache/reflector.go).
 */
export function patienceWith({ uptimes, apiAges }: Ages): number {
  const ages = apiAges.length === 0 ? uptimes : [...uptimes, Math.max(...apiAges)];
  return Math.max(PATIENCE, ...ages.map((age) => Math.ceil(COMING_UP - age)));
}

export interface Asked extends Pick<VerifyOptions, 'deep'> {
  /** Seconds that something may still need to come up. Default: see patienceWith. */
  wait?: number | undefined;
}

/** Checks that the cluster really works, as far as its hosts can be read. Throws only when it was interrupted. */
export async function verify(open: OpenCluster, options: Asked): Promise<VerifyReport> {
  const context = keepingSettings(await readAll(open));
  const known = { context, current: true, problem: identityProblem(context, { directory: open.state.directory }) };
  const answers = await answersOf(open, known, options);
  return reportOf(answers, {
    cluster: context.cluster,
    versions: context.versions,
    machines: machinesOf(context),
    time: new Date(context.now),
    ms: performance.now() - open.start,
  });
}

/** What a verb that only looks begins with. */
export async function readAll({ emit, gather }: OpenCluster): Promise<Context> {
  emit({ code: 'stage', stage: 'gather' });
  return (await gather({ without: 'telling' })).context;
}

interface Known {
  context: Context;
  /** The context was gathered a moment ago, and nothing was changed since. */
  current: boolean;
  /** Why these may be the hosts of another cluster. A run has refused them. */
  problem?: SlipwayError | undefined;
}

/** Every check's answer; throws only when it was interrupted. */
async function answersOf(open: OpenCluster, known: Known, { deep, wait }: Asked): Promise<Answer[]> {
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
 * Whether the cluster really works, after a run; `quick`, after an empty plan: what the gathering already told; hosts are asked only about a failure.
 *
 * @throws SlipwayErrors VERIFY_FAILED with one error for each check that fails.
 */
export async function verifyCluster(open: OpenCluster, { context, quick }: { context: Context; quick: boolean }): Promise<void> {
  const answers = quick
    ? await quickAnswers(verifyContext(open, { context, current: true }))
    : await answersOf(open, { context, current: false }, { deep: false });
  const error = verifyError(answers);
  if (error) throw error;
}

/** An API object that blocks the control plane comes first: it is the cause of the other failures. */
async function quickAnswers(context: VerifyContext): Promise<Answer[]> {
  const answers = quickVerify(context);
  return [...(await blockersBehind(answers, context)), ...answers];
}

/** Whether a quick verification would pass. Nobody is told. */
export const looksWell = (open: OpenCluster, context: Context): boolean =>
  quickVerify({ ...verifyContext(open, { context, current: true }), emit: () => {} }).every(({ ok }) => ok !== 'fail');

/** How the cluster is at this moment, within seconds whatever is wrong with it. */
export const lookAt = (open: OpenCluster, known: Pick<Known, 'context' | 'problem'>): Promise<Answer[]> =>
  glance(verifyContext(open, { ...known, current: true }));

/** What the failing answers amount to; undefined: none fails. */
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

/** All but those that a limit has left unread, or has left for later. */
export function judgedHosts(context: Context): Host[] {
  const planned = new Set(plannedHosts(context));
  return context.cluster.hosts.filter((host) => host.name in context.facts && (planned.has(host) || !isToCome(context, host)));
}

function verifyContext({ runner, emit, stop }: OpenCluster, { context, current, problem }: Known, wait?: number): VerifyContext {
  const { facts, states, versions, hostVersions, inventory, now, render, limit } = context;
  const unread = (context.unread ?? []).map(({ host, error }) => ({ host, why: error.message, hint: error.hint }));
  const hosts = judgedHosts(context);
  return {
    ...{ facts, states, versions, hostVersions, inventory, now, render, limit, runner, emit, stop, unread },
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

/** Seconds that something may still need to come up: those that were asked for, or as many as what has just happened to the hosts needs. */
export const patienceOf = ({ context, current }: Known, wait?: number): number =>
  wait ?? (current ? patienceWith(agesOf(context)) : COMING_UP);

/** Nothing comes up on a host that was never installed, however young it is. */
function agesOf(context: Context): Ages {
  const names = judgedHosts(context).flatMap((host) => (isBare(context, host) ? [] : host.name));
  return {
    uptimes: names.flatMap((name) => context.facts[name]!.uptime ?? []),
    apiAges: names.flatMap((name) => runningOn(context, name).apiAge ?? []),
  };
}

/** The result of `slipway verify` for machines; a documented contract. */
export interface VerifyReport {
  apiVersion: typeof API_VERSION;
  kind: 'VerifyReport';
  cluster: string;
  kubernetes: string;
  hosts: readonly string[];
  /** ISO 8601 in UTC. */
  time: string;
  seconds: number;
  /** No check fails, and each was tried; there may be warnings. */
  ok: boolean;
  summary: { pass: number; warn: number; fail: number; untried: number };
  /** Hosts as they were read. */
  machines: readonly Machine[];
  checks: readonly Answer[];
}

interface Machine {
  name: string;
  address: string;
  roles: readonly string[];
  system: string;
  kernel: string;
  processors: number;
  /** Bytes. */
  memory: number;
  /** Digests of what was delivered, by `NAME/VERSION`. */
  programs: Readonly<Record<string, string>>;
}

function machinesOf({ cluster, facts, states }: Context): Machine[] {
  return cluster.hosts.flatMap(({ name, address, roles }) => {
    const known = facts[name];
    if (known === undefined) return [];
    const { os, kernel, cpus, memory } = known;
    const programs = states[name]?.artefacts ?? {};
    return [{ name, address, roles, system: os.prettyName, kernel, processors: cpus, memory: memory.total, programs }];
  });
}

/** Of a verification that has no answers: one check, which fails and says why. */
export function unfinishedReport(cluster: Cluster, why: Pick<Answer, 'message' | 'evidence'>, began: Date): VerifyReport {
  return reportOf([{ id: 'finished', title: 'The verification completes', ok: 'fail', ...why }], {
    cluster,
    versions: componentVersions(cluster.kubernetes.version),
    machines: [],
    time: began,
    ms: Date.now() - began.getTime(),
  });
}

export function reportOf(
  checks: readonly Answer[],
  about: { cluster: Cluster; versions: ComponentVersions; machines: readonly Machine[]; time: Date; ms: number },
): VerifyReport {
  const number = (ok: Answer['ok']): number => checks.filter((check) => check.ok === ok).length;
  return {
    apiVersion: API_VERSION,
    kind: 'VerifyReport',
    cluster: about.cluster.name,
    kubernetes: about.versions.kubernetes,
    hosts: about.cluster.hosts.map(({ name }) => name),
    time: about.time.toISOString(),
    seconds: Math.round(about.ms / 10) / 100,
    ok: number('fail') + number('untried') === 0,
    summary: { pass: number('pass'), warn: number('warn'), fail: number('fail'), untried: number('untried') },
    machines: about.machines,
    checks,
  };
}
