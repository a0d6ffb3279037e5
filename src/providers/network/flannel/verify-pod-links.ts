import { groupBy } from '../../../base/group.ts';
import { count, several } from '../../../base/words.ts';
import { BRIDGE } from './cni-config.ts';
import { LEASES } from './flanneld.ts';
import { isNode } from '../../../components/topology.ts';
import { canFindPods, loosePods, loosePodsProbe } from './loose-pods.ts';
import { asked } from '../../../checks/verify/health.ts';
import { failing, verdict, type VerifyCheck } from '../../../checks/verify/verify.ts';

const REPAIR = 'slipway repair fixes this while the pods keep running';
const DELETE = 'kubectl delete pod: the replacement pod gets a new address';

const LOSSES = {
  unplugged: { what: `cut off from the bridge ${BRIDGE}`, hint: REPAIR },
  stranded: { what: `cut off, and with another gateway than the bridge ${BRIDGE}`, hint: DELETE },
  unleased: { what: `with an address that is free for other pods in ${LEASES}`, hint: REPAIR },
  doubled: { what: 'with an address that another pod was given', hint: DELETE },
};

/** The smoke test cannot detect this: its pods are new, and get a bridge and addresses whatever has happened to existing pods. */
export const podLinks: VerifyCheck = {
  id: 'pod-links',
  title: 'Running pods are still connected to their nodes',
  covers: isNode,
  applies: canFindPods,
  probe: (host, context) => (isNode(host) ? loosePodsProbe(context).script : undefined),
  run(context) {
    const hosts = asked(context);
    const findings = hosts.flatMap((host) =>
      [...groupBy(loosePods(context.seen(host)), ({ loss }) => LOSSES[loss])].map(([{ what, hint }, pods]) => {
        const names = pods.map(({ pod }) => pod);
        return failing(host.name, `${what}: ${several(names, 'pods')}`, { hint });
      }),
    );
    return verdict(findings, { message: `on ${count(hosts.length, 'node')}` });
  },
};
