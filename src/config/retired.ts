import { valueAt } from './issues.ts';
import type { Problem } from './problem.ts';

interface Retired {
  /** Matches a key or value in lower case, without separators. */
  names: RegExp;
  reason: string;
  successor: string;
}

const RETIRED: readonly Retired[] = [
  {
    names: /^weave(net)?$/,
    reason: 'Weave Net is not supported: its project was archived in 2024 and gets no security fixes',
    successor: 'Use network.provider: flannel, or network.provider: none with Calico or Cilium in addons.charts.',
  },
  {
    names: /^(ingressnginx|nginxingress|nginx)$/,
    reason: 'ingress-nginx is not supported: its project was retired in March 2026 and gets no security fixes',
    successor: 'Use addons.haproxyIngress: true, or Traefik or another Gateway API implementation in addons.charts.',
  },
  {
    names: /^(kubernetes|kube|k8s)?dashboard$/,
    reason: 'Kubernetes Dashboard is not supported: its project was archived in January 2026 and gets no security fixes',
    successor: 'Use addons.headlamp: true.',
  },
  {
    names: /^gluster(fs)?$/,
    reason: 'GlusterFS is not supported: Kubernetes removed its volume driver in 1.26',
    successor: 'Use addons.rookCeph or addons.longhorn, or NFS volumes.',
  },
];

/** Rewords the schema's complaint about a field of spec.addons or spec.network whose key or value names retired software. */
export function explainRetired(problem: Problem, root: unknown): Problem {
  const [, section, ...rest] = problem.path;
  if ((section !== 'addons' && section !== 'network') || rest.length > 1) return problem;
  const value = valueAt(root, problem.path);
  // Such as `ingress: { provider: nginx }` or `addons: [dashboard]`.
  const inner: unknown[] = typeof value === 'object' && value !== null ? Object.entries(value).flat() : [value];
  const isUserText = ['manifests', 'kustomize', 'charts', 'clusterDomain'].includes(String(rest[0]));
  const words = (isUserText ? [] : [...rest, ...inner]).flatMap((word) =>
    typeof word === 'string' ? word.toLowerCase().replaceAll(/[-_ ]/g, '') : [],
  );
  const retired = RETIRED.find(({ names }) => words.some((word) => names.test(word)));
  return retired ? { ...problem, message: retired.reason, hint: retired.successor } : problem;
}
