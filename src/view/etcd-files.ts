import { scriptOf } from '../base/scripts.ts';
import { list } from '../base/words.ts';
import { DATA, HAS_SERVED } from '../components/etcd.ts';
import type { Host } from '../config/cluster.ts';

/** Prints what `deletedFiles` reads. etcd goes on with files that were deleted, and says that it is well: what they hold is lost when it ends. */
export const PRINT_DELETED_FILES = scriptOf('view/etcd-files', { DATA, MARKER: HAS_SERVED });

const FILES = { database: 'its database', log: 'its write-ahead log' };
export type EtcdFile = keyof typeof FILES;

export const deletedFiles = (printed = ''): EtcdFile[] =>
  (Object.keys(FILES) as EtcdFile[]).filter((file) => printed.split('\n').includes(`deleted ${file}`));

export interface Loss {
  host: Host;
  message: string;
  hint: string;
}

/** The members that have lost files, each with the way out that loses least. */
export function lossesOf(members: readonly Host[], deletedOn: (host: Host) => readonly EtcdFile[]): Loss[] {
  const damaged = members.filter((host) => deletedOn(host).length > 0);
  const areMostWhole = 2 * damaged.length < members.length;
  const source = members.find((host) => !deletedOn(host).includes('database'));
  const lastResort = source ? `slipway restore --from-member ${source.name}` : 'restore an earlier backup';
  return damaged.map((host) => {
    const { name } = host;
    const files = deletedOn(host).map((file) => FILES[file]);
    return {
      host,
      message: `etcd has lost ${list(files)} in ${DATA}/member, and cannot start again`,
      hint: areMostWhole
        ? `the others have the data: slipway remove ${name}, write it to the cluster file again, then slipway join ${name}`
        : `restart neither etcd nor its host: as long as it runs, slipway backup saves all of it, for slipway restore FILE. If it has ended: ${lastResort}`,
    };
  });
}
