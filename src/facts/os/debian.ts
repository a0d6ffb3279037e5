import { sh, type Shell } from '../../base/quote.ts';
import { scriptOf } from '../../base/scripts.ts';
import { atLeast, OLD, PROXIES, type OsFamily } from './os.ts';

/** Releases on which the tests on real hosts run. */
const provenReleases = ['11', '12', '13'];

const APT = 'apt-get -q -y -o DPkg::Lock::Timeout=300 -o Acquire::Retries=3 -o Dpkg::Options::=--force-confold';

/** Runs the scripts in a subshell, with the packages as positional parameters. */
const about = (packages: readonly string[], scripts: readonly Shell[]): Shell =>
  `(\n${sh`set -- ${packages}`}\n${scriptOf('facts/debian')}${scripts.join('')})`;

export const debian: OsFamily = {
  family: 'debian',
  packageManager: 'apt',
  packageCommand: 'apt-get',
  packageNames: {
    haproxy: 'haproxy',
    conntrack: 'conntrack',
    iptables: 'iptables',
    nftables: 'nftables',
    ipset: 'ipset',
    ipvsadm: 'ipvsadm',
    iproute: 'iproute2',
    socat: 'socat',
    ethtool: 'ethtool',
    zstd: 'zstd',
    nfs: 'nfs-common',
    wireguard: 'wireguard-tools',
    kmod: 'kmod',
    curl: 'curl',
  },

  recognise({ id, versionId, like }) {
    if (id === 'debian') {
      // Testing and unstable have no version.
      if (versionId === '') return { proven: false };
      return atLeast(versionId, '11')
        ? { proven: provenReleases.includes(versionId) }
        : { proven: false, refused: 'Debian 11 is the oldest release supported' };
    }
    if (id === 'ubuntu')
      return atLeast(versionId, '22.04') ? { proven: false } : { proven: false, refused: `Ubuntu 22.04 is the oldest release ${OLD}` };
    return like.includes('debian') || like.includes('ubuntu') ? { proven: false } : undefined;
  },

  installCommand: (packages, { refresh, archives }) =>
    about(packages, [
      PROXIES + '\n',
      scriptOf('facts/debian-quiet'),
      scriptOf('facts/debian-install', { APT, ARCHIVES: archives, REFRESH: refresh ? 'yes' : 'no' }),
    ]),

  installFilesCommand: (packages, { directory, wanted }) =>
    about(packages, [scriptOf('facts/debian-quiet'), scriptOf('facts/debian-install-files', { DIRECTORY: directory, WANTED: wanted })]),

  removeCommand: (packages, { archives, before }) =>
    about(packages, [scriptOf('facts/debian-remove', { APT, ARCHIVES: archives, BEFORE: before })]),
};
