import { catalog } from '../addons/catalog/index.ts';
import { needsDefaultStorage } from '../addons/charts/catalog.ts';
import type { LoadedChart } from '../addons/charts/chart.ts';
import { isCustomResource } from '../addons/data.ts';
import { namedBy } from '../addons/live.ts';
import type { ObjectSet } from '../addons/object-set.ts';
import { titleOf, type UserAddon } from '../addons/user-addon.ts';
import { isNode } from '../components/topology.ts';
import { NOT_TESTED } from '../config/chart-catalog/entry.ts';
import type { Host } from '../config/cluster.ts';
import type { Phase } from '../engine/phase.ts';
import { shortDigestOf } from '../engine/plan.ts';
import { stepId, type Desired, type StepId } from '../engine/step.ts';
import { builtInSteps, isDependency } from './addons.ts';
import { canRunPods, deferredAddons } from './addons/deferred.ts';
import { prunings, wantedSets, type PlannedPruning } from './addons/compare.ts';
import { applyStep, concernOf, pruneStep } from './addons/steps.ts';
import { bundledImages } from './bundled-images.ts';
import { plannedHosts, type Context } from './context/context.ts';
import { helmSteps } from './helm.ts';
import { observerOf } from './observer.ts';
import { awaitedImages } from './runtime.ts';
import { apiStep, readyStep } from './steps/step-ids.ts';
import { RETRY_SECONDS } from './tasks/retry.ts';

export const userManifests: Phase<Context> = {
  id: 'user-manifests',
  title: 'Your add-ons',
  summary:
    'Applies spec.addons.manifests, kustomize and charts, and prunes objects that have left them; objects with user data only with --delete-data.',
  plan(context) {
    const observer = observerOf(context);
    if (context.userAddons === undefined || !observer) return [];
    const deferred = deferredAddons(context);
    const steps = context.userAddons.filter((addon) => !deferred.includes(addon)).map((addon) => addonStep(context, observer, addon));
    // A deferred chart may be the one that takes over what another add-on no longer lists.
    return [...steps, ...(deferred.length > 0 ? [] : pruneSteps(context, observer))];
  },
};

const idOf = (observer: Host, work: 'apply' | 'prune', { name, source }: Pick<ObjectSet, 'name' | 'source'>): StepId =>
  stepId(observer.name, userManifests.id, source === 'manifests' ? work : `${work}-${name}`);

function catalogNote({ catalog }: LoadedChart): string {
  if (!catalog) return '';
  return `${catalog.privileged ? ', and allow privileged pods in its namespace' : ''} (${NOT_TESTED})`;
}

/** The catalog entry that provides the default StorageClass, if this chart from the catalog has claims for it. */
function storageFor({ chart }: UserAddon, all: readonly UserAddon[]): UserAddon[] {
  const storage = all.find((other) => other.chart?.catalog?.isDefaultStorage);
  if (!storage || !chart?.catalog || !needsDefaultStorage(chart)) return [];
  // The user's own order wins, because both together would be a cycle.
  const before = new Set([storage]);
  for (const { dependsOn } of before) for (const other of all) if (dependsOn.includes(other.set.addon)) before.add(other);
  return [...before].some((other) => other.chart === chart) ? [] : [storage];
}

function summaryOf({ set, chart }: UserAddon): string {
  if (chart)
    return `install ${chart.chart.name} ${chart.chart.version} as the Helm release ${chart.namespace}/${chart.name}${catalogNote(chart)}`;
  return `apply ${set.entries.length === 1 ? 'the object' : `${set.entries.length} objects`} of ${titleOf(set)}`;
}

function addonStep(context: Context, observer: Host, addon: UserAddon): Desired {
  const { dependsOn, timeoutSeconds, chart } = addon;
  const set = wantedSets(context).get(addon.set.name)!;
  const all = context.userAddons!;
  const hosts = plannedHosts(context);
  // The user's objects may refer to those of built-in add-ons or override them. One that is awaited may in turn need a pod network from
  // here.
  const earlier = catalog.filter((one) => !one.essential && !isDependency(context, one));
  const step = applyStep(context, set, {
    ...{
      id: idOf(observer, 'apply', set),
      host: observer,
      summary: summaryOf(addon),
      wait: canRunPods(context) ? 'all' : 'none',
      timeoutSeconds,
    },
    wanted: shortDigestOf(set.digest),
    // A missing kind or namespace may come from another add-on of this run.
    retrySeconds: all.length > 1 ? timeoutSeconds : RETRY_SECONDS,
    // The step waits for these, and continues without any that fail.
    each: [
      concernOf(set.addon),
      ...earlier.map(({ name }) => concernOf(name)),
      ...hosts.filter((host) => host !== observer).map(({ name }) => name),
    ],
  });
  return {
    ...step,
    concerns: concernOf(set.addon),
    after: [
      apiStep(observer),
      ...hosts.map(readyStep),
      ...awaitedImages(context, hosts.filter(isNode), [...bundledImages(context).keys()]),
      ...builtInSteps(context, (one) => one.essential === true || earlier.includes(one) || dependsOn.includes(one.name)),
      ...all.filter((other) => dependsOn.includes(other.set.addon)).map((other) => idOf(observer, 'apply', other.set)),
      ...storageFor(addon, all).map((other) => idOf(observer, 'apply', other.set)),
      ...(chart ? helmSteps(context).flatMap(({ id, host }) => (host === observer.name ? id : [])) : []),
    ],
  };
}

function pruneSteps(context: Context, observer: Host): Desired[] {
  const all = prunings(context).filter(({ inventory }) => inventory.source !== 'built-in');
  return all.flatMap((planned) => {
    const { inventory, pruning } = planned;
    const applied = idOf(observer, 'apply', inventory);
    // A chart adopts a moved object only while its former inventory lists it.
    const receivers = context.userAddons!.filter(
      ({ set }) => pruning.moved.length > 0 && pruning.moved.some(namedBy(set.entries.map(({ object }) => object))),
    );
    const after = [
      ...[apiStep(observer), applied],
      ...receivers.map(({ set }) => idOf(observer, 'apply', set)),
      ...all.filter((other) => rankOf(other) < rankOf(planned)).map((other) => idOf(observer, 'prune', other.inventory)),
    ];
    return pruneStep(planned, { id: idOf(observer, 'prune', inventory), host: observer, undoes: [applied] }).map((step) => ({
      ...step,
      after,
    }));
  });
}

/** Custom resources are deleted while their operator still runs, and an operator usually comes in a chart. */
const rankOf = ({ inventory, pruning }: PlannedPruning): number =>
  !pruning.deleted.some(isCustomResource) ? 2 : inventory.source === 'chart' ? 1 : 0;
