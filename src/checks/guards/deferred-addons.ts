import { titleOf } from '../../addons/user-addon.ts';
import { list } from '../../base/words.ts';
import { deferredAddons } from '../../phases/addons/deferred.ts';
import type { Context } from '../../phases/context/context.ts';
import type { CheckTools } from '../tools.ts';

export function warnOfDeferredAddons(context: Context, { emit }: Pick<CheckTools, 'emit'>): void {
  const deferred = deferredAddons(context);
  if (deferred.length === 0) return;
  emit({
    code: 'warning',
    message: `skipping ${list(deferred.map(({ set }) => titleOf(set)))}: no node can run pods yet`,
    hint: 'run slipway apply again when the cluster has a worker and a pod network',
  });
}
