import { notManaged } from '../../addons/charts/release.ts';
import { refOf } from '../../addons/object-set.ts';
import { titleOf } from '../../addons/user-addon.ts';
import { andMore, count } from '../../base/words.ts';
import { nameOf } from '../../config/manifests.ts';
import { prunings } from '../../phases/addons/compare.ts';
import type { Context } from '../../phases/context/context.ts';
import type { CheckTools } from '../tools.ts';

const NAMED = 50;

/** A warning and not a step: keeping an object changes nothing, so a second apply has nothing to do. */
export function warnOfKeptData(context: Context, { emit }: Pick<CheckTools, 'emit'>): void {
  for (const { inventory, pruning } of prunings(context)) {
    const kept = pruning.kept.map(refOf).map(nameOf);
    if (kept.length === 0) continue;
    emit({
      code: 'warning',
      message: `keeping ${count(kept.length, 'object')} no longer in ${titleOf(inventory)}, to protect user data: ${andMore(kept, NAMED)}`,
      hint: 'restore the manifests, or delete the objects and their data with slipway apply --delete-data',
    });
  }
}

/** Throws RELEASE_NOT_MANAGED (refused) for a chart whose release was installed by other means. */
export function refuseForeignReleases({ userAddons = [], addonState }: Context): void {
  const foreign = userAddons.map(({ set }) => addonState?.releases.get(set.name)).find((release) => release?.managed === false);
  if (foreign) throw notManaged(foreign);
}
