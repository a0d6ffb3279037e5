import { sh, type Shell } from '../base/quote.ts';
import { scriptOf } from '../base/scripts.ts';

/** The commands that run a host. */
export interface Power {
  /** Shell text that is run once, in the host's own mount namespace, so that nothing stays mounted if the host is killed. */
  prepare: Shell;
  /** Shell text that is run before each start. */
  begin: Shell;
  /** Exits when the host stops. As with nspawn, exit code 133 requests a restart. */
  command: readonly string[];
  /** The host's CPU weight under contention, where a container has 1. */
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
 * The shell script that supervises one host: it exits when the host powers off, and restarts the host when it reboots. It runs in its own
 * mount namespace and cgroup, through which all of the host's processes can be found.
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
