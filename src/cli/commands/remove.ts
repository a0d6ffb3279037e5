import { list } from '../../base/words.ts';
import { isServer } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { loadCluster } from '../../config/load.ts';
import type { Removal } from '../../phases/remove/removal.ts';
import { refuseLastControlPlane } from '../../checks/guards/leaving.ts';
import { hostsFromArguments, knownHosts } from '../../verbs/open/limit.ts';
import { remove as removeHosts } from '../../verbs/remove.ts';
import { confirmPlan } from '../ask/confirm-plan.ts';
import { ending } from '../result/ending.ts';
import { withSession } from '../run/session.ts';
import type { Handler } from './command.ts';
import { globalOptions, wholeNumber } from './options.ts';

/** Drains hosts, removes them from etcd and the API, resets them, and removes them from the cluster file. */
export const remove: Handler = async ({ args, options: given }, io) => {
  const removal: Removal = {
    dead: given['dead'] === true,
    force: given['force'] === true,
    timeout: wholeNumber(given['timeout'], '--timeout'),
  };
  const options = { ...globalOptions(given), limit: args };
  const loaded = await loadCluster(options.file);
  const names = hostsFromArguments(await knownHosts(loaded.cluster, { file: options.file, given: args }), args);
  const hosts = loaded.cluster.hosts.filter(({ name }) => names.includes(name));
  refuseLastControlPlane(loaded.cluster, names);
  return withSession('remove', { options, io, loaded }, async (session) => {
    const finish = await removeHosts(session, { removal, deleteData: options.deleteData, confirm: confirmPlan(session, { options, io }) });
    return ending(session, { finish, options, io }, (took) =>
      [`Done in ${took}: ${names.join(', ')} left the cluster and ${options.file}.`, ...(removal.dead ? deadHostAdvice(hosts) : [])].join(
        '\n',
      ),
    );
  });
};

/** Advice about dead hosts, which were not cleaned up. */
export function deadHostAdvice(hosts: readonly Host[]): string[] {
  const servers = hosts.filter(isServer).map(({ name }) => name);
  return [
    'Nothing was changed on the dead hosts. If one starts again, it is not a node or etcd member until slipway join; slipway reset --limit with the old file cleans it.',
    ...(servers.length === 0
      ? []
      : [
          `The keys on ${list(servers)} still give access to the cluster: erase the disk. If others may have it: slipway certs rotate-ca, slipway secrets rotate --now, then new Secrets.`,
        ]),
  ];
}
