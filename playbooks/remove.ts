import type { Playbook } from '../src/engine/phase.ts';
import type { Context } from '../src/phases/context/context.ts';
import { drain } from '../src/phases/remove/drain.ts';
import { forgetNodes } from '../src/phases/remove/forget-nodes.ts';
import { leaveEndpoints } from '../src/phases/remove/leave-endpoints.ts';
import { leaveEtcd } from '../src/phases/remove/leave-etcd.ts';
import { leaveFirewalls } from '../src/phases/remove/leave-firewalls.ts';
import { deleteLocalVolumes } from '../src/phases/remove/local-volumes.ts';
import { afterNodeDeletion, afterLeaving, type Removal } from '../src/phases/remove/removal.ts';
import { uninstall } from '../src/phases/reset/uninstall.ts';
import { removePackages } from '../src/phases/reset/remove-packages.ts';
import { stop } from '../src/phases/reset/stop.ts';
import { unlinkNetwork } from '../src/phases/reset/unlink-network.ts';
import { refuseChangesToRemainingHosts, refuseMisidentifiedHosts } from '../src/checks/guards/changes.ts';
import { checkBeforeUninstall } from '../src/checks/guards/uninstall.ts';
import { refuseNamesOfOthers } from '../src/checks/guards/host-identity.ts';
import { refuseEndpoint, refuseUnknown, warnOfLastBackup } from '../src/checks/guards/leaving.ts';
import { warnOfSkipped } from '../src/checks/guards/skipped-hosts.ts';
import { refuseLiveNodes } from '../src/checks/guards/live-nodes.ts';
import { refuseStrandingData } from '../src/checks/guards/local-data.ts';
import { refuseLosingQuorum, refuseRestartWithoutSpace } from '../src/checks/guards/quorum.ts';
import { refuseUnknownRestarts } from '../src/checks/guards/versions.ts';
import type { CheckTools } from '../src/checks/tools.ts';
import { verifyRemainingHosts } from '../src/checks/verifications.ts';

/** Removes hosts from a running cluster and resets them to their original state. */
export const remove = (removal: Removal): Playbook<Context, CheckTools> => ({
  verb: 'remove',
  checks: [
    refuseUnknown,
    refuseMisidentifiedHosts,
    refuseNamesOfOthers,
    refuseChangesToRemainingHosts,
    refuseEndpoint,
    warnOfSkipped,
    refuseLosingQuorum(removal),
    refuseLiveNodes(removal),
    refuseStrandingData,
    warnOfLastBackup,
    checkBeforeUninstall,
  ],
  phases: [
    drain(removal),
    leaveEndpoints,
    leaveEtcd(removal),
    leaveFirewalls,
    afterLeaving(stop),
    afterLeaving(unlinkNetwork),
    deleteLocalVolumes,
    forgetNodes(removal),
    afterNodeDeletion(removePackages),
    afterNodeDeletion(uninstall),
  ],
  planChecks: [refuseUnknownRestarts, refuseRestartWithoutSpace],
  verification: verifyRemainingHosts,
});
