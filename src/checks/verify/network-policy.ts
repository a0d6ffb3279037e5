import { count } from '../../base/words.ts';
import { podNetworkOf } from '../../components/provider.ts';
import { isNode } from '../../components/topology.ts';
import { failing, notTried, verdict, type Call, type VerifyCheck } from './verify.ts';

/**
 * Each test pod listens on two ports, and a policy allows only one. The pod connects to both through a node-local Service, so that each
 * result belongs to one node. A failed connection counts as denied only if the node, which policies do not restrict, has reached that port
 * just before.
 */
export const networkPolicy: VerifyCheck = {
  id: 'network-policy',
  title: 'A NetworkPolicy denies one connection and allows another',
  covers: isNode,
  smokeTest: true,
  applies: (context) => podNetworkOf(context).enforcesPolicy(context.cluster),
  run(context) {
    const { smokeTest } = context;
    const tested = Object.entries(smokeTest.calls).flatMap(([node, calls]) => {
      const callOf = (wanted: Call['kind']): Call | undefined => calls.find(({ kind }) => kind === wanted);
      const denied = callOf('denied');
      return denied && callOf('self')?.ok && callOf('exempt')?.ok ? [{ node, denied }] : [];
    });
    if (tested.length === 0) return notTried('no pod reaches itself through a Service');
    const findings = tested
      .filter(({ denied }) => !denied.ok)
      .map(({ node }) =>
        failing(node, 'NetworkPolicy is not enforced: a connection that a policy denies succeeds', {
          hint: podNetworkOf(context).hints.policy,
        }),
      );
    return verdict(findings, { message: `on ${count(tested.length, 'node')}` });
  },
};
