import { sh, type Shell } from '../base/quote.ts';
import { once } from '../base/once.ts';
import type { HostState } from '../engine/state.ts';

const NAME = 'times';

/**
 * Prints `SECONDS NAME` for the configuration files below `roots` and for the running units. systemd makes the link `invocation:UNIT` when
 * it starts one (unit_export_state_files in src/core/unit.c).
 */
export const timesProbe = (roots: readonly string[], units: readonly string[]): { name: string; script: Shell } => ({
  name: NAME,
  script: sh`find ${roots} -maxdepth 8 -type f ! -name '*.crt' ! -name '*.key' -printf '%T@ %p\n' 2>/dev/null
find ${units.map((unit) => `/run/systemd/units/invocation:${unit}`)} -printf '%T@ %f\n' 2>/dev/null || :`,
});

const timesOf = once(
  ({ probes }: HostState) =>
    new Map((probes[NAME] ?? '').split('\n').map((line) => [line.slice(line.indexOf(' ') + 1), Number.parseFloat(line)] as const)),
);

/** Whether the file already had its present content when the unit was started, so that the process has read that content. */
export function predatesStart(state: HostState, path: string, unit: string): boolean {
  const [written, started] = [timesOf(state).get(path), timesOf(state).get(`invocation:${unit}`)];
  return written !== undefined && started !== undefined && written <= started;
}
