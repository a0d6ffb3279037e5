import { kubeApiserver } from '../../components/kube-apiserver.ts';
import { podNetworkOf } from '../../components/provider.ts';
import { etcdClientUrl, isControlPlane, isEtcdMember } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import type { Phase } from '../../engine/phase.ts';
import { stepId, type Desired } from '../../engine/step.ts';
import type { Member } from '../../view/members.ts';
import { plannedHosts, wasRead, type Context } from '../context/context.ts';
import { observerOf } from '../observer.ts';
import { reloadStep, healthyStep } from '../steps/step-ids.ts';
import { removeMember } from '../tasks/etcd-members.ts';
import { listedMembers, memberOf, reached, staying, stepOf, type Removal } from './removal.ts';

/** Stops the control plane before its etcd member is removed, and removes the member while it still counts toward quorum. */
export function leaveEtcd({ dead }: Removal): Phase<Context> {
  return {
    id: 'leave-etcd',
    title: 'Remove etcd members',
    summary: 'Stops the control plane of the host, and takes its member out of etcd.',
    plan(context) {
      const known = listedMembers(context);
      const unlisted = reached(context).map(reloadStep);
      const unnamed = reached(context)
        .filter(isControlPlane)
        .map((host) => healthyStep(host, kubeApiserver));
      return plannedHosts(context).flatMap((host): Desired[] => {
        const member = memberOf(context, host);
        const stopApi: Desired = {
          id: stepId(host.name, 'remove', 'control-plane'),
          host: host.name,
          summary: 'stop its API server, controller manager and scheduler',
          action: {
            kind: 'script',
            script: 'systemctl stop kube-apiserver.service kube-controller-manager.service kube-scheduler.service 2>/dev/null || :',
          },
          after: [stepOf(context, 'drain', host), ...unlisted],
        };
        const isThere = !dead && wasRead(context, host);
        const serves = isThere && isControlPlane(host);
        if (!member) return [...(serves ? [stopApi] : []), ...networkCleanUp(context, host)];
        const heir = isThere ? nextLeader(context, known!.members, member) : undefined;
        return [
          ...(serves ? [stopApi] : []),
          {
            id: stepOf(context, 'leave-etcd', host),
            host: observerOf(context)!.name,
            concerns: host.name,
            summary: `take ${host.name} out of etcd`,
            action: removeMember.action({ id: member.id, ...(heir && { handOver: { from: etcdClientUrl(host), to: heir.id } }) }),
            after: [stepOf(context, 'drain', host), stopApi.id, ...unnamed],
          },
          ...networkCleanUp(context, host),
        ];
      });
    },
  };
}

/** Deletes what the pod network stores about the member. */
function networkCleanUp(context: Context, host: Host): Desired[] {
  const after = [stepOf(context, 'drain', host), stepOf(context, 'leave-etcd', host)];
  return (isEtcdMember(host) ? podNetworkOf(context).removeEtcdMember?.(context, host, after) : undefined) ?? [];
}

/** The next leader: the remaining voting member on the observer, or else the first one. */
function nextLeader(context: Context, members: readonly Member[], leaving: Member): Member | undefined {
  const names = staying(context).map(({ name }) => name);
  const heirs = members.filter(({ id, name, started, learner }) => id !== leaving.id && started && !learner && names.includes(name));
  return heirs.find(({ name }) => name === observerOf(context)?.name) ?? heirs[0];
}
