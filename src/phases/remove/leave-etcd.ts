import { quote } from '../../base/quote.ts';
import { ETCDCTL, etcdctlAt } from '../../components/etcd.ts';
import { kubeApiserver } from '../../components/kube-apiserver.ts';
import { etcdClientUrl, isControlPlane, isEtcdMember, leasesInEtcd } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import type { Phase } from '../../engine/phase.ts';
import { stepId, type Desired } from '../../engine/step.ts';
import type { Member } from '../../view/members.ts';
import { plannedHosts, wasRead, type Context } from '../context/context.ts';
import { forgetUser } from '../flannel-store.ts';
import { observerOf } from '../nodes.ts';
import { untilDone } from '../steps/manifests.ts';
import { reloadStep, servesStep } from '../steps/step-ids.ts';
import { listedMembers, memberOf, reached, staying, stepOf, type Removal } from './removal.ts';

/** A control plane stops serving before its etcd goes; a member leaves while it still counts. */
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
        .map((host) => servesStep(host, kubeApiserver));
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
        if (!member) return [...(serves ? [stopApi] : []), ...deleteUser(context, host)];
        return [
          ...(serves ? [stopApi] : []),
          {
            id: stepOf(context, 'leave-etcd', host),
            host: observerOf(context)!.name,
            concerns: host.name,
            summary: `take ${host.name} out of etcd`,
            action: {
              kind: 'script',
              script: leaveScript({ host, member, heir: isThere ? heirOf(context, known!.members, member) : undefined }),
            },
            after: [stepOf(context, 'drain', host), stopApi.id, ...unnamed],
          },
          ...deleteUser(context, host),
        ];
      });
    },
  };
}

/** Where etcd asks its clients who they are. The host's certificate outlives its membership, which a restore may have ended. */
function deleteUser(context: Context, host: Host): Desired[] {
  if (!leasesInEtcd(context.cluster) || !isEtcdMember(host)) return [];
  return [
    {
      id: stepOf(context, 'etcd-user', host),
      host: observerOf(context)!.name,
      concerns: host.name,
      summary: `delete the user ${host.name} of etcd`,
      action: { kind: 'script', script: forgetUser(host.name) },
      after: [stepOf(context, 'drain', host), stepOf(context, 'leave-etcd', host)],
    },
  ];
}

interface Leaving {
  host: Host;
  member: Member;
  /** Who leads after it, if it leads. */
  heir: Member | undefined;
}

function leaveScript({ host, member, heir }: Leaving): string {
  return [
    // A leader that just goes leaves an election behind, and requests that wait for its end. Whoever does not lead refuses this.
    ...(heir ? [`${etcdctlAt(quote(etcdClientUrl(host)))} --command-timeout=5s move-leader ${quote(heir.id)} >/dev/null 2>&1 || :`] : []),
    untilDone(`${ETCDCTL} --command-timeout=10s member remove ${quote(member.id)}`, 60),
  ].join('\n');
}

/** Of the members that stay and vote, the one on the observer, else the first. */
function heirOf(context: Context, members: readonly Member[], leaving: Member): Member | undefined {
  const names = staying(context).map(({ name }) => name);
  const heirs = members.filter(({ id, name, started, learner }) => id !== leaving.id && started && !learner && names.includes(name));
  return heirs.find(({ name }) => name === observerOf(context)?.name) ?? heirs[0];
}
