import { basename } from 'node:path';
import { packagesName } from '../../artifacts/package-names.ts';
import type { Shell } from '../../base/quote.ts';
import { scriptOf } from '../../base/scripts.ts';
import { CNI_PLUGINS } from '../../components/cni.ts';
import type { Leaves } from '../../components/component.ts';
import { componentsOf } from '../../components/index.ts';
import type { Setup } from '../../components/provider.ts';
import { BIN } from '../../components/topology.ts';
import { ARTIFACT_NAMES } from '../../config/artifact-names.ts';
import { GIVING, INCOMING, OPT, VAR } from '../../engine/state.ts';

/**
 * The shell scripts that reset a host. They work from the host's own record in /var/lib/slipway (`owned`: every path that Slipway or its
 * daemons create; `before/`: the original state), so they are idempotent and also undo a partial installation.
 */

/** The leftovers of one kind from all components, including disabled ones, but not those of other providers. */
function left(setup: Setup, kind: keyof Leaves, between = ' '): Shell {
  return [...new Set(componentsOf(setup).flatMap(({ leaves }) => leaves?.[kind] ?? []))].join(between);
}

/** Defines a shell function that tests whether its argument matches one of these patterns. */
const matches = (name: Shell, patterns: Shell): Shell => `${name}() { case $1 in ${patterns}) ;; *) return 1 ;; esac; }`;

/** What Slipway stores next to its links: artifacts, images and packages outside the catalog, apt downloads, and incomplete transfers. */
const delivered: Shell = [
  ...ARTIFACT_NAMES,
  'image-*',
  packagesName('*'),
  'apt',
  '.*.slipway-new',
  ...[CNI_PLUGINS, INCOMING, GIVING].map((path) => basename(path)),
].join(' | ');
const IS_DELIVERED = matches('s_is_delivered', delivered);

/** Prints whether Slipway has installed anything on the host, and which packages. */
export const INSTALLED_PROBE = {
  name: 'ours',
  script: `[ ! -e ${VAR}/owned ] || echo path ${VAR}/owned
${IS_DELIVERED}
for s_p in ${OPT}/* ${OPT}/.[!.]*; do ! s_is_delivered "\${s_p##*/}" || { echo path ${OPT}; break; }; done
sed 's/^/package /' ${VAR}/before/packages 2>/dev/null`,
};

/** Stops all units at once, then etcd. Without etcd, the API server would take 90 seconds to exit. */
export const stopUnits = `
s_units=$(sed -nE 's#^.*/systemd/system/([^/]*\\.(service|timer))$#\\1#p' ${VAR}/owned 2>/dev/null | sort -u)
for s_u in $s_units; do SYSTEMD_OFFLINE=1 systemctl --quiet disable "$s_u" 2>/dev/null || :; done
for s_u in "$(echo "$s_units" | grep -vx etcd.service)" "$(echo "$s_units" | grep -x etcd.service)"; do
  [ -z "$s_u" ] || systemctl stop $s_u 2>/dev/null || :
done`;

const REMOVE = scriptOf('phases/reset/remove');

/** Terminates the containers, which keep running after their runtime stops. */
export const endContainers = (setup: Setup): Shell => `${matches('s_is_mount', left(setup, 'mounts', ' | '))}
${REMOVE}${scriptOf('phases/pod-cgroups')}${scriptOf('phases/reset/end-containers', { OPT })}`;

const RESTORE_SYSCTLS = scriptOf('phases/reset/restore-sysctls', { VAR });

/**
 * Removes the interfaces, routes and rules of all components. Forwarding is turned off before the rules that restrict it to pods are
 * removed.
 */
export const undoNetwork = (setup: Setup): Shell =>
  `s_routed_networks() { :; ${left(setup, 'routedNetworks', '; ')}\n}\n` +
  RESTORE_SYSCTLS +
  scriptOf('phases/reset/undo-network', {
    ...{ LINKS: left(setup, 'links'), ADDRESSES: left(setup, 'addresses'), TABLES: left(setup, 'tables') },
    ...{ VAR, BIN, FILES: left(setup, 'networkFiles') },
  }) +
  scriptOf('phases/remove-rules', { CHAINS: left(setup, 'chains', '|'), IPSETS: left(setup, 'ipsets', '|') });

/** Shell patterns for the directories in which other programs' files stay. */
const open: (setup: Setup) => Shell = (setup) =>
  componentsOf(setup)
    .flatMap(({ openPaths = [], userDirectories = [] }) => [...openPaths, ...openPaths.map((path) => `${path}/*`), ...userDirectories])
    .join(' | ');

/** Restores every path to its original state. */
export const restoreFiles = (setup: Setup): Shell => `${matches('s_is_open', open(setup))}
${matches('s_is_data', left(setup, 'data', ' | '))}
${IS_DELIVERED}
${REMOVE}${scriptOf('phases/reset/restore-files', { VAR, OPT })}`;

/** Restores users, kernel parameters and modules, and units that Slipway does not manage. */
export const restoreSystem = RESTORE_SYSCTLS + scriptOf('phases/reset/restore-system', { VAR });

/** Deletes the host's record. It must run last. */
export const forget = REMOVE + scriptOf('phases/reset/forget', { VAR });
