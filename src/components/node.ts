import { RETIRED_HOST_FILES } from '../formats/migrations.ts';
import type { Component, Declaration } from './component.ts';
import { BIN, isNode, PKI, TOOLS, UNITS } from './topology.ts';

/** Values that the kubelet wants with protectKernelDefaults, and what pod traffic needs. */
export const sysctls: Readonly<Record<string, string>> = {
  'net.ipv4.ip_forward': '1',
  'net.bridge.bridge-nf-call-iptables': '1',
  'vm.overcommit_memory': '1',
  'vm.panic_on_oom': '0',
  'kernel.panic': '10',
  'kernel.panic_on_oops': '1',
  'kernel.keys.root_maxkeys': '1000000',
  'kernel.keys.root_maxbytes': '25000000',
  'fs.inotify.max_user_instances': '8192',
  'fs.inotify.max_user_watches': '524288',
};

/** Sorts after the files of hardening guides and distributions: at boot, the last file that sets a parameter wins. */
export const SYSCTL_FILE = '/etc/sysctl.d/zz-slipway.conf';

/**
 * Masked by a link to /dev/null. Everything that enables swap at boot (fstab, units, zram-generator, swap partitions) is
 * started through this target.
 */
const SWAP_TARGET = `${UNITS}/swap.target`;

export const kernelModules: readonly string[] = ['overlay', 'br_netfilter'];

/** Created on every host, including etcd-only hosts. */
const DIRECTORIES = ['/opt/slipway', BIN, '/etc/slipway'].map((path) => ({ path, mode: '0755' }));

const OF_NODES: Declaration = {
  directories: [...DIRECTORIES, ...[TOOLS, '/etc/kubernetes', PKI].map((path) => ({ path, mode: '0755' }))],
  sysctls,
  links: { [SWAP_TARGET]: '/dev/null' },
  files: [
    {
      path: SYSCTL_FILE,
      from: { template: 'node/sysctl.conf.hbs', data: { settings: Object.entries(sysctls).map(([key, value]) => ({ key, value })) } },
      mode: '0644',
    },
    {
      path: '/etc/modules-load.d/slipway.conf',
      from: { template: 'node/modules.conf.hbs', data: { modules: kernelModules } },
      mode: '0644',
    },
    { path: `${PKI}/ca.crt`, from: { ref: 'authority:kubernetes' }, mode: '0644' },
  ],
};

/** What a host needs before any daemon starts. */
export const node: Component = {
  name: 'node',
  sharedPaths: ['/opt/slipway'],
  summary: 'The directories that several components share, and the kernel settings of nodes.',
  runsOn: () => true,
  ownedPaths: ['/etc/kubernetes', '/etc/slipway', SYSCTL_FILE, ...RETIRED_HOST_FILES, '/etc/modules-load.d/slipway.conf', SWAP_TARGET],
  // Static pod manifests, audit policies and similar files are commonly stored here.
  userDirectories: ['/etc/kubernetes', '/etc/slipway'],
  declare: ({ host }) => (isNode(host) ? OF_NODES : { directories: DIRECTORIES }),
};
