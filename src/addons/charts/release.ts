import * as z from 'zod';
import { isSlipwayError, SlipwayError } from '../../base/errors.ts';
import { parseJson } from '../../base/json.ts';
import type { LoadedChart, ReleaseId } from './chart.ts';
import { upgradeCrds } from './crds.ts';
import { descriptionOf, MANAGED_LABEL, readHistory, rewrite, type StoredRelease } from './history.ts';
import { dataHooks, hooksDeleteData, hooksSchema, type Hooks, type Operation } from './hooks.ts';
import { CHART_ARGUMENTS, runHelm, type HelmCall, type ReleaseTools } from './host-helm.ts';
import { existing, locate, protect } from './keep.ts';
import { objectsIn, without, type RenderedObject } from './objects.ts';
import { evidenceOf } from './values.ts';

export type { ReleaseTools };

export interface KeepOptions {
  /**
   * Whether an object holds user data. Helm never deletes such an object, whether in an upgrade, a rollback or an uninstall: it stays in the cluster, and a
   * later revision that renders it again adopts it.
   */
  keep(object: RenderedObject): boolean;
  /** Lets Helm delete existing hook objects with user data, which it cannot be told to keep. Undoing a failed change never deletes them. */
  deleteData?: boolean | undefined;
}

export interface ReleaseChange {
  /** Objects that left the release and were kept because of `keep`. With --delete-data, the caller deletes them. */
  kept: RenderedObject[];
}

type Target = HelmCall['release'];

const DEFAULT_TIMEOUT_SECONDS = 300;

/**
 * Installs or upgrades a release, runs its hooks and waits until its objects are ready. It makes a new revision even if the digest is unchanged, which
 * repairs drift. A failed upgrade is rolled back and a failed installation is uninstalled. It is safe to run again after an interruption.
 *
 * Throws RELEASE_NOT_MANAGED, REMOVE_STRANDS_DATA (refused), RELEASE_FAILED (failed), and as `runHelm` and `Kube` do.
 */
export async function applyRelease(tools: ReleaseTools, chart: LoadedChart, options: KeepOptions): Promise<ReleaseChange> {
  const history = await settledHistory(tools, chart);
  if (history.at(-1)?.status === 'uninstalling') {
    await uninstallRelease(tools, chart, { ...options, hooks: hasSafeDeleteHooks(chart) });
    return install(tools, chart, options);
  }
  // An interruption can fall between marking one revision superseded and the next one deployed.
  const working = history.findLast(({ status }) => status === 'deployed') ?? history.findLast(({ status }) => status === 'superseded');
  return working ? upgrade(tools, chart, { ...options, working, last: history.at(-1)! }) : install(tools, chart, options);
}

/**
 * Runs the delete hooks and deletes the release with its objects, except those to keep. The namespace that was created for it and the contents of crds/
 * stay. A release that does not exist counts as uninstalled. With `if-safe`, hooks that could delete user data are a reason to run none, not to refuse.
 * Throws as `applyRelease`.
 */
export async function uninstallRelease(
  tools: ReleaseTools,
  { name, namespace, timeoutSeconds = DEFAULT_TIMEOUT_SECONDS }: ReleaseId & { timeoutSeconds?: number },
  { keep, deleteData, hooks = true }: KeepOptions & { hooks?: boolean | 'if-safe' },
): Promise<ReleaseChange> {
  const release = { name, namespace, timeoutSeconds };
  const last = (await settledHistory(tools, release)).at(-1);
  if (!last) return { kept: [] };
  const endangered = await endangeredBy(tools, release, { hooks: last.record.hooks, operation: 'delete' });
  if (hooks === true && !deleteData && endangered.length > 0) throw hooksDeleteData(release, 'delete', endangered);
  const runsHooks = hooks === 'if-safe' ? endangered.length === 0 : hooks;
  // An uninstall ignores annotations of live objects, and fails on a kind that the API no longer serves. It deletes only what the stored manifest lists.
  const served = [...(await locate(tools.kube, last.objects(), namespace)).keys()];
  const deleted = served.filter((object) => !keep(object));
  const manifest = deleted.map((object) => `---\n${JSON.stringify(object)}\n`).join('');
  // Without its digest the release counts as outdated, should the uninstall fail and the chart return to the cluster file.
  await rewrite(tools.kube, last, { manifest, description: descriptionOf('Prepared for uninstalling', undefined) });
  tools.progress?.(`uninstalling the release ${name}`);
  const args = ['uninstall', name, '--wait', `--timeout=${timeoutSeconds}s`, ...(runsHooks ? [] : ['--no-hooks'])];
  const { code, stderr } = await runHelm(tools.runner, { release, args, signal: tools.signal });
  if (code !== 0) throw failure(tools, release, { outcome: 'could not be uninstalled', evidence: evidenceOf(stderr) });
  return { kept: served.filter(keep) };
}

