import { hasDnsCache, STATIC_PODS } from '../dns-cache.ts';
import { isOff } from '../flags.ts';
import type { Rule } from './rule.ts';

const mount = (path: string): string => `Mount the disk at ${path}, or a directory of it (mount --bind), before the host is installed.`;
const field = (name: string): string => `Write it as spec.network.${name}.`;
const MEMBERS = 'Remove it: etcd members and their names are derived from spec.hosts.';

/**
 * Flags that cannot be overridden, by component, each with a hint. Unit sandboxes, backups, reset and other daemons rely on their values.
 */
const RESERVED_FLAGS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  etcd: {
    'data-dir': mount('/var/lib/etcd'),
    'wal-dir': mount('/var/lib/etcd'),
    name: MEMBERS,
    // These are set in etcd's environment, and etcd exits if a setting is given both there and as a flag.
    'initial-cluster': MEMBERS,
    'initial-cluster-state': MEMBERS,
    'initial-cluster-token': MEMBERS,
  },
  containerd: { root: mount('/var/lib/containerd'), state: 'Remove it.' },
  kubelet: { 'root-dir': mount('/var/lib/kubelet'), 'cluster-domain': field('clusterDomain') },
  'kube-proxy': { 'proxy-mode': field('proxy.mode'), 'cluster-cidr': field('podCidr') },
  flanneld: { 'public-ip': 'Write it as the privateAddress of each host.' },
  'kube-router': { 'service-cluster-ip-range': field('serviceCidr'), 'run-firewall': field('networkPolicy') },
  'kube-apiserver': { 'service-cluster-ip-range': field('serviceCidr') },
  'kube-controller-manager': {
    'cluster-cidr': field('podCidr'),
    'node-cidr-mask-size': field('nodeCidrMaskSize'),
    'service-cluster-ip-range': field('serviceCidr'),
  },
};

const reservedFlags: Rule = {
  needs: [],
  check: ({ components }) =>
    Object.entries(RESERVED_FLAGS).flatMap(([component, flags]) =>
      Object.entries(flags)
        .filter(([flag]) => components[component]?.args[flag] !== undefined)
        .map(([flag, hint]) => ({
          path: ['spec', 'components', component, 'args', flag],
          atKey: true,
          message: `${component} cannot be given --${flag}: other components would not use the new value`,
          hint,
        })),
    ),
};

const LOCAL = ['127.0.0.1', '0.0.0.0'];

/** By component and flag, the values that keep it listening where health gates, verification and node-local load balancers connect. */
const LISTENING: Readonly<Record<string, Readonly<Record<string, readonly string[]>>>> = {
  'kube-apiserver': { 'secure-port': ['6443'], 'bind-address': ['0.0.0.0'] },
  'kube-controller-manager': { 'secure-port': ['10257'], 'bind-address': LOCAL },
  'kube-scheduler': { 'secure-port': ['10259'], 'bind-address': LOCAL },
  kubelet: { 'healthz-port': ['10248'], 'healthz-bind-address': LOCAL },
  'kube-proxy': { 'healthz-bind-address': [...LOCAL.map((address) => `${address}:10256`), ...LOCAL] },
  'kube-router': { 'health-port': ['20244'], 'health-addr': LOCAL },
};

const listeningFlags: Rule = {
  needs: [],
  check: ({ components }) =>
    Object.entries(LISTENING).flatMap(([component, flags]) =>
      Object.entries(flags).flatMap(([flag, allowed]) => {
        const value = components[component]?.args[flag];
        if (value === undefined || allowed.includes(value)) return [];
        return {
          path: ['spec', 'components', component, 'args', flag],
          message: `with --${flag}=${value}, ${component} would not listen where Slipway expects it`,
          hint: `Remove it, or write ${allowed.join(' or ')}.`,
        };
      }),
    ),
};

const LOGS = '/var/log/kubernetes';

const auditLogPath: Rule = {
  needs: [],
  check: ({ components }) => {
    const path = components['kube-apiserver']?.args['audit-log-path'] ?? '';
    if (path === '' || path === '-' || (path.startsWith(`${LOGS}/`) && !path.includes('/../'))) return [];
    return [
      {
        path: ['spec', 'components', 'kube-apiserver', 'args', 'audit-log-path'],
        message: `kube-apiserver can write only to ${LOGS}, and would not start`,
        hint: 'Name a file there, or "-" for the journal. Another disk can be mounted there.',
      },
    ];
  },
};

const etcdPrefix: Rule = {
  needs: [],
  check: ({ components }) => {
    const prefix = components['kube-apiserver']?.args['etcd-prefix'];
    // Slashes around it make no difference to the API server.
    if (prefix === undefined || /^\/*registry\/*$/.test(prefix)) return [];
    return [
      {
        path: ['spec', 'components', 'kube-apiserver', 'args', 'etcd-prefix'],
        message:
          'Slipway reads etcd objects only under /registry: verification would fail, and a new encryption key would lose all Secrets',
        hint: 'Remove it. If a cluster was installed with it, reset the cluster before the next apply: its objects are not migrated.',
      },
    ];
  },
};

/** The eviction signals that have default thresholds in the kubelet (kubernetes, pkg/kubelet/eviction/defaults_linux.go). */
const SIGNALS = ['memory.available', 'nodefs.available', 'nodefs.inodesFree', 'imagefs.available', 'imagefs.inodesFree'];

const evictionSignals: Rule = {
  needs: [],
  check: ({ components }) => {
    const thresholds = components['kubelet']?.args['eviction-hard'] ?? '';
    const off = SIGNALS.filter((signal) => !thresholds.includes(signal));
    if (thresholds === '' || off.length === 0) return [];
    return [
      {
        path: ['spec', 'components', 'kubelet', 'args', 'eviction-hard'],
        message: `this replaces all of the kubelet's default thresholds: none is left for ${off.join(', ')}`,
        hint: 'List these too; use <0% to disable one.',
        warning: 'EVICTION_PARTIAL',
      },
    ];
  },
};

/** Only a warning, because a signer may be running in the cluster. */
const servingCertificates: Rule = {
  needs: [],
  check: ({ components }) => {
    const signer = components['kube-controller-manager']?.args['cluster-signing-kubelet-serving-cert-file'];
    if (signer || isOff(components['kubelet']?.args['rotate-server-certificates'] ?? 'false')) return [];
    return [
      {
        path: ['spec', 'components', 'kubelet', 'args', 'rotate-server-certificates'],
        message:
          'kubelets would ignore their serving certificates and ask for others, which Slipway neither approves nor signs: logs, exec and metrics would fail',
        hint: 'Remove it, unless you run an approver and a signer for kubernetes.io/kubelet-serving: slipway apply and slipway certs renew renew these certificates.',
        warning: 'KUBELET_SERVING_UNSIGNED',
      },
    ];
  },
};

const staticPods: Rule = {
  needs: ['addons.coredns'],
  check: (cluster) => {
    const path = cluster.components['kubelet']?.args['pod-manifest-path'];
    if (path === undefined || !hasDnsCache(cluster) || [STATIC_PODS, `${STATIC_PODS}/`].includes(path)) return [];
    return [
      {
        path: ['spec', 'components', 'kubelet', 'args', 'pod-manifest-path'],
        message: `the kubelet has one directory for static pods, and would stop the DNS cache, which is in ${STATIC_PODS}`,
        hint: `Write ${STATIC_PODS}, and put your pods there.`,
      },
    ];
  },
};

export const flagRules: readonly Rule[] = [
  reservedFlags,
  listeningFlags,
  auditLogPath,
  etcdPrefix,
  evictionSignals,
  servingCertificates,
  staticPods,
];
