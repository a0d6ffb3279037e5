import { list } from '../base/words.ts';
import { DATA } from '../components/etcd.ts';
import type { Host } from '../config/cluster.ts';
import { deletedEtcdFiles, hasData, hasDatabase, quorumOf } from './members.ts';
import type { Observed } from './observed.ts';

const FILES = { database: 'its database', log: 'its write-ahead log' };

export interface Loss {
  host: Host;
  message: string;
  hint: string;
}

/**
 * The members that have lost files, each with the recovery that loses the least data. A member that was not read does not count as intact.
 */
export function etcdFileLosses(observed: Pick<Observed, 'states'>, members: readonly Host[]): Loss[] {
  const damaged = members.filter((host) => deletedEtcdFiles(observed, host).length > 0);
  const whole = members.filter((host) => hasData(observed, host) && !damaged.includes(host));
  const areMostWhole = whole.length >= quorumOf(members.length);
  const source = whole[0] ?? members.find((host) => hasDatabase(observed, host));
  const lastResort = source ? `slipway restore --from-member ${source.name}` : 'restore an earlier backup';
  return damaged.map((host) => {
    const { name } = host;
    const files = deletedEtcdFiles(observed, host).map((file) => FILES[file]);
    return {
      host,
      message: `etcd has lost ${list(files)} in ${DATA}/member, and cannot start again`,
      hint: areMostWhole
        ? `the others have the data: slipway remove ${name}, add it to the cluster file again, then slipway join ${name}`
        : `restart neither etcd nor its host: as long as it runs, slipway backup saves all of it, for slipway restore FILE. If it has stopped: ${lastResort}`,
    };
  });
}
