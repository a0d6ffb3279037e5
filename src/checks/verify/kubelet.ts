import { count } from '../../base/words.ts';
import { crictlAt } from '../../components/crictl.ts';
import { LOG_LINKS } from '../../components/kubelet.ts';
import { runtimeOf } from '../../components/provider.ts';
import { isNode } from '../../components/topology.ts';
import { asked, healthFindings, healthProbe } from './health.ts';
import { failing, verdict, warning, type CheckContext, type VerifyCheck, type VerifyFinding } from './verify.ts';

const SILENT = '@runtime is silent';
const UNLINKED = '@logs have no links';

/**
 * Runs after the health probe, within the same deadline. While its runtime hangs, a kubelet still reports healthy and its node stays Ready
 * for a while.
 */
const runtimeProbe = (socket: string): string => `until timeout -s KILL 4 ${crictlAt(socket)} --timeout=4s version >/dev/null 2>&1; do
  [ "$(date +%s)" -lt "$s_end" ] || { echo '${SILENT}'; break; }
  sleep 0.3
done`;

/** Detects a missing directory of log links, typically deleted to free disk space. */
const LEFTOVERS = `[ -d ${LOG_LINKS} ] || echo '${UNLINKED}'`;

export const kubelet: VerifyCheck = {
  id: 'kubelet',
  title: 'Every kubelet is healthy',
  covers: isNode,
  probe(host, context) {
    const health = healthProbe(context, { host, component: 'kubelet' });
    const { on, runtimeCheck } = runtimeOf(context);
    return (
      health &&
      [health, runtimeProbe(on(context.cluster, context.facts[host.name]!).socket), LEFTOVERS, runtimeCheck?.probe ?? ''].join('\n')
    );
  },
  run: (context) =>
    verdict([...runtimeFindings(context), ...healthFindings(context, 'kubelet'), ...providerFindings(context), ...logFindings(context)], {
      message: count(asked(context).length, 'kubelet'),
    }),
};

const runtimeFindings = (context: CheckContext): VerifyFinding[] =>
  asked(context)
    .filter((host) => context.seen(host)!.includes(SILENT))
    .map(({ name }) => {
      const { program, on } = runtimeOf(context);
      const { unit, socket } = on(context.cluster, context.facts[name]!);
      return failing(name, `${program} does not answer`, {
        hint: unit
          ? `journalctl -u ${unit} on the host shows details; pods keep running during systemctl restart ${unit}`
          : `check the service that listens on ${socket}: Slipway does not manage it`,
      });
    });

const providerFindings = (context: CheckContext): VerifyFinding[] =>
  asked(context).flatMap((host) => runtimeOf(context).runtimeCheck?.findings(host, context.seen(host)!) ?? []);

/** The kubelet makes the directory when it starts. */
const logFindings = (context: CheckContext): VerifyFinding[] =>
  asked(context)
    .filter((host) => context.seen(host)!.startsWith('HTTP 200') && context.seen(host)!.includes(UNLINKED))
    .map(({ name }) =>
      warning(name, `${LOG_LINKS} is missing, so log collectors cannot find pod logs`, {
        hint: `mkdir ${LOG_LINKS}: each container gets its link there when it starts next`,
      }),
    );
