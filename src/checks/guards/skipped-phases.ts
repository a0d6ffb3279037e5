import { SlipwayError } from '../../base/errors.ts';
import { groupBy } from '../../base/group.ts';
import { several } from '../../base/words.ts';
import type { Step } from '../../engine/step.ts';
import type { Upgrade } from '../../phases/context/intent.ts';
import { controlPlane } from '../../phases/control-plane.ts';
import { kubelet } from '../../phases/kubelet.ts';
import { network } from '../../phases/network.ts';
import { ready } from '../../phases/ready.ts';

/** Refuses a plan in which a skipped phase leaves a restart without its health check. Throws PHASE_NEEDED (refused). */
export function refuseRestartWithoutHealthCheck(steps: readonly Step[]): void {
  const has = (change: readonly Step[], kind: Step['action']['kind']): boolean => change.some(({ action }) => action.kind === kind);
  const hosts = [...groupBy(steps, ({ change }) => change)]
    .filter(([name, change]) => name !== undefined && has(change, 'unit') && !has(change, 'wait'))
    .map(([, change]) => change[0]!.host);
  if (hosts.length > 0)
    throw needed(
      ready.id,
      `running components on ${several(hosts)} would be restarted without a health check, and not rolled back on failure`,
    );
}

/**
 * Refuses to skip the phase that must change version first: the control plane in an upgrade, the node components in a rollback. Throws
 * PHASE_NEEDED (refused).
 *
 * @see https://kubernetes.io/releases/version-skew-policy/
 */
export function refuseOutOfOrder(skip: readonly string[], { back }: Upgrade): void {
  const first = (back ? [kubelet, network] : [controlPlane]).find(({ id }) => skip.includes(id));
  if (first) throw needed(first.id, 'nodes would run a newer version than the API servers');
}

function needed(phase: string, why: string): SlipwayError {
  return new SlipwayError(`the phase ${phase} cannot be skipped: ${why}`, {
    code: 'PHASE_NEEDED',
    category: 'refused',
    hint: `run it without --skip-phase ${phase}`,
  });
}
