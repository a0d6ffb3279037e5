import { sh } from '../../base/quote.ts';
import { atLeast, OLD, PROXIES, removeRpms, type OsFamily } from './os.ts';

const rebuilds = ['rhel', 'rocky', 'almalinux', 'centos', 'ol'];

/**
 * dnf waits for another dnf automatically. Packages of this family follow the systemd presets, so none of these is started or enabled.
 * Broken repositories are skipped, because they may have nothing that is needed.
 */
const dnf = "dnf -y -q --setopt=install_weak_deps=False '--setopt=*.skip_if_unavailable=True'";

export const rhel: OsFamily = {
  family: 'rhel',
  packageManager: 'dnf',
  packageCommand: 'dnf',
  packageNames: {
    haproxy: 'haproxy',
    conntrack: 'conntrack-tools',
    iptables: 'iptables-nft',
    nftables: 'nftables',
    ipset: 'ipset',
    ipvsadm: 'ipvsadm',
    iproute: 'iproute',
    socat: 'socat',
    ethtool: 'ethtool',
    zstd: 'zstd',
    nfs: 'nfs-utils',
    wireguard: 'wireguard-tools',
    kmod: 'kmod',
    curl: 'curl',
  },

  recognise({ id, versionId, like }) {
    if (rebuilds.includes(id))
      return atLeast(versionId, '9') ? { proven: false } : { proven: false, refused: `release 9 is the oldest of this family ${OLD}` };
    if (id === 'openeuler') return undefined;
    return id === 'fedora' || like.some((name) => name === 'rhel' || name === 'fedora' || name === 'centos')
      ? { proven: false }
      : undefined;
  },

  installCommand: (packages, { refresh }) => `(
exec </dev/null
${PROXIES}
rpm -q ${sh`${packages}`} >/dev/null 2>&1 && exit 0
${refresh ? `${dnf} --refresh install ${sh`${packages}`}` : `${dnf} install ${sh`${packages}`} || ${dnf} --refresh install ${sh`${packages}`}`}
)`,

  removeCommand: (packages) => removeRpms(packages, 'dnf -y -q remove'),
};

/** openEuler has the same package manager and, except for iptables, the same package names. */
export const openEuler: OsFamily = {
  ...rhel,
  packageNames: { ...rhel.packageNames, iptables: 'iptables' },

  recognise({ id, versionId, like }) {
    if (id === 'openeuler')
      return atLeast(versionId, '22.03') ? { proven: false } : { proven: false, refused: `openEuler 22.03 is the oldest release ${OLD}` };
    return like.includes('openeuler') ? { proven: false } : undefined;
  },
};
