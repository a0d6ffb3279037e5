import * as z from 'zod';
import type { ReadyRule } from '../../config/chart-catalog/entry.ts';
import { catalogEntry } from '../../config/chart-catalog/index.ts';
import { show, valueAt } from '../../config/issues.ts';
import type { ManifestObject } from '../../config/manifests.ts';
import type { Kube } from '../../kube/client.ts';
import { unlessMissing } from '../../kube/errors.ts';
import { notReady } from '../failures.ts';
import type { Inventory } from '../inventory.ts';
import type { ObjectSet, Session } from '../object-set.ts';
import type { Readiness } from '../readiness.ts';
import { waitForReady } from '../wait.ts';
import type { LoadedChart } from './chart.ts';
import type { RenderedObject } from './objects.ts';

// What a chart from the catalog needs besides Helm.

/** Comes before Helm, because the pods of hooks need the level too. */
export async function prepareNamespace(kube: Kube, { namespace, catalog }: LoadedChart): Promise<void> {
  if (!catalog?.privileged) return;
  const metadata = { name: namespace, labels: { 'pod-security.kubernetes.io/enforce': 'privileged' } };
  await kube.apply([{ apiVersion: 'v1', kind: 'Namespace', metadata }], z.object({}), { fieldManager: 'slipway-catalog', force: true });
}

export const hasRule = (rules: readonly ReadyRule[], object: ManifestObject): boolean => rules.some(({ kind }) => kind === object.kind);

export const readinessBy =
  (rules: readonly ReadyRule[]): Readiness =>
  (live) => {
    const rule = rules.find(({ kind }) => kind === live.kind);
    const value = rule && valueAt(live, rule.field.split('.'));
    if (!rule || rule.values.some((wanted) => wanted === value)) return undefined;
    return { why: `${rule.field} is ${value === undefined ? 'not set yet' : show(value)}` };
  };

/** Waits for the custom resources that the entry has rules for. They hold data, so nothing is rolled back. Throws ADDON_NOT_READY. */
export async function waitForResources(session: Session, { entries }: ObjectSet, chart: LoadedChart): Promise<void> {
  const rules = chart.catalog?.ready ?? [];
  const awaited = entries.filter(({ object }) => hasRule(rules, object));
  const unready = await waitForReady(session, awaited, { seconds: chart.timeoutSeconds, ready: readinessBy(rules) });
  if (unready.length > 0) throw notReady(unready, { summary: `start ${chart.name}`, pods: [] });
}

/** Whether the delete hooks of a removed release may run. Those that destroy data need --delete-data, and are then confirmed. */
export async function allowDeleteHooks(kube: Kube, inventory: Inventory, deleteData: boolean): Promise<boolean> {
  const confirmation = catalogEntry(inventory.catalog)?.charts.find(({ release }) => release === inventory.addon)?.confirmUninstall;
  if (!confirmation) return true;
  const { name, patch, ...resource } = confirmation;
  if (deleteData) await unlessMissing(kube.patch({ resource, namespace: inventory.namespace, name }, patch));
  return deleteData;
}

/** Every value of this key, at any depth. */
function valuesOfKey(value: unknown, key: string): unknown[] {
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([name, inner]: [string, unknown]) => (name === key ? [inner] : valuesOfKey(inner, key)));
}

const withoutCrds = (objects: readonly RenderedObject[]): RenderedObject[] =>
  objects.filter(({ kind }) => kind !== 'CustomResourceDefinition');

/** Judged by the rendered objects, so that the user's values count. */
export function needsDefaultStorage({ objects }: Pick<LoadedChart, 'objects'>): boolean {
  const templates = valuesOfKey(withoutCrds(objects), 'volumeClaimTemplates').flatMap((list): unknown[] =>
    Array.isArray(list) ? list : [],
  );
  const claims = [...objects.filter(({ kind }) => kind === 'PersistentVolumeClaim'), ...templates];
  return claims.some((claim) => ['storageClassName', 'volumeName'].every((key) => typeof valueAt(claim, ['spec', key]) !== 'string'));
}

export const isDefaultClass = (storageClass: unknown): boolean =>
  valueAt(storageClass, ['metadata', 'annotations', 'storageclass.kubernetes.io/is-default-class']) === 'true';

/** The ports that the chart's pods take on their nodes. */
export const hostPortsOf = ({ objects }: Pick<LoadedChart, 'objects'>): number[] => [
  ...new Set(valuesOfKey(withoutCrds(objects), 'hostPort').filter((port) => typeof port === 'number')),
];
