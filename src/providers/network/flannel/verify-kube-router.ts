import { count } from '../../../base/words.ts';
import { isNode } from '../../../components/topology.ts';
import { asked, healthFindings, healthProbe } from '../../../checks/verify/health.ts';
import { verdict, type VerifyCheck } from '../../../checks/verify/verify.ts';

export const kubeRouter: VerifyCheck = {
  id: 'kube-router',
  title: 'Every kube-router is healthy',
  covers: isNode,
  glanced: true,
  applies: ({ cluster }) => cluster.network.networkPolicy,
  probe: (host, context) => healthProbe(context, { host, component: 'kube-router' }),
  run: (context) => verdict(healthFindings(context, 'kube-router'), { message: `on ${count(asked(context).length, 'node')}` }),
};
