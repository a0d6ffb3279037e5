import { compareChart } from '../../addons/chart-addon.ts';
import { dataIn } from '../../addons/data.ts';
import { refOf, type ObjectSet } from '../../addons/object-set.ts';
import { changedBy, editText } from '../../addons/ownership.ts';
import { titleOf } from '../../addons/user-addon.ts';
import { andMore, count, FEW } from '../../base/words.ts';
import type { Host } from '../../config/cluster.ts';
import { nameOf, type ManifestObject } from '../../config/manifests.ts';
import { deleting, type Desired, type StepId } from '../../engine/step.ts';
import type { LiveObject } from '../../kube/batches.ts';
import { stateOf, type Context } from '../context/context.ts';
import { comparisonOf, inventoryOf, type PlannedPruning } from './compare.ts';
import { applyAddon, pruneAddon, type ApplyParameters } from './tasks.ts';

/**
 * The `concerns` value for an add-on's steps: they run in parallel with others, and a failure stops only that add-on. It is never a valid
 * host name.
 */
export const concernOf = (addon: string): string => `add-on:${addon}`;

interface ApplyStep extends Omit<ApplyParameters, 'set' | 'digest'> {
  id: StepId;
  host: Host;
  /** The digest that the host records. */
  wanted: string;
  /** As in LocalAction. */
  each?: readonly string[];
}

/** The state of a set in the cluster, expressed as step fields. */
interface Finding extends Pick<Desired, 'found' | 'drift'> {
  done: boolean;
  summary?: string;
}

export function applyStep(context: Context, set: ObjectSet, { id, host, wanted, each, ...parameters }: ApplyStep): Desired {
  const finding = (): Finding => {
    // The cluster's state was not read, so rely on the host's record.
    if (context.addonState === undefined) return { done: stateOf(context, host).recorded[id] === wanted };
    return set.source === 'chart' ? chartFinding(context, set) : setFinding(context, set, parameters.summary);
  };
  const { done, summary = parameters.summary, ...rest } = finding();
  const action = applyAddon.action({ set: set.name, digest: set.digest, ...parameters }, { done, ...(each && { each }) });
  return { id, host: host.name, summary, action, wanted, lane: 'api', ...rest };
}

const missingText = (objects: readonly ManifestObject[]): string => `missing: ${andMore(objects.map(nameOf), FEW)}`;

function chartFinding(context: Context, set: ObjectSet): Finding {
  const { releases, live } = context.addonState!;
  const { isApplied, missing } = compareChart(set, releases.get(set.name), live);
  if (missing.length > 0) return { done: false, found: missingText(missing), drift: true };
  const inventory = inventoryOf(context, set);
  return { done: isApplied && !inventory.pending && inventory.digest === set.digest };
}

function setFinding(context: Context, set: ObjectSet, summary: string): Finding {
  const { changes, isApplied, isDue } = comparisonOf(context, set);
  if (!isDue) return { done: true };
  if (isApplied && changes.length === 0)
    return { done: false, summary: `migrate the inventory of ${set.source === 'built-in' ? set.name : titleOf(set)}`, drift: false };
  const overwritten = changes.flatMap((change) => change.overwritten ?? []);
  const preserved = changes.flatMap((change) => change.preserved ?? []);
  const missing = changes.flatMap(({ cause, entry }) => (cause === 'missing' ? entry.object : []));
  const found = missing.length > 0 ? missingText(missing) : overwritten.length > 0 ? changedBy(overwritten) : undefined;
  return {
    done: false,
    summary: [
      `${summary}${set.source === 'built-in' && overwritten.length > 0 ? ' again' : ''}`,
      ...(overwritten.length > 0 ? [`overwriting external changes: ${editText(overwritten)}`] : []),
      ...(preserved.length > 0 ? [`except fields that other controllers own: ${editText(preserved)}`] : []),
    ].join(', '),
    ...(found === undefined ? {} : { found }),
    // The inventory is stored in the cluster, so this holds whichever control plane applied the set.
    ...(isApplied ? { drift: true } : {}),
  };
}

interface PruneStep {
  id: StepId;
  host: Host;
  files?: readonly string[];
  /** The steps to delete from the host's record when the whole set is removed. */
  undoes: readonly StepId[];
}

/** Returns no step if only kept objects remain, because keeping them changes nothing. */
export function pruneStep({ inventory, pruning, isRemoved }: PlannedPruning, { id, host, files = [], undoes }: PruneStep): Desired[] {
  const { deleted, needed, unmanaged, dropped } = pruning;
  const isUninstalled =
    isRemoved && (inventory.entries.length === 0 || (inventory.source === 'chart' && (inventory.digest !== '' || inventory.pending)));
  if (dropped.length === 0 && !isUninstalled) return [];
  const title = titleOf(inventory);
  const names = (objects: readonly LiveObject[]): string => andMore(objects.map(refOf).map(nameOf), FEW);
  const isWhole = isRemoved && inventory.source !== 'manifests';
  const parts = [
    ...(isWhole ? [`remove ${inventory.source === 'built-in' ? inventory.name : title}`] : []),
    ...(!isWhole && deleted.length > 0 ? [`delete ${count(deleted.length, 'object')} no longer in ${title}`] : []),
    ...(needed.length > 0 ? [`keep but stop tracking objects that left ${title} and are still needed: ${names(needed)}`] : []),
    ...(unmanaged.length > 0 ? [`keep but stop tracking objects that ${title} did not create: ${names(unmanaged)}`] : []),
  ];
  return [
    {
      id,
      host: host.name,
      summary: parts.join('; ') || `update the inventory of ${title}`,
      action: pruneAddon.action({ set: inventory.name, files: isRemoved ? files : [] }),
      ...deleting(deleted.map((live) => ({ what: [nameOf(refOf(live)), dataIn(live) ?? []].flat().join(', ') }))),
      drift: false,
      lane: 'api',
      concerns: concernOf(inventory.addon),
      ...(isRemoved ? { undoes } : {}),
    },
  ];
}
