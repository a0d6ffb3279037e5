import type { Facts } from '../facts/facts.ts';

const GiB = 2 ** 30;

/** Tiers: the upper bound of each, and the rate that is reserved within it. */
type Tiers = readonly (readonly [upTo: number, rate: number])[];

/**
 * GKE's formula: GiB reserved per GiB of memory, and millicores reserved per CPU.
 * @see https://cloud.google.com/kubernetes-engine/docs/concepts/plan-node-sizes
 */
const node: Readonly<Record<'memory' | 'cpu', Tiers>> = {
  memory: [
    [4, 0.25],
    [8, 0.2],
    [16, 0.1],
    [128, 0.06],
    [Infinity, 0.02],
  ],
  cpu: [
    [1, 60],
    [2, 10],
    [4, 5],
    [Infinity, 2.5],
  ],
};

/** For etcd, API server, controller manager and scheduler. Memory was measured at 0.8 to 1.1 GiB; CPU is what kubeadm's pods request. */
const controlPlane = { memory: 1, cpu: 650 };

/** The largest share of memory or CPU that is reserved, so that small hosts can still run pods. */
const MAX_RESERVED_SHARE = 0.5;

/**
 * The resources reserved for everything other than pods, as Kubernetes quantities. Memory is rounded up to whole GiB, because the amount
 * that the kernel keeps for itself differs between boots.
 */
export function reservedFor({ cpus, memory: { total } }: Pick<Facts, 'cpus' | 'memory'>, also: { controlPlane: boolean }) {
  const gib = Math.ceil(total / GiB);
  const kept = (of: 'memory' | 'cpu', size: number): number => tieredSum(size, node[of]) + (also.controlPlane ? controlPlane[of] : 0);
  return {
    cpu: `${Math.ceil(Math.min(kept('cpu', cpus), cpus * 1000 * MAX_RESERVED_SHARE))}m`,
    memory: `${Math.ceil(Math.min(kept('memory', gib), gib * MAX_RESERVED_SHARE) * 1024)}Mi`,
  };
}

function tieredSum(size: number, tiers: Tiers): number {
  return tiers.reduce((sum, [upTo, rate], i) => sum + Math.max(0, Math.min(size, upTo) - (tiers[i - 1]?.[0] ?? 0)) * rate, 0);
}

/**
 * `OOMScoreAdjust` for a daemon that a node or the cluster depends on: the values that the kubelet uses for itself and for node-critical
 * pods. Undefined if the host may not set a negative value.
 */
export function oomScore({ kernelFeatures }: Pick<Facts, 'kernelFeatures'>, of: 'runtime' | 'server'): number | undefined {
  if (!kernelFeatures.oomScoreAdjNegative) return undefined;
  return of === 'runtime' ? -999 : -997;
}
