import { quote } from '../../base/quote.ts';
import { scriptOf } from '../../base/scripts.ts';
import { count, several } from '../../base/words.ts';
import { ALL_TASKS, containerdPlace } from '../../components/containerd.ts';
import { LOG_LINKS } from '../../components/kubelet.ts';
import { BIN, isNode } from '../../components/topology.ts';
import { isPodName } from '../../view/pod-names.ts';
import { asked, healthFindings, healthProbe } from './health.ts';
import { failing, verdict, warning, type CheckContext, type VerifyCheck, type VerifyFinding } from './verify.ts';

const SILENT = '@containerd is silent';
const UNLINKED = '@logs have no links';

/** Behind the health probe, with what is left of its patience. A kubelet says that it is well while its runtime hangs, and its node is Ready for a while. */
const runtimeProbe = (socket: string): string => `until timeout -s KILL 4 ${BIN}/ctr --address=${quote(socket)} version >/dev/null 2>&1; do
  [ "$(date +%s)" -lt "$s_end" ] || { echo '${SILENT}'; break; }
  sleep 0.3
done`;

/** What is left where somebody has made room on the disk. */
const LEFTOVERS = `[ -d ${LOG_LINKS} ] || echo '${UNLINKED}'
${scriptOf('checks/forgotten-pods', { TASKS: ALL_TASKS })}`;

export const kubelet: VerifyCheck = {
  id: 'kubelet',
  title: 'Every kubelet is healthy',
  covers: isNode,
  probe(host, context) {
    const health = healthProbe(context, { host, component: 'kubelet' });
    return health && `${health}\n${runtimeProbe(containerdPlace(context.facts[host.name]!).socket)}\n${LEFTOVERS}`;
  },
  run: (context) =>
    verdict([...runtimeFindings(context), ...healthFindings(context, 'kubelet'), ...forgottenFindings(context), ...logFindings(context)], {
      message: count(asked(context).length, 'kubelet'),
    }),
};

const runtimeFindings = (context: CheckContext): VerifyFinding[] =>
  asked(context)
    .filter((host) => context.seen(host)!.includes(SILENT))
    .map(({ name }) => {
      const { unit } = containerdPlace(context.facts[name]!);
      return failing(name, 'containerd does not answer', {
        hint: `journalctl -u ${unit} on the host shows details; pods keep running during systemctl restart ${unit}`,
      });
    });

const forgottenFindings = (context: CheckContext): VerifyFinding[] =>
  asked(context).flatMap((host) => {
    // A pod whose logs are gone too is known by its uid.
    const pods = [...context.seen(host)!.matchAll(/^@forgotten (\S+)_([\da-f-]{32,36})$/gm)].map(([, directory, uid]) => {
      const pod = directory!.replace('_', '/');
      return isPodName(pod) ? pod : uid!;
    });
    if (pods.length === 0) return [];
    return warning(host.name, `containerd has lost track of running containers, which may now be duplicated: ${several(pods, 'pods')}`, {
      hint: 'kubectl delete pod stops both the old and the new containers',
    });
  });

/** The kubelet makes the directory when it starts. */
const logFindings = (context: CheckContext): VerifyFinding[] =>
  asked(context)
    .filter((host) => context.seen(host)!.startsWith('HTTP 200') && context.seen(host)!.includes(UNLINKED))
    .map(({ name }) =>
      warning(name, `${LOG_LINKS} is missing, so log collectors cannot find pod logs`, {
        hint: `mkdir ${LOG_LINKS}: each container gets its link there when it starts next`,
      }),
    );
