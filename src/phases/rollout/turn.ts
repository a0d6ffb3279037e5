import { sh, type Shell } from '../../base/quote.ts';
import { KUBECTL } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { isDown, isPresent, isUp, type UnitState } from '../../engine/state.ts';
import type { WaitAction } from '../../engine/step.ts';
import { stateOf, type Context } from '../context/context.ts';
import { upgradeOf } from '../context/intent.ts';
import { expiredUnits } from '../issue-certificates.ts';
import type { Installation } from '../steps/install.ts';

/** A unit that restarts this many times counts as failed. */
export const RESTARTS = 12;

/** A part of a health gate: whatever worked before the update must work after it. The fields are those of a WaitAction. */
export interface GateCheck {
  before?: Shell;
  condition: Shell;
}

/**
 * A rollback updates the nodes before the control planes, because a kubelet must not be newer than an API server.
 *
 * @see https://kubernetes.io/releases/version-skew-policy/#kubelet
 */
export const nodesFirst = (context: Context): boolean => upgradeOf(context)?.back === true;

const stateOfUnit = (context: Context, host: Host, unit: string): UnitState | undefined => stateOf(context, host).units[unit];

/** Whether systemd has loaded the unit, so that it can be started. */
export const isLoaded = (...of: Parameters<typeof stateOfUnit>): boolean => stateOfUnit(...of)?.loaded === true;

export const hasUnit = (...of: Parameters<typeof stateOfUnit>): boolean => isPresent(stateOfUnit(...of));

export const isStopped = (...of: Parameters<typeof stateOfUnit>): boolean => isDown(stateOfUnit(...of));

export const isStarting = (...of: Parameters<typeof stateOfUnit>): boolean => stateOfUnit(...of)?.starting === true;

export const serves = (...[context, host, unit]: Parameters<typeof stateOfUnit>): boolean =>
  isUp(stateOfUnit(context, host, unit)) && expiredUnits(context).get(host.name)?.includes(unit) !== true;

/** Whether the unit is running with other inputs than the desired ones. */
export function restarts(context: Context, { host, start }: Installation): boolean {
  if (start === undefined) return false;
  const { name, digest } = start.action;
  if (!serves(context, host, name)) return false;
  const unit = stateOfUnit(context, host, name)!;
  return unit.digest !== digest || unit.replaced === true || start.action.readEdited !== undefined;
}

/** Shell text that fails unless the unit is running. It also checks for a queued restart, during which the unit is still active. */
export const running = (unit: string): string => sh`s=$(systemctl show -p ActiveState -p Job ${unit})
case $s in *Job=[1-9]*) echo ${`${unit} is about to be restarted`}; exit 1 ;; *ActiveState=active*) ;; *) echo ${unit}": $s"; exit 1 ;; esac`;

/** Shell text that succeeds when the host's own API server is ready. */
export const READYZ: Shell = `${KUBECTL} get --raw /readyz --request-timeout=5s`;

/** Like READYZ, but exits the script with a message on failure. */
export const API_READY: Shell = `${READYZ} || { echo 'kube-apiserver.service runs, and is not ready'; exit 1; }`;

/** Waits until the unit is running, with the rollout timeout. */
export const untilRunning = ({ cluster }: Context, unit: string): WaitAction => ({
  kind: 'wait',
  condition: running(unit),
  timeoutSeconds: cluster.rollout.timeoutSeconds,
  units: [unit],
  restarts: RESTARTS,
  followsStarts: true,
});
