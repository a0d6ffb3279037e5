/** Traces of a Slipway installation on a host that identify its cluster. */
export interface ClusterTraces {
  /** metadata.name, from the host's record. */
  name?: string | undefined;
  /** The host name that it was installed under, from its record. */
  host?: string | undefined;
  /** 32 hex digits; missing on hosts of clusters that were installed before there were ids. */
  id?: string | undefined;
  /** sha256 of the `kubernetes` CA certificate. */
  authority?: string | undefined;
  /** The private address that its daemons are configured with. */
  address?: string | undefined;
}

export type CgroupDriver = 'systemd' | 'cgroupfs';

/**
 * Facts about one host, read by the facts script in one round trip. Sizes are in bytes, and times in milliseconds since 1970 unless stated
 * otherwise.
 */
export interface Facts {
  hostname: string;
  os: { id: string; versionId: string; prettyName: string; like: readonly string[] };
  /** The userland architecture, by Go's names: amd64, arm64. Unknown ones are as uname prints them. */
  arch: string;
  kernel: string;
  /** The command of process 1. */
  init: string;
  systemdVersion: number;
  machineId: string;
  productUuid: string | undefined;
  /** Changes at every boot. A container's kernel does not reboot with it, so there the start time of process 1 is appended. */
  bootId: string;
  /** Seconds since process 1 started; missing if unknown. */
  uptime?: number | undefined;
  /** The container type (nspawn, LXC, docker), if the host is a container and so shares its kernel. */
  container?: string | undefined;
  cpus: number;
  memory: { total: number; available: number };
  /** Free space of the file systems that hold these directories (or their nearest existing parent). */
  disks: readonly {
    path: string;
    free: number;
    total: number;
    /** As in /proc/mounts: ext4, xfs, overlay, ... */
    type?: string | undefined;
    readOnly?: boolean | undefined;
    noexec?: boolean | undefined;
  }[];
  /** Fixed Slipway and Kubernetes directories that a symlink redirects. `link` is the directory itself or a parent; `to` is its target. */
  moved?: readonly { path: string; link: string; to: string }[] | undefined;
  /** Those fixed directories, or their parents, that have an fstab entry or a mount unit but are not mounted. */
  unmounted?: readonly string[] | undefined;
  /** The version of Slipway that last changed this host. */
  changedBy?: string | undefined;
  /** The format version of Slipway's records in /var/lib/slipway. Missing: the host has none. */
  recordsVersion?: number | undefined;
  /** The host's clock, and the operator's when the line arrived. Their difference is the skew, accurate to one round trip. */
  clock: { host: number; operator: number };
  interfaces: readonly { name: string; mac: string; mtu: number; up: boolean; addresses: readonly { address: string; prefix: number }[] }[];
  /**
   * The main IPv4 table. `destination` is `default` or a network with its prefix; `device` is empty for unreachable and blackhole routes.
   */
  routes: readonly { destination: string; via: string | undefined; device: string; source: string | undefined }[];
  /** The route to each requested address, from `ip route get`. */
  routesTo: Readonly<Record<string, { device: string; source: string } | undefined>>;
  /** Source addresses of the host whose packets to pods would use a routing table other than the main one. */
  detours?: readonly { from: string; table: string }[] | undefined;
  swap: readonly { device: string; size: number }[];
  /**
   * Boot-time settings: kernel parameters in files that sort after most others, and services that enable swap without swap.target.
   * `cloudInit`: cloud-init is still configuring the host. `selinux`: SELinux will be enforcing.
   */
  boot?:
    | {
        sysctls: readonly { place: string; key: string; value: string }[];
        swapServices: readonly string[];
        cloudInit?: boolean | undefined;
        selinux?: boolean | undefined;
      }
    | undefined;
  /** Daemons that manage network interfaces, and are active now or were when the host became a node. */
  networkManagers?: readonly ('NetworkManager' | 'systemd-networkd')[] | undefined;
  /** Kernel features, detected by testing them or by finding a loadable module (which is then listed in `unloaded`). */
  kernelFeatures: {
    cgroup: 1 | 2;
    /** Enabled controllers: cpu, cpuset, memory, pids, ... */
    cgroupControllers?: readonly string[] | undefined;
    overlay: boolean;
    vxlan: boolean;
    bridgeNetfilter: boolean;
    wireguard: boolean;
    ipvs: boolean;
    nftables: boolean;
    tun?: boolean | undefined;
    /** Modules that exist and have not been loaded yet, of: vxlan, overlay, br_netfilter, wireguard, ip_vs, nf_tables. */
    unloaded?: readonly string[] | undefined;
    /** Those of the same modules that a file in modprobe.d blocks. */
    barred?: readonly { module: string; file: string }[] | undefined;
    /** The version of ZFS, where that is loaded. */
    zfs?: string | undefined;
    /** Whether nf_conntrack_max can be written. */
    conntrackWritable: boolean;
    /** Whether a negative oom_score_adj can be set. */
    oomScoreAdjNegative: boolean;
    inotifyInstances: number;
    /** What a container is not permitted to do: set kernel parameters outside `net`, or read the kernel log. */
    lacks?: readonly ('sysctls' | 'kmsg')[] | undefined;
    /** Bridges with guests and a network card whose bridged traffic does not currently pass through the FORWARD rules. */
    unfilteredBridges?: readonly string[] | undefined;
  };
  iptables: { present: boolean; mode: 'nft' | 'legacy' | 'unknown'; version: string; forwardPolicy: 'ACCEPT' | 'DROP' | 'unknown' };
  /** firewalld, ufw, nftablesService: active now or at the next boot; docker: its daemon is installed. */
  firewall: {
    firewalld: boolean;
    ufw: boolean;
    docker: boolean;
    nftablesService: boolean;
    /** Base chains that drop by policy or, for input, by a catch-all rule. Includes the chains of iptables (`ip filter FORWARD`). */
    dropChains?: readonly { family: string; table: string; chain: string; hook: 'input' | 'forward' | 'output' }[] | undefined;
    /** One of them is in the tables of iptables-legacy. */
    legacyDrops?: boolean | undefined;
    /** A file that restores iptables rules at boot and contains some rules of a cluster. */
    saved?: string | undefined;
    /** The firewall allow-list last written to the host; undefined if there never was one. */
    admitted?: readonly { cidr: string; port: number }[] | undefined;
  };
  /** fapolicyd is active and has no rule for Slipway's binaries. */
  fapolicyd?: boolean | undefined;
  /** The sudo through which these facts were read logs its input. */
  sudoRecords?: boolean | undefined;
  selinux: 'enforcing' | 'permissive' | 'disabled';
  /** `address` is `*` for all addresses. `process` is empty for kernel sockets (vxlan, wireguard) and when it is unknown. */
  listening: readonly { protocol: 'tcp' | 'udp'; address: string; port: number; process: string }[];
  /** The resolver file that pods should inherit: the real one where /etc/resolv.conf is systemd-resolved's stub. */
  resolvConf: { path: string; nameservers: readonly string[]; missing?: boolean | undefined };
  /** The commands that exist, among those checked (zstd, gzip, tar, apt-get, dnf, zypper, modprobe, conntrack, ...). */
  commands: readonly string[];
  /** The Slipway cluster that the host belongs to, according to the host. */
  cluster?: ClusterTraces | undefined;
  /** The cgroup driver of a node that Slipway manages; missing if unknown. */
  cgroupDriver?: CgroupDriver | undefined;
  /** Whether Slipway's containerd uses separate paths, because another containerd uses the default ones or did at install time. */
  containerdBeside: boolean;
  /**
   * Traces of installations, each with the path that shows it. `of` is slipway, kubeadm, k3s, rke2, kubeasz, rancher, ..., or:
   * - `kubernetes`: of unknown origin, possibly Slipway.
   * - `unit`: a systemd unit with the name of a Slipway unit, or a drop-in for it.
   * - `containerd`: the same for containerd.
   * - `cni`: a network configuration that the container runtime would read.
   */
  leftovers: readonly { of: string; path: string }[];
}

/** The first interface that has this address. */
export const interfaceWith = ({ interfaces }: Facts, wanted: string | undefined): Facts['interfaces'][number] | undefined =>
  interfaces.find(({ addresses }) => addresses.some(({ address }) => address === wanted));