/** For a plan, so that the refusal comes before any change. */
export const notManaged = ({ name, namespace }: ReleaseId): SlipwayError =>
  new SlipwayError(`the Helm release ${namespace}/${name} exists, and Slipway did not install it`, {
    code: 'RELEASE_NOT_MANAGED',
    category: 'refused',
    hint: `Choose another name, or hand the release over, which replaces its values with those of the cluster file: kubectl label secrets -n ${namespace} -l owner=helm,name=${name} ${MANAGED_LABEL}=true`,
  });

const hasSafeDeleteHooks = ({ catalog }: LoadedChart): boolean => catalog?.confirmUninstall === undefined;

const isPending = (release: StoredRelease | undefined): release is StoredRelease => release?.status.startsWith('pending-') === true;

/** The history once no helm is at work. Helm refuses to touch a release whose last revision is pending, so an interrupted one is marked as failed. */
async function settledHistory(tools: ReleaseTools, release: Target): Promise<StoredRelease[]> {
  const { kube, runner, signal } = tools;
  await runHelm(runner, { release, args: ['version'], signal });
  const history = await readHistory(kube, release);
  const last = history.at(-1);
  if (last && !last.managed) throw notManaged(release);
  if (!isPending(last)) return history;
  tools.progress?.(`recovering the release ${release.name} from an interrupted change`);
  await rewrite(kube, last, { status: 'failed' });
  return readHistory(kube, release);
}

/** The cluster file wins over fields that were edited with kubectl. That needs server-side apply, which a release from Helm 3 lacks. */
const waitFlags = ({ timeoutSeconds }: Target): string[] => [
  '--wait',
  '--wait-for-jobs',
  `--timeout=${timeoutSeconds}s`,
  '--server-side=true',
  '--force-conflicts',
];

function change({ runner, signal }: ReleaseTools, chart: LoadedChart, [command, ...flags]: readonly string[]): ReturnType<typeof runHelm> {
  const marks = [`--labels=${MANAGED_LABEL}=true`, `--description=${descriptionOf('Applied', chart.digest)}`];
  const args = [command!, chart.name, ...CHART_ARGUMENTS, ...waitFlags(chart), ...marks, '--hide-notes', ...flags];
  return runHelm(runner, { release: chart, args, input: chart, signal });
}

/** The existing objects with user data that Helm may delete when it runs the hooks of the operation. */
async function endangeredBy(
  { kube }: ReleaseTools,
  { namespace }: ReleaseId,
  { hooks, operation }: { hooks: Hooks; operation: Operation },
): Promise<RenderedObject[]> {
  const objects = dataHooks(hooks, operation);
  return objects.length === 0 ? [] : existing(kube, objects, namespace);
}

const COMMANDS = {
  // After an interrupted installation, --replace adopts its objects and runs the install hooks, where an upgrade would run the upgrade hooks.
  install: ['install', '--create-namespace', '--replace'],
  upgrade: ['upgrade', '--reset-values'],
} as const;

const dryRunSchema = z.object({ manifest: z.string().default(''), hooks: hooksSchema });

/** Renders the chart against the cluster. */
async function dryRun(
  tools: ReleaseTools,
  chart: LoadedChart,
  operation: keyof typeof COMMANDS,
): Promise<{ rendered: z.output<typeof dryRunSchema> | undefined; stderr: string }> {
  const { code, stdout, stderr } = await change(tools, chart, [...COMMANDS[operation], '--dry-run=server', '--output=json']);
  return { rendered: code === 0 ? parseJson(stdout, dryRunSchema) : undefined, stderr };
}

async function refuseDataLoss(tools: ReleaseTools, chart: LoadedChart, operation: keyof typeof COMMANDS): Promise<void> {
  const suspected = await endangeredBy(tools, chart, { hooks: chart.hooks, operation });
  if (suspected.length === 0) return;
  // A template may use `lookup` to omit a hook whose object exists. The dry run can fail, because the chart's CRDs are not applied yet.
  const { rendered } = await dryRun(tools, chart, operation);
  const endangered = rendered ? await endangeredBy(tools, chart, { hooks: rendered.hooks, operation }) : suspected;
  if (endangered.length > 0) throw hooksDeleteData(chart, operation, endangered);
}

