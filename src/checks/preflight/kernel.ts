import { sysctls } from '../../components/node.ts';
import { suffices } from '../../engine/actions/sysctl.ts';
import { atLeast } from '../../facts/os/os.ts';
import type { Cluster } from '../../config/cluster.ts';
import type { Facts } from '../../facts/facts.ts';
import { finding, isOurs, list, perNode, type PreflightCheck, type PreflightContext, type PreflightFinding } from './preflight.ts';

/** The Ubuntu and RHEL-family packages for the running kernel. */
const EXTRA_MODULES = 'linux-modules-extra-$(uname -r) or kernel-modules-extra-$(uname -r)';

export interface KernelNeed {
  missing(facts: Facts): boolean;
  /** Undefined: always needed. */
  when?(cluster: Cluster): boolean;
  /** The module that provides the feature, unless it is built in. */
  module?: string;
  what: string;
  hint: string;
}

export const loadHint = (module: string): string =>
  `Try modprobe ${module}; where the module is missing, install the distribution's full kernel (such as ${EXTRA_MODULES}), and in a container let the machine load it.`;

const needs: readonly KernelNeed[] = [
  {
    missing: ({ kernelFeatures }) => !kernelFeatures.overlay,
    module: 'overlay',
    what: 'the kernel has no overlay file system, which containers require',
    hint: loadHint('overlay'),
  },
  {
    missing: ({ kernelFeatures }) => !kernelFeatures.bridgeNetfilter,
    module: 'br_netfilter',
    what: 'the kernel has no br_netfilter, without which Services fail between pods of one node',
    hint: loadHint('br_netfilter'),
  },
  {
    when: ({ network }) => network.proxy.mode === 'ipvs',
    missing: ({ kernelFeatures }) => !kernelFeatures.ipvs,
    module: 'ip_vs',
    what: 'the kernel has no IPVS (network.proxy.mode: ipvs)',
    hint: `${loadHint('ip_vs')} Or choose mode: iptables.`,
  },
  {
    when: ({ network }) => network.proxy.mode === 'nftables',
    missing: ({ kernelFeatures, kernel }) => !kernelFeatures.nftables || !atLeast(kernel, '5.13'),
    what: 'the kernel does not support network.proxy.mode: nftables, which needs nf_tables of Linux 5.13 or newer',
    hint: 'Choose mode: iptables, or upgrade the kernel.',
  },
];

export const unmetNeeds = (
  among: readonly KernelNeed[],
  { cluster, host, facts }: { cluster: Cluster; host: string; facts: Facts },
): (PreflightFinding | undefined)[] =>
  among
    .filter((need) => need.when?.(cluster) ?? true)
    .map(({ missing, module, what, hint }) => (missing(facts) ? finding('error', host, { what, hint }) : barred(host, facts, module)));

/** A blocked module that is already loaded works until the next boot. That is only a warning, so that it does not block a repair. */
function barred(host: string, facts: Facts, wanted: string | undefined): PreflightFinding | undefined {
  const { barred: all = [], unloaded = [] } = facts.kernelFeatures;
  const found = all.find(({ module }) => module === wanted);
  if (found === undefined) return undefined;
  const { module, file } = found;
  return finding(isOurs(facts) && !unloaded.includes(module) ? 'warning' : 'error', host, {
    what: `${file} keeps the kernel module ${module} from being loaded, which a node needs at every boot`,
    hint: `Remove the lines about ${module} from that file; Slipway does not undo a host's hardening.`,
  });
}

/** The kubelet exits without these kernel parameters (protectKernelDefaults), or without the kernel log, which it reads for OOM kills. */
function confined(context: PreflightContext, host: string, facts: Facts): (PreflightFinding | undefined)[] {
  const { lacks = [] } = facts.kernelFeatures;
  const found = context.sysctlsOn(host);
  const wrong = Object.entries(sysctls).filter(
    ([key, value]) => !key.startsWith('net.') && key in found && !suffices(key, found[key], value),
  );
  const severity = isOurs(facts) ? 'warning' : 'error';
  return [
    lacks.includes('sysctls') && wrong.length > 0
      ? finding(severity, host, {
          what: 'it is a container that cannot set the kernel parameters that a node needs',
          hint: `On the container’s host, run sysctl -w ${wrong.map(([key, value]) => `${key}=${value}`).join(' ')}, and write them to /etc/sysctl.d/ there.`,
        })
      : undefined,
    lacks.includes('kmsg')
      ? finding(severity, host, {
          what: 'it is a container that cannot read /dev/kmsg, so the kubelet cannot start',
          hint: 'Pass that device through from the container’s host, or link it to /dev/console at every boot.',
        })
      : undefined,
  ];
}

const controllers = ['cpu', 'cpuset', 'memory', 'pids'];

export const kernel: PreflightCheck = {
  id: 'kernel',
  title: 'The kernel has the required features',
  run: (context) =>
    perNode(context, ({ name }, facts) => {
      const { cgroup, cgroupControllers } = facts.kernelFeatures;
      const off = controllers.filter((controller) => cgroupControllers !== undefined && !cgroupControllers.includes(controller));
      return [
        ...unmetNeeds(needs, { cluster: context.cluster, host: name, facts }),
        ...confined(context, name, facts),
        off.length > 0
          ? finding('error', name, {
              what: `the cgroup ${off.length === 1 ? 'controller' : 'controllers'} ${list(off)} ${off.length === 1 ? 'is' : 'are'} off, so the kubelet cannot start`,
              hint: off.includes('memory')
                ? 'Add cgroup_enable=memory to the kernel command line and reboot; in a container, delegate the controllers to it.'
                : 'Enable them on the kernel command line; in a container, delegate the controllers to it.',
            })
          : undefined,
        cgroup === 1
          ? finding('warning', name, {
              what: 'it uses cgroup v1, which Kubernetes keeps only as a last resort and will drop',
              hint: 'Boot with systemd.unified_cgroup_hierarchy=1, or upgrade the operating system, when you can.',
            })
          : undefined,
        atLeast(facts.kernel, '4.18')
          ? undefined
          : finding('error', name, {
              what: `the kernel ${facts.kernel} is too old`,
              hint: 'At least Linux 4.18 is needed: upgrade the operating system.',
            }),
      ];
    }),
};
