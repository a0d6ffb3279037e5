import type { Problem } from '../problem.ts';
import { isTolerated } from '../taints.ts';
import type { Rule } from './rule.ts';

/** Labels that the kubelet sets, and resets if they are changed (kubelet, default labels). */
const KUBELET_LABELS = ['kubernetes.io/hostname', 'kubernetes.io/os', 'kubernetes.io/arch'];

const ownLabels: Rule = {
  needs: [],
  check: (cluster) =>
    cluster.hosts.flatMap((host, i) =>
      Object.keys(host.labels)
        .filter((key) => KUBELET_LABELS.includes(key))
        .map((key) => ({
          path: ['spec', 'hosts', i, 'labels', key],
          atKey: true,
          message: 'the kubelet sets this label itself',
          hint: 'Remove it.',
        })),
    ),
};

const ownTaints: Rule = {
  needs: [],
  check: (cluster) =>
    cluster.hosts.flatMap((host, i) => {
      const seen = new Set<string>();
      return host.taints.flatMap((taint, t): Problem[] => {
        const path = ['spec', 'hosts', i, 'taints', t];
        if (taint.key.startsWith('node.kubernetes.io/')) {
          return [
            {
              path,
              message: `${taint.key} is a taint that Kubernetes sets and removes based on node conditions`,
              hint: 'Use a key of your own.',
            },
          ];
        }
        if (seen.has(`${taint.key}:${taint.effect}`)) {
          return [
            {
              path,
              message: `${taint.key}:${taint.effect} is listed twice; each key and effect pair must be unique`,
              hint: 'Remove one of them.',
            },
          ];
        }
        seen.add(`${taint.key}:${taint.effect}`);
        if (
          taint.key === 'node-role.kubernetes.io/control-plane' &&
          host.roles.includes('control-plane') &&
          !host.roles.includes('worker')
        ) {
          return [
            { path, message: 'control planes that are not workers have this taint anyway', hint: 'Remove it.', warning: 'TAINT_IMPLIED' },
          ];
        }
        return [];
      });
    }),
};

const etcdOnlyIsNoNode: Rule = {
  needs: ['hosts.roles'],
  check: (cluster) =>
    cluster.hosts.flatMap((host, i): Problem[] => {
      if (host.roles.some((role) => role !== 'etcd')) return [];
      const field = Object.keys(host.labels).length > 0 ? 'labels' : host.taints.length > 0 ? 'taints' : undefined;
      if (field === undefined) return [];
      const message = 'this host runs only etcd and is not a node, so they have no effect';
      return [{ path: ['spec', 'hosts', i, field], atKey: true, message, hint: `Remove ${field}, or add a role.`, warning: 'NOT_A_NODE' }];
    }),
};

const placeForAddons: Rule = {
  needs: ['hosts.roles', 'hosts.address', 'hosts.taints', 'addons'],
  check: ({ hosts, addons }) => {
    const wanted = [...(addons.coredns === false ? [] : ['CoreDNS']), ...(addons.metricsServer ? ['metrics-server'] : [])];
    const nodes = hosts.filter(({ roles }) => roles.some((role) => role !== 'etcd'));
    if (wanted.length === 0 || nodes.length === 0 || nodes.some(({ taints }) => taints.every(isTolerated))) return [];
    return [
      {
        path: ['spec', 'hosts'],
        atKey: true,
        message: `every node has a taint that keeps ${wanted.join(' and ')} away`,
        hint: 'Leave a node without taints, or give it the key CriticalAddonsOnly instead.',
        warning: 'ADDONS_NO_NODE',
      },
    ];
  },
};

export const nodeRules: readonly Rule[] = [ownLabels, ownTaints, etcdOnlyIsNoNode, placeForAddons];
