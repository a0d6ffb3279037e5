import * as z from 'zod';
import { andMore } from '../base/words.ts';
import { valueAt } from '../config/issues.ts';
import { nameOf, type ManifestEntry } from '../config/manifests.ts';
import { orUnavailable } from '../kube/errors.ts';
import { resources } from '../kube/resources.ts';
import { expires } from './changes.ts';
import type { UnreadyObject } from './failures.ts';
import { readLive } from './live.ts';
import type { ClusterApi, Session } from './object-set.ts';
import { isReady, podSchema, podText } from './pods.ts';
import type { Readiness } from './readiness.ts';

export interface WaitOptions {
  seconds: number;
  ready: Readiness;
}

/** Waits until the objects are ready or one has failed. Returns those that are not ready. */
export async function waitForReady(
  session: Session,
  entries: readonly ManifestEntry[],
  { seconds, ready }: WaitOptions,
): Promise<UnreadyObject[]> {
  let waiting: (UnreadyObject & ManifestEntry)[] = entries.map((entry) => ({ ...entry, why: '' }));
  let shown = '';
  if (waiting.length === 0) return [];
  await session.waitUntil(seconds, async () => {
    const live = await readLive(
      session.objects,
      waiting.map(({ object }) => object),
    );
    waiting = waiting.flatMap(({ object, json }) => {
      const found = live.find(object);
      if (live.isUnknown(object)) return { object, json, why: 'its API does not respond' };
      // A Job with a TTL may be deleted between two polls.
      if (found === undefined) return expires({ object, json }) ? [] : { object, json, why: 'it was deleted' };
      const unready = ready(found);
      return unready === undefined ? [] : { object, json, ...unready };
    });
    const text = `waiting for ${andMore(
      waiting.map(({ object }) => nameOf(object)),
      3,
    )}`;
    if (waiting.length > 0 && text !== shown) session.progress((shown = text));
    return waiting.length === 0 || waiting.some(({ failed }) => failed);
  });
  const failed = waiting.filter((one) => one.failed);
  return (failed.length > 0 ? failed : waiting).map(({ json: _, ...unready }) => unready);
}

/** A line for each pod of a workload that is not ready. A rollback deletes these pods, and with them the reason. */
export async function unreadyPods({ kube, objects }: ClusterApi, { object }: UnreadyObject): Promise<string[]> {
  const live = (await readLive(objects, [object])).find(object);
  const labels = z.record(z.string(), z.string()).safeParse(valueAt(live, ['spec', 'selector', 'matchLabels'])).data;
  if (live === undefined || labels === undefined) return [];
  const labelSelector = Object.entries(labels)
    .map((pair) => pair.join('='))
    .join();
  const pods = await orUnavailable(kube.list(resources.pods, podSchema, { namespace: live.metadata.namespace, labelSelector }));
  return (pods ?? []).filter((pod) => !isReady(pod)).map(podText);
}
