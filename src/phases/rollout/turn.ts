import { sh, type Shell } from '../../base/quote.ts';
import { KUBECTL } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { isDown, isPresent, isUp, type UnitState } from '../../engine/state.ts';
import type { WaitAction } from '../../engine/step.ts';
import { stateOf, type Context } from '../context/context.ts';
import { endedUnits } from '../issue-certificates.ts';
import type { Installation } from '../steps/install.ts';

/** What ends so often does not come up. */
export const RESTARTS = 12;

/** A part of a gate: what could be done before a turn can be done after it. As the fields of a WaitAction. */
export interface Trial {
  before?: Shell;
  condition: Shell;
}

/**
 * On the way back the nodes have their turns before the control planes: a kubelet may not be newer than an API server.
 *
 * @see https://kubernetes.io/releases/version-skew-policy/#kubelet
 */
export const nodesFirst = ({ upgrading }: Context): boolean => upgrading?.back === true;

const stateOfUnit = (context: Context, host: Host, unit: string): UnitState | undefined => stateOf(context, host).units[unit];

/** Whether systemd takes orders for the unit. */
export const isLoaded = (...of: Parameters<typeof stateOfUnit>): boolean => stateOfUnit(...of)?.loaded === true;

export const hasUnit = (...of: Parameters<typeof stateOfUnit>): boolean => isPresent(stateOfUnit(...of));

export const isStopped = (...of: Parameters<typeof stateOfUnit>): boolean => isDown(stateOfUnit(...of));

export const isStarting = (...of: Parameters<typeof stateOfUnit>): boolean => stateOfUnit(...of)?.starting === true;

export const serves = (...[context, host, unit]: Parameters<typeof stateOfUnit>): boolean =>
  isUp(stateOfUnit(context, host, unit)) && endedUnits(context).get(host.name)?.includes(unit) !== true;

/** Whether the unit serves, and runs from something else than it is to run from. */
export function restarts(context: Context, { host, start }: Installation): boolean {
  if (start === undefined) return false;
  const { name, digest } = start.action;
  if (!serves(context, host, name)) return false;
  const unit = stateOfUnit(context, host, name)!;
  return unit.digest !== digest || unit.replaced === true || start.action.readEdited !== undefined;
}

/** Shell text that fails unless the unit runs. A restart that was ordered and has not begun leaves it active. */
export const running = (unit: string): string => sh`s=$(systemctl show -p ActiveState -p Job ${unit})
case $s in *Job=[1-9]*) echo ${`${unit} is about to be restarted`}; exit 1 ;; *ActiveState=active*) ;; *) echo ${unit}": $s"; exit 1 ;; esac`;

/** Shell text that succeeds when the host's own API server is ready. */
export const READYZ: Shell = `${KUBECTL} get --raw /readyz --request-timeout=5s`;

/** The same, and ends the script with a word if not. */
export const API_READY: Shell = `${READYZ} || { echo 'kube-apiserver.service runs, and is not ready'; exit 1; }`;

/** Waits for that as long as a rollout would. */
export const untilRunning = ({ cluster }: Context, unit: string): WaitAction => ({
  kind: 'wait',
  condition: running(unit),
  timeoutSeconds: cluster.rollout.timeoutSeconds,
  units: [unit],
  restarts: RESTARTS,
  followsStarts: true,
});
