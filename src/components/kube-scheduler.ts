import type { Component } from './component.ts';
import { kubeconfig, servingClient } from './kubernetes-client.ts';
import { giveLeaseBack } from './leader-lease.ts';
import { BIN, isControlPlane, localApiServer, UNITS } from './topology.ts';

const identity = { name: 'scheduler', user: 'system:kube-scheduler', server: localApiServer };
const serving = servingClient(identity);
export const SCHEDULER_KUBECONFIG = `/etc/kubernetes/${identity.name}.conf`;

export const kubeScheduler: Component = {
  name: 'kube-scheduler',
  summary: 'Chooses a node for every pod.',
  runsOn: isControlPlane,
  rollout: 'one-by-one',
  ownedPaths: [`${UNITS}/kube-scheduler.service`],
  declare: () => ({
    artifacts: ['kube-scheduler'],
    files: [kubeconfig(identity)],
    certificates: [serving.certificate],
    unit: {
      name: 'kube-scheduler.service',
      path: `${UNITS}/kube-scheduler.service`,
      scored: true,
      template: 'kube-scheduler/kube-scheduler.service.hbs',
      data: { binary: `${BIN}/kube-scheduler`, giveLeaseBack: giveLeaseBack('kube-scheduler') },
      reads: ['authority:kubernetes'],
      flags: [
        { name: 'kubeconfig', value: SCHEDULER_KUBECONFIG },
        { name: 'authentication-kubeconfig', value: SCHEDULER_KUBECONFIG },
        { name: 'authorization-kubeconfig', value: SCHEDULER_KUBECONFIG },
        { name: 'bind-address', value: '127.0.0.1' },
        ...serving.flags,
        { name: 'profiling', value: 'false' },
      ],
    },
    ports: [{ port: 10259, protocol: 'tcp', from: 'local', purpose: 'scheduler health and metrics' }],
    health: { scheme: 'https', port: 10259, path: '/healthz' },
  }),
};
