import { quote } from '../../base/quote.ts';
import { count } from '../../base/words.ts';
import { containerdPlace } from '../../components/containerd.ts';
import { BIN, isNode } from '../../components/topology.ts';
import { asked, healthFindings, healthProbe } from './health.ts';
import { failing, verdict, type CheckContext, type VerifyCheck, type VerifyFinding } from './verify.ts';

const SILENT = '@containerd is silent';

/** Behind the health probe, with what is left of its patience. A kubelet says that it is well while its runtime hangs, and its node is Ready for a while. */
const runtimeProbe = (socket: string): string => `until timeout -s KILL 4 ${BIN}/ctr --address=${quote(socket)} version >/dev/null 2>&1; do
  [ "$(date +%s)" -lt "$s_end" ] || { echo '${SILENT}'; break; }
  sleep 0.3
done`;

export const kubelet: VerifyCheck = {
  id: 'kubelet',
  title: 'Every kubelet is well',
  covers: isNode,
  probe(host, context) {
    const health = healthProbe(context, { host, component: 'kubelet' });
    return health && `${health}\n${runtimeProbe(containerdPlace(context.facts[host.name]!).socket)}`;
  },
  run: (context) =>
    verdict([...runtimeFindings(context), ...healthFindings(context, 'kubelet')], { message: count(asked(context).length, 'kubelet') }),
};

const runtimeFindings = (context: CheckContext): VerifyFinding[] =>
  asked(context)
    .filter((host) => context.seen(host)!.includes(SILENT))
    .map(({ name }) => {
      const { unit } = containerdPlace(context.facts[name]!);
      return failing(name, 'containerd does not answer', {
        hint: `journalctl -u ${unit} on the host tells more; pods go on running through systemctl restart ${unit}`,
      });
    });