async function install(tools: ReleaseTools, chart: LoadedChart, options: KeepOptions): Promise<ReleaseChange> {
  if (!options.deleteData) await refuseDataLoss(tools, chart, 'install');
  tools.progress?.(`installing the release ${chart.name}`);
  const adopted = await existing(tools.kube, chart.objects, chart.namespace);
  const { code, stderr } = await change(tools, chart, COMMANDS.install);
  if (code === 0) return { kept: [] };
  const evidence = evidenceOf(stderr, chart.values);
  // What existed before the installation survives its failure, and no delete hook may act on it.
  const keep = (object: RenderedObject): boolean => options.keep(object) || without([object], adopted, chart.namespace).length === 0;
  const undo = (): Promise<unknown> =>
    uninstallRelease(tools, chart, { keep, hooks: adopted.length === 0 && hasSafeDeleteHooks(chart) && 'if-safe' });
  throw await undone(tools, chart, { failed: 'could not be installed', evidence, undo });
}

interface Upgrade extends KeepOptions {
  /** The revision to roll back to. */
  working: StoredRelease;
  last: StoredRelease;
}

async function upgrade(tools: ReleaseTools, chart: LoadedChart, options: Upgrade): Promise<ReleaseChange> {
  const { keep, deleteData, working, last } = options;
  const { name, namespace } = chart;
  if (!deleteData) await refuseDataLoss(tools, chart, 'upgrade');
  tools.progress?.(`upgrading the release ${name}`);
  await upgradeCrds(tools, chart.crds);

  // Only a rendering against the cluster shows which objects the upgrade drops.
  const { rendered, stderr: problem } = await dryRun(tools, chart, 'upgrade');
  if (!rendered) throw failure(tools, chart, { outcome: 'could not be upgraded', evidence: evidenceOf(problem, chart.values) });
  const endangered = deleteData ? [] : await endangeredBy(tools, chart, { hooks: rendered.hooks, operation: 'upgrade' });
  if (endangered.length > 0) throw hooksDeleteData(chart, 'upgrade', endangered);
  const wanted = objectsIn(rendered.manifest, `the chart of ${name}`);
  const [current, unfinished] = [working.objects(), last === working ? [] : last.objects()];
  // Helm compares with the working revision, and would lose track of what only an interrupted one created.
  const abandoned = without(unfinished, [...current, ...wanted], namespace);
  if (abandoned.length > 0) await rollBack(tools, chart, options);
  const kept = [...without(current, wanted, namespace), ...abandoned].filter(keep);
  await protect(tools.kube, kept, namespace);

  const { code, stderr } = await change(tools, chart, COMMANDS.upgrade);
  if (code === 0) return { kept };
  const evidence = evidenceOf(stderr, chart.values);
  const failed = 'could not be upgraded';
  throw await undone(tools, chart, { failed, evidence, undo: () => rollBack(tools, chart, options) });
}

/** Not Helm's --rollback-on-failure, which would delete claims that the failed revision added or adopted. */
async function rollBack(tools: ReleaseTools, chart: LoadedChart, { keep, working }: Upgrade): Promise<void> {
  const last = (await settledHistory(tools, chart)).at(-1);
  if (!last || last.status === 'deployed') return;
  tools.progress?.(`rolling the release ${chart.name} back to revision ${working.revision}`);
  await protect(tools.kube, without(last.objects(), working.objects(), chart.namespace).filter(keep), chart.namespace);
  const description = `--description=${descriptionOf(`Rolled back to ${working.revision}`, working.digest)}`;
  const endangered = await endangeredBy(tools, chart, { hooks: working.record.hooks, operation: 'rollback' });
  const hookFlags = endangered.length > 0 ? ['--no-hooks'] : [];
  const args = ['rollback', chart.name, String(working.revision), ...waitFlags(chart), description, ...hookFlags];
  const { code, stderr } = await runHelm(tools.runner, { release: chart, args, signal: tools.signal });
  if (code !== 0) throw failure(tools, chart, { outcome: 'could not be rolled back', evidence: evidenceOf(stderr, chart.values) });
}

/** Undoes a failed change, and returns the error that reports both. */
async function undone(
  tools: ReleaseTools,
  release: ReleaseId,
  { failed, evidence, undo }: { failed: string; evidence: string; undo(): Promise<unknown> },
): Promise<SlipwayError> {
  try {
    await undo();
    return failure(tools, release, { outcome: `${failed}, and was rolled back`, evidence });
  } catch (error) {
    if (!isSlipwayError(error) || error.category !== 'failed') throw error;
    const both = [evidence, `${error.message}:`, error.evidence ?? ''].join('\n');
    return failure(tools, release, { outcome: `${failed}, and the rollback failed too`, evidence: both });
  }
}

function failure(
  { runner }: ReleaseTools,
  { name, namespace }: ReleaseId,
  { outcome, evidence }: Record<'outcome' | 'evidence', string>,
): SlipwayError {
  return new SlipwayError(`the Helm release ${namespace}/${name} ${outcome}`, {
    code: 'RELEASE_FAILED',
    category: 'failed',
    where: { host: runner.host },
    evidence,
    hint: `Check the chart and its values, then run the command again. On a control plane, kubectl events -n ${namespace} shows what happened to its pods.`,
  });
}
