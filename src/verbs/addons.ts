import type { AddonHealth } from '../addons/health.ts';
import { isSlipwayError, SlipwayError } from '../base/errors.ts';
import { addonHealth } from '../phases/addons/read.ts';
import type { Context } from '../phases/context/context.ts';
import { readReachable } from './read-reachable.ts';
import type { OpenCluster } from './open/cluster.ts';
import type { Problem } from './problem.ts';

/** Every add-on with its health. Throws NO_CONTROL_PLANE (refused), API_REQUEST_FAILED (failed), and as readReachable. */
export async function listAddons(open: OpenCluster): Promise<AddonHealth[]> {
  open.emit({ code: 'stage', stage: 'gather' });
  const addons = await addonHealth(await readReachable(open), open.runner);
  if (addons !== undefined) return addons;
  throw new SlipwayError('the Kubernetes API does not respond on any control plane', {
    code: 'NO_CONTROL_PLANE',
    category: 'refused',
    hint: 'slipway status shows what is wrong',
  });
}

/** The add-ons for `status`. Undefined if the API fails, which `status` reports separately. */
export const addonsForStatus = (open: OpenCluster, context: Context): Promise<AddonHealth[] | undefined> =>
  addonHealth(context, open.runner).catch((error: unknown) => {
    if (isSlipwayError(error) && error.category !== 'aborted' && error.category !== 'bug') return undefined;
    throw error;
  });

/** `checked`: add-ons whose own check has reported their health already. */
export const addonProblems = (addons: readonly AddonHealth[], checked: readonly string[]): Problem[] =>
  addons.flatMap(({ name, state, problem, next }): Problem | [] => {
    if (problem === undefined || (state === 'unhealthy' && checked.includes(name))) return [];
    const severity = state === 'unhealthy' ? 'error' : 'warning';
    return { severity, hosts: [], what: `add-on ${name}: ${problem}`, ...(next === undefined ? {} : { next }) };
  });
