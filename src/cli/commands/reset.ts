import type { FinalBackup } from '../../verbs/final-backup.ts';
import { reset as resetHosts } from '../../verbs/reset.ts';
import { confirmByName, refuseWrongName } from '../ask/confirm-name.ts';
import { ending } from '../result/ending.ts';
import { nextCommand } from '../result/next-command.ts';
import { planText } from '../result/plan-text.ts';
import { withSession } from '../run/session.ts';
import { painter } from '../style.ts';
import type { Handler } from './command.ts';
import { clusterIdOption, globalOptions, type GlobalOptions } from './options.ts';

/** Restores the hosts to their original state, after the user confirms with the cluster name. */
export const reset: Handler = async ({ options: given }, io) => {
  const options = globalOptions(given);
  const name = given['confirm'] as string | undefined;
  const accepted = clusterIdOption(given);
  return withSession('reset', { options, io }, async (session) => {
    refuseWrongName(session.cluster.name, name);
    const finish = await resetHosts(session, {
      accepted,
      skipBackup: given['skipBackup'] === true,
      confirm: async ({ plan, context: { cluster, limit } }) => {
        await session.settleDisplay();
        io.stderr.write(`${planText(plan, { paint: painter(io.color.stderr), details: options.verbose })}\n`);
        const hosts = limit ?? cluster.hosts.map((host) => host.name);
        const warning = `All cluster components and data on ${hosts.join(', ')} will be deleted.`;
        return confirmByName({ name: cluster.name, given: name, warning }, { options, io });
      },
    });
    return ending(session, { finish, options, io }, (took) =>
      finish.kind === 'unchanged'
        ? `Nothing to do: the cluster is not installed on ${options.limit.length === 0 ? 'its hosts' : options.limit.join(', ')} (${took}).`
        : `Done in ${took}: the hosts are back in their original state.` +
          (options.limit.length > 0
            ? ''
            : `\nThe CAs and keys of ${session.cluster.name} stay in ${session.state.directory}: remove it when you no longer need them.`) +
          (finish.backup ? `\n${restoreHint(finish.backup, options)}` : ''),
    );
  });
};

const restoreHint = ({ file, identity }: FinalBackup, options: Pick<GlobalOptions, 'file'>): string =>
  'A final backup of etcd is in the state directory. To restore it (after slipway state decrypt, if the directory is encrypted):\n' +
  `  ${nextCommand(['restore', file, '--identity', identity], { file: options.file })}`;
