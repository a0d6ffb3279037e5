import { basename, dirname } from 'node:path';
import { packagesName } from '../../artifacts/package-names.ts';
import type { Shell } from '../../base/quote.ts';
import { scriptOf } from '../../base/scripts.ts';
import type { Leaves } from '../../components/component.ts';
import { CNI_PLUGINS, containerdPlace, tasksIn } from '../../components/containerd.ts';
import { CNI_CONFIG } from '../../components/cni.ts';
import { LEASES } from '../../components/flanneld.ts';
import { components } from '../../components/index.ts';
import { BIN } from '../../components/topology.ts';
import { ARTEFACT_NAMES } from '../../config/artefact-names.ts';
import { GIVING, INCOMING, OPT, VAR } from '../../engine/state.ts';
import type { Facts } from '../../facts/facts.ts';

/**
 * What gives a host back, as shell text that works from the host's own record under /var/lib/slipway (`owned`: every path that we wrote or that
 * our daemons make; `before/`: what was there), so that half an installation is undone like a whole one, and twice is like once.
 */

/** What all components leave of a kind, whether this cluster has them or not. */
function left(kind: keyof Leaves, between = ' '): Shell {
  return [...new Set(components.flatMap(({ leaves }) => leaves?.[kind] ?? []))].join(between);
}

/** Defines a function that tells whether its argument matches one of these patterns. */
const matches = (name: Shell, patterns: Shell): Shell => `${name}() { case $1 in ${patterns}) ;; *) return 1 ;; esac; }`;

/** What we put beside our links: artefacts, also images and packages that the catalogue does not name, what apt has fetched, and what is on its way. */
const delivered: Shell = [
  ...ARTEFACT_NAMES,
  'image-*',
  packagesName('*'),
  'apt',
  '.*.slipway-new',
  ...[CNI_PLUGINS, INCOMING, GIVING].map((path) => basename(path)),
].join(' | ');
const IS_DELIVERED = matches('s_is_delivered', delivered);

const USUAL_PLACE = containerdPlace({ containerdBeside: false });
const TASKS: Shell = dirname(tasksIn(USUAL_PLACE.state));

/** Whether anything of ours is there, the packages that were installed, and the namespaces in which containerd runs something at its usual place. */
export const OURS_PROBE = {
  name: 'ours',
  script: `[ ! -e ${VAR}/owned ] || echo path ${VAR}/owned
${IS_DELIVERED}
for s_p in ${OPT}/* ${OPT}/.[!.]*; do ! s_is_delivered "\${s_p##*/}" || { echo path ${OPT}; break; }; done
for s_p in ${TASKS}/*; do
  for s_t in "$s_p"/*; do [ ! -e "$s_t" ] || echo "namespace \${s_p##*/}"; break; done
done
sed 's/^/package /' ${VAR}/before/packages 2>/dev/null`,
};

/** Needs a running containerd, so it comes before `stopUnits`. Other programs use only a containerd at the usual place. */
export const spareRuntime = scriptOf('phases/reset/spare-runtime', { VAR, BIN, ROOT: USUAL_PLACE.root, SOCKET: USUAL_PLACE.socket });

/** All units at once but etcd, without which the API server would not end for a minute and a half. */
export const stopUnits = `
s_units=$(sed -nE 's#^.*/systemd/system/([^/]*\\.(service|timer))$#\\1#p' ${VAR}/owned 2>/dev/null | sort -u)
for s_u in $s_units; do SYSTEMD_OFFLINE=1 systemctl --quiet disable "$s_u" 2>/dev/null || :; done
for s_u in "$(echo "$s_units" | grep -vx etcd.service)" "$(echo "$s_units" | grep -x etcd.service)"; do
  [ -z "$s_u" ] || systemctl stop $s_u 2>/dev/null || :
done`;

const REMOVE = scriptOf('phases/reset/remove');

/** Containers outlive their runtime. */
export const endContainers = (facts: Facts): Shell => `${matches('s_is_mount', left('mounts', ' | '))}
${REMOVE}${scriptOf('phases/pod-cgroups')}${scriptOf('phases/reset/end-containers', { OPT, SOCKET: containerdPlace(facts).socket })}`;

const RESTORE_SYSCTLS = scriptOf('phases/reset/restore-sysctls', { VAR });

/** Links, routes and rules of flannel, kube-proxy, the kubelet, CNI plugins and ours. Forwarding ends before the rules go that keep it to pods. */
export const undoNetwork =
  RESTORE_SYSCTLS +
  scriptOf('phases/reset/undo-network', {
    ...{ LINKS: left('links'), ADDRESSES: left('addresses'), TABLES: left('tables') },
    ...{ VAR, BIN, LEASES, CNI_CONFIG },
  }) +
  scriptOf('phases/remove-rules', { CHAINS: left('chains', '|'), IPSETS: left('ipsets', '|') });

/** Patterns of the shell for directories in which files of others stay. */
const open: Shell = components
  .flatMap(({ openPaths = [], userDirectories = [] }) => [...openPaths, ...openPaths.map((path) => `${path}/*`), ...userDirectories])
  .join(' | ');

/** Every path as it was. */
export const restoreFiles = `${matches('s_is_open', open)}
${matches('s_is_data', left('data', ' | '))}
${IS_DELIVERED}
${REMOVE}${scriptOf('phases/reset/restore-files', { VAR, OPT })}`;

/** Users, kernel parameters and modules, and units of others. */
export const restoreSystem = RESTORE_SYSCTLS + scriptOf('phases/reset/restore-system', { VAR });

/** Last: the record itself. */
export const forget = REMOVE + scriptOf('phases/reset/forget', { VAR });
