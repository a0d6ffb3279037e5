import { DEFRAG_SCRIPT, etcd } from '../components/etcd.ts';
import { isEtcdMember } from '../components/topology.ts';
import type { Phase } from '../engine/phase.ts';
import { isLearner, hasNoSpaceAlarm } from '../view/members.ts';
import { plannedHosts, type Context } from './context/context.ts';
import { fileStep, spaceStep } from './steps/step-ids.ts';

/** Runs first, because the API rejects all writes while etcd is over its quota. */
export const etcdSpace: Phase<Context> = {
  id: 'etcd-space',
  title: 'Free space in etcd',
  summary: 'Frees space in an etcd that has exceeded its quota, one member at a time, and re-enables writes.',
  plan(context) {
    const host = plannedHosts(context).find((one) => isEtcdMember(one) && hasNoSpaceAlarm(context, one) && !isLearner(context, one));
    if (host === undefined) return [];
    return [
      {
        id: spaceStep(host),
        host: host.name,
        summary: 'free space in etcd and re-enable writes',
        drift: true,
        action: { kind: 'script', script: `${DEFRAG_SCRIPT} space`, timeoutSeconds: 3600 },
        after: [fileStep(host, etcd, DEFRAG_SCRIPT)],
      },
    ];
  },
};
