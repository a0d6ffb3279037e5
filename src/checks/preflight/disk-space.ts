import { runtimeOf } from '../../components/provider.ts';
import { DATA } from '../../components/etcd.ts';
import { isControlPlane, isNode } from '../../components/topology.ts';
import { OPT } from '../../engine/state.ts';
import type { Facts } from '../../facts/facts.ts';
import { atLeast } from '../../facts/os/os.ts';
import type { Host } from '../../config/cluster.ts';
import { finding, isOurs, list, perHost, size, type PreflightCheck, type PreflightFinding } from './preflight.ts';

const GiB = 2 ** 30;

type Disk = Facts['disks'][number];

/** Stands for the data directory of the container runtime. */
const RUNTIME_DATA = 'runtime';

/** The free space that each directory needs: less than `least` is an error, less than `better` a warning. */
const needs: readonly { path: string; least: number; better: number; onlyFor?: (host: Host) => boolean }[] = [
  { path: '/opt', least: 1.5 * GiB, better: 3 * GiB },
  { path: '/var/lib', least: 0.5 * GiB, better: 2 * GiB },
  { path: DATA, least: 0.5 * GiB, better: 8 * GiB, onlyFor: ({ roles }) => roles.includes('etcd') },
  { path: RUNTIME_DATA, least: 1 * GiB, better: 10 * GiB, onlyFor: isNode },
  { path: '/var/lib/kubelet', least: 0.5 * GiB, better: 2 * GiB, onlyFor: isNode },
];

/** The kubelet's eviction thresholds (imagefs.available<15%, nodefs.available<10%). Below them it evicts pods and admits none. */
export const eviction: readonly { path: string; share: number }[] = [
  { path: RUNTIME_DATA, share: 0.15 },
  { path: '/var/lib/kubelet', share: 0.1 },
];

/** The file system that holds `path`. Below /opt, Slipway's programs may have one of their own. */
export function diskFor(facts: Facts, path: string): Disk | undefined {
  const at = (place?: string): Disk | undefined => facts.disks.find((disk) => disk.path === place);
  return (path === '/opt' ? at(OPT) : undefined) ?? at(path);
}

export const diskSpace: PreflightCheck = {
  id: 'disk-space',
  title: 'File systems are writable and have enough free space',
  run: (context) =>
    perHost(context, (host, facts) => {
      const { dataDirectory } = runtimeOf(context).on(context.cluster, facts);
      const runtimeDisk = facts.disks.find(({ path }) => path === dataDirectory);
      const disk = (path: string): Disk | undefined => (path === RUNTIME_DATA ? runtimeDisk : diskFor(facts, path));
      const wanted = needs.filter(({ onlyFor }) => onlyFor === undefined || onlyFor(host));
      return [
        ...usable(
          host.name,
          wanted.map(({ path }) => disk(path)),
        ),
        isNode(host) ? withoutOverlay(host.name, runtimeDisk, facts) : undefined,
        ...room({ host: host.name, wanted, disk, ours: isOurs(facts) }),
        ...pressure(host.name, disk),
        isControlPlane(host) ? auditSpace(host.name, disk('/var/log')) : undefined,
      ];
    }),
};

/**
 * Whether overlayfs can write its layers to a file system of this type.
 *
 * @see https://docs.kernel.org/filesystems/overlayfs.html ("Upper and Lower"), and the release notes of OpenZFS 2.2
 */
function carriesContainers(type: string | undefined, { kernelFeatures: { zfs } }: Facts): boolean {
  if (type === 'zfs') return zfs === undefined || atLeast(zfs, '2.2');
  return !['overlay', 'aufs', 'nfs', 'nfs4', 'cifs'].includes(type ?? '');
}

