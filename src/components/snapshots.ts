import { scriptOf } from '../base/scripts.ts';
import type { Component } from './component.ts';
import { DATA, LOCAL_ETCDCTL, SNAPSHOT_SCRIPT } from './etcd.ts';
import { isEtcdMember, UNITS } from './topology.ts';

const DIRECTORY = '/etc/slipway/snapshots';
const SCRIPT = `${DIRECTORY}/run`;
const TAKE = `${DIRECTORY}/take`;
export const SNAPSHOT_SERVICE = 'slipway-snapshot.service';
export const SNAPSHOT_TIMER = 'slipway-snapshot.timer';
const SERVICE_FILE = `${UNITS}/${SNAPSHOT_SERVICE}`;
const TIMER_FILE = `${UNITS}/${SNAPSHOT_TIMER}`;
const AT_BOOT = `${UNITS}/timers.target.wants/${SNAPSHOT_TIMER}`;

/** Outside etcd's data directory, so that the snapshots survive its loss. */
export const LOCAL_SNAPSHOTS = '/var/lib/slipway/snapshots';

export const SNAPSHOT_SCHEDULE = { hoursAfterBoot: 1, everyHours: 12, keep: 5 } as const;

/** The kubelet evicts pods below this share of free disk space (imagefs.available). */
const RESERVED_PERCENT = 15;

/** Prints `timer STATE` where the timer is installed, and `snapshot FILE BYTES` for each snapshot. */
export const SNAPSHOTS_PROBE = {
  name: 'snapshots',
  script: scriptOf('view/snapshots', { TIMER_FILE, TIMER: SNAPSHOT_TIMER, DIRECTORY: LOCAL_SNAPSHOTS }),
};

/** Separate from the etcd component: adding or changing it must not restart etcd. */
export const snapshots: Component = {
  name: 'snapshots',
  summary: 'A timer that saves a local snapshot on every etcd member twice a day, and keeps the last five.',
  runsOn: isEtcdMember,
  ownedPaths: [DIRECTORY, SERVICE_FILE, TIMER_FILE, AT_BOOT],
  declare: ({ host, versions }) => ({
    directories: [{ path: DIRECTORY, mode: '0700' }],
    files: [
      { path: TAKE, from: SNAPSHOT_SCRIPT },
      {
        path: SCRIPT,
        from: {
          template: 'snapshots/run.sh.hbs',
          data: {
            data: DATA,
            directory: LOCAL_SNAPSHOTS,
            etcdctl: LOCAL_ETCDCTL,
            host: host.name,
            keep: SNAPSHOT_SCHEDULE.keep,
            kubernetes: versions.kubernetes,
            reservedPercent: RESERVED_PERCENT,
            take: TAKE,
          },
        },
        mode: '0700',
      },
      { path: SERVICE_FILE, from: { template: 'snapshots/slipway-snapshot.service.hbs', data: { script: SCRIPT } }, mode: '0644' },
      { path: TIMER_FILE, from: { template: 'snapshots/slipway-snapshot.timer.hbs', data: SNAPSHOT_SCHEDULE }, mode: '0644' },
    ],
    links: { [AT_BOOT]: TIMER_FILE },
  }),
};
