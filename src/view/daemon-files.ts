import { sh } from '../base/quote.ts';
import { ALL_SOCKETS } from '../components/containerd.ts';
import { CNI_CONFIG } from '../components/cni.ts';
import { SUBNET_FILE } from '../components/flanneld.ts';
import type { HostState } from '../engine/state.ts';

/** Prints those that are missing or empty, of the files that daemons make when they start and never again. */
export const DAEMON_FILES_PROBE = {
  name: 'daemon-files',
  script: sh`for s_f in ${[...ALL_SOCKETS, CNI_CONFIG, SUBNET_FILE]}; do [ -s "$s_f" ] || [ -S "$s_f" ] || echo "$s_f"; done`,
};

/** Which of these files a unit has lost. Units are read before probes: one that is active had made them by then. */
export function lostBy({ units, probes }: HostState, unit: string, paths: readonly string[]): string[] {
  const missing = units[unit]?.active === 'active' ? (probes[DAEMON_FILES_PROBE.name] ?? '').split('\n') : [];
  return paths.filter((path) => missing.includes(path));
}