function usable(host: string, disks: readonly (Disk | undefined)[]): PreflightFinding[] {
  const present = disks.filter((disk) => disk !== undefined);
  const readOnly = present.filter((disk) => disk.readOnly).map(({ path }) => path);
  // Besides Slipway's binaries, package scripts, containers and programs in pod volumes run from these directories.
  const barren = present.filter(({ noexec, path }) => noexec && path !== DATA).map(({ path }) => path);
  return [
    ...(readOnly.length === 0
      ? []
      : [
          finding('error', host, {
            what: `${list(readOnly)} cannot be written: the file system is mounted read-only`,
            hint: 'Look in dmesg for the cause, then mount -o remount,rw, or mount a writable file system there.',
          }),
        ]),
    ...(barren.length === 0
      ? []
      : [
          finding('error', host, {
            what: `${list(barren)} ${barren.length === 1 ? 'is' : 'are'} mounted noexec, so no program can run from there`,
            hint: 'Remove noexec from the options in /etc/fstab, then mount -o remount,exec the file system.',
          }),
        ]),
  ];
}

function withoutOverlay(host: string, disk: Disk | undefined, facts: Facts): PreflightFinding | undefined {
  if (disk === undefined || carriesContainers(disk.type, facts)) return undefined;
  // A host that already runs like this has another snapshotter.
  return finding(isOurs(facts) ? 'warning' : 'error', host, {
    what: `${disk.path} is on ${disk.type!}, which cannot hold container overlay file systems`,
    hint: `Mount a file system of another type there, such as ext4 or xfs${disk.type === 'zfs' ? ' on a zvol; ZFS 2.2 or newer works directly' : ''}.`,
  });
}

interface Question {
  host: string;
  wanted: typeof needs;
  disk(path: string): Disk | undefined;
  /** The host is already installed, so most of the required space is already in use by the cluster. */
  ours: boolean;
}

/** Directories on one file system share its free space, so their requirements add up. */
function room({ host, wanted, disk, ours }: Question): PreflightFinding[] {
  const systems = new Map<string, { free: number; paths: string[]; least: number; better: number }>();
  for (const { path, least, better } of wanted) {
    const here = disk(path);
    if (here === undefined) continue;
    const key = `${here.total} ${here.free}`;
    const known = systems.get(key) ?? { free: here.free, paths: [], least: 0, better: 0 };
    systems.set(key, { free: here.free, paths: [...known.paths, here.path], least: known.least + least, better: known.better + better });
  }
  return [...systems.values()].flatMap(({ free, paths, least, better }) => {
    const short = free < least;
    if (!short && (ours || free >= better)) return [];
    return [
      finding(short && !ours ? 'error' : 'warning', host, {
        what: `${size(free)} free for ${list(paths)}; ${short ? `${size(least)} required` : `${size(better)} recommended`}`,
        hint: 'Free some space, enlarge the file system, or mount another one there.',
      }),
    ];
  });
}

/** The bytes needed for the audit log and its ten rotated files, with a margin for other logs. */
const AUDIT_LOGS = 1.5 * GiB;

/** Hardening guides give logs a file system of their own. */
function auditSpace(host: string, disk: Disk | undefined): PreflightFinding | undefined {
  if (disk === undefined || disk.total === 0 || disk.total >= AUDIT_LOGS) return undefined;
  return finding('warning', host, {
    what: `${disk.path} has ${size(disk.total)} in all, which the audit logs of the API server may fill`,
    hint: `Enlarge it to ${size(AUDIT_LOGS)}, or give kube-apiserver a smaller audit-log-maxsize or audit-log-maxbackup.`,
  });
}

function pressure(host: string, disk: (path: string) => Disk | undefined): PreflightFinding[] {
  const tight = eviction.filter(({ path, share }) => {
    const here = disk(path);
    return here !== undefined && here.total > 0 && here.free / here.total < share;
  });
  const [first] = tight;
  if (first === undefined) return [];
  const here = disk(first.path)!;
  return [
    finding('warning', host, {
      what: `only ${Math.floor((here.free / here.total) * 100)} % of the file system of ${here.path} is free: below ${first.share * 100} % the kubelet evicts pods and admits none`,
      hint: 'Free some space or enlarge the file system before pods run there.',
    }),
  ];
}
