import { DEFRAG_SCRIPT, etcd } from '../components/etcd.ts';
import { isEtcdMember } from '../components/topology.ts';
import type { Phase } from '../engine/phase.ts';
import { isLearner, lacksSpace } from '../view/members.ts';
import { plannedHosts, type Context } from './context/context.ts';
import { fileStep, spaceStep } from './steps/step-ids.ts';

/** Before all else: an API that cannot write can be told nothing. */
export const etcdSpace: Phase<Context> = {
  id: 'etcd-space',
  title: 'Room in etcd',
  summary: 'Makes room in an etcd that has used up its quota, one member after the other, and has it take writes again.',
  plan(context) {
    const host = plannedHosts(context).find((one) => isEtcdMember(one) && lacksSpace(context, one) && !isLearner(context, one));
    if (host === undefined) return [];
    return [
      {
        id: spaceStep(host),
        host: host.name,
        summary: 'make room in etcd, which takes no more writes, and let them in again',
        drift: true,
        action: { kind: 'script', script: `${DEFRAG_SCRIPT} space`, timeoutSeconds: 3600 },
        after: [fileStep(host, etcd, DEFRAG_SCRIPT)],
      },
    ];
  },
};
