import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { sh } from '../base/quote.ts';
import { hostLink } from './layout.ts';
import type { Power } from './supervisor.ts';
import { unsynced } from './unsynced.ts';

export interface ContainerOptions {
  /** Version of the machine's control groups. */
  version: 1 | 2;
  /** Directories that are the lower layers, the topmost first, the image last. */
  layers: readonly string[];
  /** The host's directory, which contains `root`, `upper`, `work` and `var`. */
  directory: string;
  /** Version of the host's systemd; 258 and later boot on cgroup v2 only. */
  systemd: number;
  machine: string;
  hostname: string;
  bridge: string;
  /** Paths on this machine to bind-mount at the same path in the host. */
  binds: readonly string[];
}

/**
 * The timer slack in nanoseconds, which all of a host's processes inherit: PR_SET_TIMERSLACK(2const). Every busy Go program has a thread
 * that wakes every 20 µs (sysmon in runtime/proc.go), and hosts share few CPUs. Without this slack, a cluster uses an eighth more CPU time
 * (measured).
 */
const TIMER_SLACK = 4_000_000;

/**
 * Runs a host as a systemd-nspawn container on an overlay. /var is a plain directory, because containerd's overlays cannot stack on one.
 */
export function containerPower(options: ContainerOptions): Power {
  const { layers: lower, directory } = options;
  const layers = `lowerdir=${lower.join(':')},upperdir=${directory}/upper,workdir=${directory}/work`;
  return {
    prepare: `echo ${TIMER_SLACK} >/proc/self/timerslack_ns || true
mkdir -p /run/systemd/nspawn
mount -t tmpfs -o mode=0755 tmpfs /run/systemd/nspawn
${sh`mount -t overlay overlay -o ${layers} ${`${directory}/root`}`}`,
    // The network link from the previous start may still exist for a moment.
    begin: `${sh`ip link delete ${hostLink(options.machine)}`} 2>/dev/null || true`,
    command: unsynced(nspawn(options)),
    weight: 1,
  };
}

/** The paths on this machine that are bind-mounted into containers. */
export const machinePaths = (): string[] => ['/dev/kmsg', '/dev/fuse', '/lib/modules'].filter((path) => existsSync(path));

/** The systemd version in an image, taken from a library's file name. 0 if it is unknown. */
export async function systemdOf(image: string): Promise<number> {
  const names = await Promise.all(
    ['usr/lib/systemd', 'usr/lib/x86_64-linux-gnu/systemd', 'usr/lib/aarch64-linux-gnu/systemd'].map((path) =>
      readdir(join(image, path)).catch(() => []),
    ),
  );
  const versions = names.flat().map((name) => Number(/^libsystemd-shared-(\d+)/.exec(name)?.[1] ?? 0));
  return Math.max(0, ...versions);
}

function nspawn(options: ContainerOptions): string[] {
  // On a machine with v1, such a host gets the unified hierarchy: it runs, but without the controllers that a kubelet needs.
  const unified = options.version === 1 && options.systemd >= 258 ? ['env', 'SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1'] : [];
  return [
    ...[...unified, 'systemd-nspawn', '--quiet', '--settings=no', '--boot', '--keep-unit', '--register=no', '--link-journal=no'],
    ...['--resolv-conf=off', '--timezone=off', '--private-users=no', '--capability=all', '--system-call-filter=@keyring bpf @module'],
    // The clock and the kernel modules are shared with this machine.
    '--drop-capability=CAP_SYS_TIME',
    `--machine=${options.machine}`,
    `--hostname=${options.hostname}`,
    `--network-bridge=${options.bridge}`,
    `--directory=${options.directory}/root`,
    `--bind=${options.directory}/var:/var`,
    ...options.binds.map((path) => (path.startsWith('/dev/') ? `--bind=${path}` : `--bind-ro=${path}`)),
  ];
}
