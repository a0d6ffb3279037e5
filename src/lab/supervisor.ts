import { sh, type Shell } from '../base/quote.ts';
import { scriptOf } from '../base/scripts.ts';

/** What runs as a host. */
export interface Power {
  /** Shell text that is run once, in a mount namespace of the host's own: nothing stays mounted when it is killed. */
  prepare: Shell;
  /** Shell text that is run before each start. */
  begin: Shell;
  /** Ends when the host does: with 133 when it wants to be started again, which is nspawn's way to say so. */
  command: readonly string[];
  /** As how many hosts it counts when this machine's processors are short. */
  weight: number;
}

export interface SupervisorOptions {
  /** Mount points of all cgroup hierarchies. */
  hierarchies: readonly string[];
  group: string;
  version: 1 | 2;
  /** systemd starts the script as a unit, gives it its group and mount namespace, and starts it again when the host reboots. */
  units: boolean;
  power: Power;
}

/**
 * The shell script that is the power supply of one host: it ends when the host is switched off and starts it again when it reboots.
 * It runs in a mount namespace and in a cgroup of its own, by which everything of the host is found again.
 */
export function supervisorScript(options: SupervisorOptions): string {
  const prepare = `
# Whoever takes the lab down removes this file first.
[ -e "$0" ] || exit 0
${options.power.prepare}
`;
  const { hierarchies, group, version, units, power } = options;
  const groups = (): Shell => scriptOf('lab/groups', { HIERARCHIES: hierarchies, GROUP: group, VERSION: version, WEIGHT: power.weight });
  return `#!/bin/sh
set -eu
${units ? prepare + unitPart(options) : groups() + prepare + loopPart(options)}`;
}

function unitPart({ power }: SupervisorOptions): string {
  return `
${power.begin}
exec ${sh`${power.command}`}
`;
}

function loopPart({ power }: SupervisorOptions): string {
  return `
while :; do
  ${power.begin}
  status=0
  (enter machine && exec ${sh`${power.command}`}) || status=$?
  [ "$status" = 133 ] || exit "$status"
  clear_groups
done
`;
}
