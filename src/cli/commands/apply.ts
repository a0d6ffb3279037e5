import { apply as applyTo } from '../../verbs/apply.ts';
import type { Confirm } from '../../verbs/run.ts';
import { readSavedPlan } from '../../verbs/saved-plan.ts';
import { registeredNodes } from '../../view/nodes.ts';
import { confirmPlan } from '../ask/confirm-plan.ts';
import { ending, partialRunMessage } from '../result/ending.ts';
import { keepSafeText } from '../result/keep-safe.ts';
import { nextCommand } from '../result/next-command.ts';
import { reportPathOf } from '../run/log-file.ts';
import { withSession } from '../run/session.ts';
import type { Handler } from './command.ts';
import { clusterIdOption, globalOptions } from './options.ts';

/** Shows the plan, then changes the hosts to match the cluster file. */
export const apply: Handler = async ({ args, options: given }, io) => {
  const options = globalOptions(given);
  const saved = args[0] === undefined ? undefined : await readSavedPlan(args[0]);
  const accepted = clusterIdOption(given);
  return withSession('apply', { options, io, reported: true }, async (session) => {
    const ask = confirmPlan(session, { options, io });
    let isInstallation = false;
    const confirm: Confirm = (proposal) => {
      isInstallation ||= !registeredNodes(proposal.context)?.size;
      return ask(proposal);
    };
    const finish = await applyTo(session, { ...options, saved, accepted, confirm });
    const keep = isInstallation ? `\n${keepSafeText(session)}` : '';
    const { file, limit } = options;
    // With --limit, the selected hosts may not include an API server.
    const use =
      limit.length > 0
        ? ''
        : ` Use it:\n  ${nextCommand(['kubeconfig'], { file })} --out kubeconfig\n  export KUBECONFIG=$PWD/kubeconfig\n  kubectl get nodes`;
    return ending(session, { finish, options, io }, (took) =>
      finish.kind === 'unchanged'
        ? (partialRunMessage(finish, took) ??
          `Nothing to change: ${limit.length === 0 ? 'the cluster' : limit.join(', ')} ${limit.length > 1 ? 'match' : 'matches'} the cluster file (${took}).`)
        : `${partialRunMessage(finish, took) ?? `Done in ${took}.`}${use}${keep}\nReport: ${reportPathOf(session.cluster.name, io)}`,
    );
  });
};
