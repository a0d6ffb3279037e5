import { sh } from '../base/quote.ts';
import type { Probe } from '../components/provider.ts';
import type { HostState } from '../engine/state.ts';

export const DAEMON_FILES = 'daemon-files';

/** Prints which of these files, which daemons create only at startup, are missing or empty. */
export const daemonFilesProbe = (paths: readonly string[]): Probe => ({
  name: DAEMON_FILES,
  script: sh`for s_f in ${paths}; do [ -s "$s_f" ] || [ -S "$s_f" ] || echo "$s_f"; done`,
});

/** Which of these files a unit has lost. Units are read before probes run, so an active unit had already created them. */
export function missingDaemonFiles({ units, probes }: HostState, unit: string, paths: readonly string[]): string[] {
  const missing = units[unit]?.active === 'active' ? (probes[DAEMON_FILES] ?? '').split('\n') : [];
  return paths.filter((path) => missing.includes(path));
}
