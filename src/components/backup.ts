import { bug } from '../base/errors.ts';
import type { Shell } from '../base/quote.ts';
import { scriptOf } from '../base/scripts.ts';
import { LOCAL_BACKUPS } from '../config/schema.ts';
import type { BackupSchedule, Bucket, Cluster } from '../config/cluster.ts';
import type { Component, FileSpec, PackageUse } from './component.ts';
import { ETCDCTL_AT_URL, SNAPSHOT_SCRIPT } from './etcd.ts';
import { BIN, isEtcdMember, UNITS } from './topology.ts';

export const DIRECTORY = '/etc/slipway/backup';
const SCRIPT = `${DIRECTORY}/run`;
const SNAPSHOT = `${DIRECTORY}/snapshot`;
const RECIPIENTS = `${DIRECTORY}/recipients`;
export const BACKUP_SERVICE = 'slipway-backup.service';
const SERVICE_FILE = `${UNITS}/${BACKUP_SERVICE}`;
export const BACKUP_TIMER = 'slipway-backup.timer';
export const TIMER_FILE = `${UNITS}/${BACKUP_TIMER}`;
const AT_BOOT = `${UNITS}/timers.target.wants/${BACKUP_TIMER}`;
/** The latest encrypted copy of the state directory (`NAME.age`), and the `recipients` that it is encrypted for. */
export const STATE_COPIES = '/var/lib/slipway/state';
/** The results of this host's most recent backups. */
export const RESULTS = '/var/lib/slipway/backup';

/**
 * Prints `timer active` where there is a timer, and `service activating` while a backup is being made; `success SECONDS BYTES PATH` for
 * each destination of the last one, `failure SECONDS WHY` when a later one failed, and `due SECONDS` for the first scheduled time after the
 * last completed run; times are in seconds since 1970. Prints `state behind` where the state directory was not copied here for the
 * recipients that the host has (its backups take two keys then), and also `state missing` where it was never copied.
 */
export const BACKUP_PROBE = {
  name: 'backup',
  script: scriptOf('view/backup', { TIMER_FILE, TIMER: BACKUP_TIMER, SERVICE: BACKUP_SERVICE, RESULTS, COPIES: STATE_COPIES, RECIPIENTS }),
};

/** Shell text that inspects the destinations, which may be slow or unreachable: see checks/backup-destinations.sh. */
export const inspectDestinations = ({ to }: BackupSchedule): Shell =>
  scriptOf('checks/backup-destinations', { DIRECTORIES: directoriesOf(to), UPLOADS: bucketsOf(to).map(({ script }) => script), RESULTS });

/** The distribution packages that scheduled backups need. */
const backupPackages = ({ backup: wanted }: Pick<Cluster, 'backup'>): readonly PackageUse[] =>
  bucketsOf(wanted?.to ?? []).length === 0 ? [] : [{ name: 'curl', provides: ['curl'] }];

interface Upload {
  s3: Bucket;
  /** The index of this destination in `backup.to`. */
  index: number;
  script: string;
}

const directoriesOf = (to: BackupSchedule['to']): string[] => to.filter((place) => typeof place === 'string');

const bucketsOf = (to: BackupSchedule['to']): Upload[] =>
  to
    .flatMap((place, index) => (typeof place === 'string' ? [] : [{ ...place, index }]))
    .map((bucket, i) => ({ ...bucket, script: `${DIRECTORY}/s3-${i + 1}` }));

function uploading({ s3, index, script }: Upload, rest: { cluster: string; keep: number }): FileSpec[] {
  const { endpoint, bucket, prefix, region, caFile, pathStyle } = s3;
  const [protocol, host] = endpoint.replace(/\/$/, '').split('//') as [string, string];
  const credentials = `${script}.credentials`;
  const authority = `${script}.ca`;
  const server = pathStyle ? host : `${bucket}.${host}`;
  const folder = prefix === '' ? '' : `${prefix}/`;
  const data = {
    ...{ authority: caFile === undefined ? '' : authority, credentials, region, folder, ...rest },
    folderInQuery: encodeURIComponent(folder),
    place: `s3://${bucket}/${folder}`,
    origin: `${protocol}//${server}`,
    // The Host header as clients send it: without the default port.
    host: server.replace(protocol === 'https:' ? /:443$/ : /:80$/, ''),
    path: pathStyle ? `/${bucket}` : '',
  };
  return [
    { path: credentials, from: { ref: `credentials:${index}`, secret: true } },
    ...(caFile === undefined ? [] : [{ path: authority, from: { ref: `file:${index}` } } satisfies FileSpec]),
    { path: script, from: { template: 'backup/s3.sh.hbs', data }, mode: '0700' },
  ];
}

export const backup: Component = {
  name: 'backup',
  summary: 'A timer that writes encrypted backups of the cluster from its etcd members.',
  runsOn: (host, cluster) => cluster.backup !== undefined && isEtcdMember(host),
  optionalArtifacts: ['age'],
  packages: backupPackages,
  ownedPaths: [DIRECTORY, SERVICE_FILE, TIMER_FILE, AT_BOOT],
  declare({ cluster, host, versions }) {
    if (!cluster.backup) throw bug('there is no schedule for backups');
    const { schedule, recipients, to, keep } = cluster.backup;
    const buckets = bucketsOf(to);
    return {
      packages: backupPackages(cluster),
      artifacts: ['age'],
      directories: [{ path: DIRECTORY, mode: '0700' }],
      files: [
        { path: SNAPSHOT, from: SNAPSHOT_SCRIPT },
        ...buckets.flatMap((bucket) => uploading(bucket, { cluster: cluster.name, keep })),
        { path: RECIPIENTS, from: { template: 'backup/recipients.hbs', data: { recipients } } },
        {
          path: SCRIPT,
          from: {
            template: 'backup/run.sh.hbs',
            data: {
              age: `${BIN}/age`,
              cluster: cluster.name,
              etcd: `${BIN}/etcd`,
              etcdctlAtUrl: ETCDCTL_AT_URL,
              host: host.name,
              keep,
              kubernetes: versions.kubernetes,
              local: to.includes(LOCAL_BACKUPS) ? LOCAL_BACKUPS : '',
              recipients: RECIPIENTS,
              results: RESULTS,
              snapshot: SNAPSHOT,
              stateCopies: STATE_COPIES,
              directories: directoriesOf(to),
              uploads: buckets.map(({ script }) => script),
            },
          },
          mode: '0700',
        },
        { path: SERVICE_FILE, from: { template: 'backup/slipway-backup.service.hbs', data: { script: SCRIPT } }, mode: '0644' },
        { path: TIMER_FILE, from: { template: 'backup/slipway-backup.timer.hbs', data: { schedule } }, mode: '0644' },
      ],
      links: { [AT_BOOT]: TIMER_FILE },
    };
  },
};
