import { count } from '../../base/words.ts';
import { nameOf } from '../../config/manifests.ts';
import type { Context } from '../../phases/context/context.ts';
import { compareManifests } from '../../phases/user-manifests.ts';
import type { OpenCluster } from '../open/cluster.ts';

/** A warning and not a step: keeping an object changes nothing, so a second apply has nothing to do. */
export function warnOfKeptData(context: Context, { emit }: Pick<OpenCluster, 'emit'>): void {
  const kept = compareManifests(context)?.pruning.kept ?? [];
  if (kept.length === 0) return;
  emit({
    code: 'warning',
    message: `keeping ${count(kept.length, 'object')} no longer in spec.addons.manifests, to protect user data: ${kept.map(nameOf).join(', ')}`,
    hint: 'restore the manifests, or delete the objects and their data with slipway apply --delete-data',
  });
}
