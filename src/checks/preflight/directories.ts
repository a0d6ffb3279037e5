import { containerdPlace } from '../../components/containerd.ts';
import { DATA } from '../../components/etcd.ts';
import type { Host } from '../../config/cluster.ts';
import { OPT, VAR } from '../../engine/state.ts';
import type { Facts } from '../../facts/facts.ts';
import { finding, isOurs, perHost, type PreflightCheck } from './preflight.ts';

/**
 * Mounts of pods, and what daemons run from, are found by their real paths: behind a link they would be nobody's. What is written where a disk is
 * missing is hidden when it comes, and systemd mounts it for the daemon that starts.
 */
export const directories: PreflightCheck = {
  id: 'directories',
  title: 'Directories are not symlinks, and their disks are mounted',
  run: (context) =>
    perHost(context, (host, facts) => [
      ...[...new Map(movedDirectories(host, facts).map(({ link, to }) => [link, to]))].map(([link, to]) =>
        finding(isOurs(facts) ? 'warning' : 'error', host.name, {
          what: `${link} is a symlink to ${to}`,
          hint: `Mount it there instead: remove the link, write "${to} ${link} none bind 0 0" to /etc/fstab, then mkdir ${link} and mount ${link}.`,
        }),
      ),
      ...unmountedDirectories(host, facts).map((path) =>
        finding('error', host.name, {
          what: `the disk for ${path} is not mounted`,
          hint: `mount ${path}; first, with the daemons stopped, move any data you still need from that directory to the disk. To do without that disk, remove it from /etc/fstab, or delete its mount unit, and run systemctl daemon-reload.`,
        }),
      ),
    ]),
};

const usedOn = ({ roles }: Host, facts: Facts): string[] => [
  ...[OPT, VAR, '/var/lib/kubelet', containerdPlace(facts).root],
  ...(roles.includes('etcd') ? [DATA] : []),
];

/** Those that the host's daemons use, and that lie behind links. */
export const movedDirectories = (host: Host, facts: Facts): NonNullable<Facts['moved']> =>
  (facts.moved ?? []).filter(({ path }) => usedOn(host, facts).includes(path));

/** Where a disk is missing for what they use. One that is mounted through a link is listed by another name. */
export function unmountedDirectories(host: Host, facts: Facts): string[] {
  const direct = usedOn(host, facts).filter((used) => !facts.moved?.some(({ path }) => path === used));
  return [...new Set(facts.unmounted)].filter((point) => direct.some((used) => `${used}/`.startsWith(`${point}/`)));
}
