import { sh } from '../../base/quote.ts';
import { atLeast, OLD, PROXIES, removeRpms, type OsFamily } from './os.ts';

/** systemd presets decide which services are enabled here too. ZYPP_LOCK_TIMEOUT is how many seconds zypper waits for the lock. */
const zypper = 'ZYPP_LOCK_TIMEOUT=300 zypper --non-interactive --quiet';

/** ZYPPER_EXIT_INF_REPOS_SKIPPED in zypper(8). It is tolerated, because a broken repository may have nothing that is needed. */
const SOURCE_SKIPPED = 106;

export const suse: OsFamily = {
  family: 'suse',
  packageManager: 'zypper',
  packageCommand: 'zypper',
  packageNames: {
    haproxy: 'haproxy',
    conntrack: 'conntrack-tools',
    iptables: 'iptables',
    nftables: 'nftables',
    ipset: 'ipset',
    ipvsadm: 'ipvsadm',
    iproute: 'iproute2',
    socat: 'socat',
    ethtool: 'ethtool',
    zstd: 'zstd',
    nfs: 'nfs-client',
    wireguard: 'wireguard-tools',
    kmod: 'kmod',
    curl: 'curl',
  },

  recognise({ id, versionId, like }) {
    if (id === 'opensuse-microos' || id === 'sl-micro' || id === 'sle-micro')
      return { proven: false, refused: 'its root file system changes only by transactional updates, which are not supported' };
    if (id === 'sles' || id === 'sled' || id === 'opensuse-leap')
      return atLeast(versionId, '15.4')
        ? { proven: false }
        : { proven: false, refused: `release 15.4 is the oldest of this family ${OLD}` };
    return id === 'opensuse-tumbleweed' || like.includes('suse') || like.includes('opensuse') ? { proven: false } : undefined;
  },

  installCommand: (packages, { refresh }) => `(
exec </dev/null
${PROXIES}
rpm -q ${sh`${packages}`} >/dev/null 2>&1 && exit 0
f_install() { ${zypper} install --no-recommends ${sh`${packages}`} || { [ $? = ${SOURCE_SKIPPED} ] && rpm -q ${sh`${packages}`}; }; }
${refresh ? '' : 'f_install && exit 0'}
${zypper} refresh || :
f_install
)`,

  removeCommand: (packages) => removeRpms(packages, `${zypper} remove --clean-deps`),
};
