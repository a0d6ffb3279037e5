import { recoverState } from '../../verbs/recover/recover.ts';
import { confirmPlan } from '../ask/confirm-plan.ts';
import { ending } from '../result/ending.ts';
import { keepSafeText } from '../result/keep-safe.ts';
import { nextCommand } from '../result/next-command.ts';
import { withSession } from '../run/session.ts';
import type { Handler } from './command.ts';
import { globalOptions } from './options.ts';

const NOTE = `Recovery replaces all CAs in three rolling stages, of which this is the next. Pods keep running and Secrets stay readable.
Afterwards, all existing kubeconfigs and all other copies of the state directory are refused.`;

const RESTART_PODS = 'pods that use the Kubernetes API, such as operators and ingress controllers';

/** Takes over a running cluster without its state directory. */
export const recover: Handler = async ({ options: given }, io) => {
  const options = globalOptions(given);
  const { file } = options;
  const pause = given['pause'] === true;
  const note = pause ? NOTE : `${NOTE}\nYou will have to restart ${RESTART_PODS}; --pause lets you do that before they lose access.`;
  return withSession('state recover', { options, io }, async (session) => {
    const recovered = await recoverState(session, { pause, confirm: confirmPlan(session, { options, io, note }) });
    if (recovered === undefined)
      return ending(
        session,
        { finish: { kind: 'unchanged' }, options, io },
        () => `Nothing to recover: ${session.state.directory} is complete.`,
      );
    return ending(session, { ...recovered, options, io }, (took) =>
      (recovered.waitsFor
        ? [
            `Paused after ${took}: the old and the new kubernetes CA are both trusted.`,
            `Restart ${RESTART_PODS}. Then: ${nextCommand(['state', 'recover'], { file })}`,
          ]
        : [
            `Recovered in ${took}: the cluster has new CAs. Next:`,
            `  Restart ${RESTART_PODS}, unless you did during a pause.`,
            `  Replace all kubeconfigs: ${nextCommand(['kubeconfig'], { file })}`,
            `  If the lost directory may have been stolen: ${nextCommand(['secrets', 'rotate', '--now'], { file })}`,
            keepSafeText(session),
          ]
      ).join('\n'),
    );
  });
};
