import { containerdPlace } from '../../components/containerd.ts';
import { DATA } from '../../components/etcd.ts';
import type { Host } from '../../config/cluster.ts';
import { OPT, VAR } from '../../engine/state.ts';
import type { Facts } from '../../facts/facts.ts';
import { finding, isOurs, perHost, type PreflightCheck } from './preflight.ts';

/** Mounts of pods, and what daemons run from, are found by their real paths: behind a link they would be nobody's. */
export const directories: PreflightCheck = {
  id: 'directories',
  title: 'Directories are where daemons look for them',
  run: (context) =>
    perHost(context, (host, facts) =>
      movedDirectories(host, facts).map(({ path, to }) =>
        finding(isOurs(facts) ? 'warning' : 'error', host.name, {
          what: `${path} leads to ${to} by a link`,
          hint: `Mount it there instead: remove the link, write "${to} ${path} none bind 0 0" to /etc/fstab, then mkdir ${path} and mount ${path}.`,
        }),
      ),
    ),
};

/** Those that the host's daemons use, and that are links. */
export function movedDirectories({ roles }: Host, facts: Facts): NonNullable<Facts['moved']> {
  const used = [OPT, VAR, '/var/lib/kubelet', containerdPlace(facts).root, ...(roles.includes('etcd') ? [DATA] : [])];
  return (facts.moved ?? []).filter(({ path }) => used.includes(path));
}
