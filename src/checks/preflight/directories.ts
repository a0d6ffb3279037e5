import { runtimeOf, type Setup } from '../../components/provider.ts';
import { DATA } from '../../components/etcd.ts';
import type { Host } from '../../config/cluster.ts';
import { OPT, VAR } from '../../engine/state.ts';
import type { Facts } from '../../facts/facts.ts';
import { finding, isOurs, perHost, type PreflightCheck } from './preflight.ts';

/**
 * Pod mounts and daemon binaries are found by their real paths, so they would not be recognized behind a symlink. Files written to the
 * mount point of an unmounted disk are hidden once it is mounted, which systemd does when the daemon starts.
 */
export const directories: PreflightCheck = {
  id: 'directories',
  title: 'Directories are not symlinks, and their disks are mounted',
  run: (context) =>
    perHost(context, (host, facts) => [
      ...[...new Map(movedDirectories(context, host, facts).map(({ link, to }) => [link, to]))].map(([link, to]) =>
        finding(isOurs(facts) ? 'warning' : 'error', host.name, {
          what: `${link} is a symlink to ${to}`,
          hint: `Mount it there instead: remove the link, write "${to} ${link} none bind 0 0" to /etc/fstab, then mkdir ${link} and mount ${link}.`,
        }),
      ),
      ...unmountedDirectories(context, host, facts).map((path) =>
        finding('error', host.name, {
          what: `the disk for ${path} is not mounted`,
          hint: `mount ${path}; first, with the daemons stopped, move any data you still need from that directory to the disk. To do without that disk, remove it from /etc/fstab, or delete its mount unit, and run systemctl daemon-reload.`,
        }),
      ),
    ]),
};

const usedOn = (setup: Setup, { roles }: Host, facts: Facts): string[] => [
  ...[OPT, VAR, '/var/lib/kubelet'].concat(runtimeOf(setup).on(setup.cluster, facts).dataDirectory ?? []),
  ...(roles.includes('etcd') ? [DATA] : []),
];

/** The directories that the host's daemons use and that are behind symlinks. */
export const movedDirectories = (setup: Setup, host: Host, facts: Facts): NonNullable<Facts['moved']> =>
  (facts.moved ?? []).filter(({ path }) => usedOn(setup, host, facts).includes(path));

/** The unmounted mount points that hold those directories. A disk mounted through a symlink is listed under another path. */
export function unmountedDirectories(setup: Setup, host: Host, facts: Facts): string[] {
  const direct = usedOn(setup, host, facts).filter((used) => !facts.moved?.some(({ path }) => path === used));
  return [...new Set(facts.unmounted)].filter((point) => direct.some((used) => `${used}/`.startsWith(`${point}/`)));
}
