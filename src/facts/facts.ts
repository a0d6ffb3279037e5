/** What an installation of ours left on a host that tells of which cluster it was. */
export interface ClusterTraces {
  /** metadata.name, by the host's record. */
  name?: string | undefined;
  /** As which of its hosts it was installed, by its own record. */
  host?: string | undefined;
  /** 32 hex digits; missing on hosts of clusters that were installed before there were ids. */
  id?: string | undefined;
  /** sha256 of the certificate of the `kubernetes` authority. */
  authority?: string | undefined;
  /** The private address that its daemons were given. */
  address?: string | undefined;
}

export type CgroupDriver = 'systemd' | 'cgroupfs';

/** What one host is, as read by the facts script in one round trip. Sizes in bytes, times in milliseconds since 1970 unless named otherwise. */
export interface Facts {
  hostname: string;
  os: { id: string; versionId: string; prettyName: string; like: readonly string[] };
  /** Of its programs, by Go's names: amd64, arm64; anything else as uname prints it. */
  arch: string;
  kernel: string;
  /** The command of process 1. */
  init: string;
  systemdVersion: number;
  machineId: string;
  productUuid: string | undefined;
  /** Changes at every boot; in a container, whose kernel does not reboot with it, completed by the start of process 1. */
  bootId: string;
  /** Seconds since process 1 was started. Missing: it cannot be told. */
  uptime?: number | undefined;
  /** Whether it is a container (nspawn, LXC, docker) whose kernel belongs to somebody else. Missing: it is not. */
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
  /** Directories of fixed names, ours and Kubernetes', that links lead away from. `link`, which leads `to`, is the directory itself or one above. */
  moved?: readonly { path: string; link: string; to: string }[] | undefined;
  /** Those of them, and those above, where fstab or a mount unit has a file system that is not mounted. */
  unmounted?: readonly string[] | undefined;
  /** The version of Slipway that has last changed something here. */
  changedBy?: string | undefined;
  /** The format version of Slipway's records in /var/lib/slipway. Missing: the host has none. */
  recordsVersion?: number | undefined;
  /** The host's clock, and the operator's at the moment the line arrived: their difference is the skew within one round trip. */
  clock: { host: number; operator: number };
  interfaces: readonly { name: string; mac: string; mtu: number; up: boolean; addresses: readonly { address: string; prefix: number }[] }[];
  /** The main IPv4 table. `destination` is `default` or a network with its prefix; `device` is empty for unreachable and blackhole routes. */
  routes: readonly { destination: string; via: string | undefined; device: string; source: string | undefined }[];
  /** For each address asked for: the way there, by `ip route get`. */
  routesTo: Readonly<Record<string, { device: string; source: string } | undefined>>;
  /** Its addresses from which packets to pods would go by another table of routes than the main one. */
  detours?: readonly { from: string; table: string }[] | undefined;
  swap: readonly { device: string; size: number }[];
  /**
   * What sets kernel parameters at boot in files that sort behind most others, and services that make swap without swap.target. `cloudInit`: it is still
   * making the host what it is to be. `selinux`: it will be enforcing.
   */
  boot?:
    | {
        sysctls: readonly { place: string; key: string; value: string }[];
        swapServices: readonly string[];
        cloudInit?: boolean | undefined;
        selinux?: boolean | undefined;
      }
    | undefined;
  /** Daemons that look after network interfaces, and are at work or were when the host became a node. */
  networkManagers?: readonly ('NetworkManager' | 'systemd-networkd')[] | undefined;
  /** What the kernel can do: by trying, or because the module is there to be loaded (then it is in `unloaded`). */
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
    /** Those of the same modules that a file of modprobe.d keeps from being loaded. */
    barred?: readonly { module: string; file: string }[] | undefined;
    /** The version of ZFS, where that is loaded. */
    zfs?: string | undefined;
    /** Whether nf_conntrack_max can be written. */
    conntrackWritable: boolean;
    /** Whether a negative oom_score_adj can be set. */
    oomScoreAdjNegative: boolean;
    inotifyInstances: number;
    /** What a container may not do: set kernel parameters outside of `net`, read the kernel's log. */
    lacks?: readonly ('sysctls' | 'kmsg')[] | undefined;
    /** Bridges with guests and a network card, while what bridges pass on is not shown to the rules of FORWARD. */
    unfilteredBridges?: readonly string[] | undefined;
  };
  iptables: { present: boolean; mode: 'nft' | 'legacy' | 'unknown'; version: string; forwardPolicy: 'ACCEPT' | 'DROP' | 'unknown' };
  /** firewalld, ufw, nftablesService: active now or at the next boot; docker: its daemon is installed. */
  firewall: {
    firewalld: boolean;
    ufw: boolean;
    docker: boolean;
    nftablesService: boolean;
    /** Base chains that drop by their policy or, what comes in, by a rule against all; iptables' own among them (`ip filter FORWARD`). */
    dropChains?: readonly { family: string; table: string; chain: string; hook: 'input' | 'forward' | 'output' }[] | undefined;
    /** One of them is in the tables of iptables-legacy. */
    legacyDrops?: boolean | undefined;
    /** A file that gives iptables its rules at boot, and has some of a cluster's. */
    saved?: string | undefined;
    /** Whom the host was last told to let in; undefined: it never was. */
    admitted?: readonly { cidr: string; port: number }[] | undefined;
  };
  /** fapolicyd is at work, and no rule of it speaks of our programs. */
  fapolicyd?: boolean | undefined;
  /** The sudo by which these facts were read writes down what it is sent. */
  sudoRecords?: boolean | undefined;
  selinux: 'enforcing' | 'permissive' | 'disabled';
  /** `address` is `*` for every address; `process` is empty for the kernel's own sockets (vxlan, wireguard) and where it cannot be told. */
  listening: readonly { protocol: 'tcp' | 'udp'; address: string; port: number; process: string }[];
  /** The resolver file that pods should inherit: the real one where /etc/resolv.conf is systemd-resolved's stub. */
  resolvConf: { path: string; nameservers: readonly string[]; missing?: boolean | undefined };
  /** Commands that exist, of those that we ask about (zstd, gzip, tar, apt-get, dnf, zypper, modprobe, conntrack, ...). */
  commands: readonly string[];
  /** The cluster of ours that the host says it belongs to. */
  cluster?: ClusterTraces | undefined;
  /** Who makes the control groups of pods on a node of ours. Missing: it cannot be told. */
  cgroupDriver?: CgroupDriver | undefined;
  /** Whether our containerd has a place of its own, because somebody else's has the usual one or had it when we came. */
  containerdBeside: boolean;
  /**
   * Traces of installations, each with the path that shows it: slipway (our own), kubeadm, k3s, rke2, kubeasz, rancher, ...; `kubernetes` is of unknown origin, or
   * ours; `unit` is a systemd
   * unit with the name of one of ours or a drop-in for it, `containerd` one of containerd's, `cni` a network configuration that the container runtime would read.
   */
  leftovers: readonly { of: string; path: string }[];
}

/** The first interface that has this address. */
export const interfaceWith = ({ interfaces }: Facts, wanted: string | undefined): Facts['interfaces'][number] | undefined =>
  interfaces.find(({ addresses }) => addresses.some(({ address }) => address === wanted));
