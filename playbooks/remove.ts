import type { Playbook } from '../src/engine/phase.ts';
import type { Context } from '../src/phases/context/context.ts';
import { drain } from '../src/phases/remove/drain.ts';
import { forgetNodes } from '../src/phases/remove/forget-nodes.ts';
import { leaveEndpoints } from '../src/phases/remove/leave-endpoints.ts';
import { leaveEtcd } from '../src/phases/remove/leave-etcd.ts';
import { leaveFirewalls } from '../src/phases/remove/leave-firewalls.ts';
import { deleteLocalVolumes } from '../src/phases/remove/local-volumes.ts';
import { onceForgotten, onceLeft, type Removal } from '../src/phases/remove/removal.ts';
import { giveBack } from '../src/phases/reset/give-back.ts';
import { removePackages } from '../src/phases/reset/remove-packages.ts';
import { stop } from '../src/phases/reset/stop.ts';
import { unlinkNetwork } from '../src/phases/reset/unlink-network.ts';
import { refuseChangesToTheRest, refuseMistaken } from '../src/verbs/guards/changes.ts';
import { lookBeforeGivingBack } from '../src/verbs/guards/giving-back.ts';
import { refuseNamesOfOthers } from '../src/verbs/guards/impostors.ts';
import { refuseEndpoint, refuseUnknown, warnOfLastBackup } from '../src/verbs/guards/leaving.ts';
import { warnOfSkipped } from '../src/verbs/guards/left-out.ts';
import { refuseLiveNodes } from '../src/verbs/guards/live-nodes.ts';
import { refuseStrandingData } from '../src/verbs/guards/local-data.ts';
import { refuseLosingQuorum, refuseRestartWithoutSpace } from '../src/verbs/guards/quorum.ts';
import { refuseUnknownRestarts } from '../src/verbs/guards/versions.ts';
import type { OpenCluster } from '../src/verbs/open/cluster.ts';
import { theRestWorks } from '../src/verbs/verifications.ts';

/** Takes hosts out of a running cluster, and gives them back as they were found. */
export const remove = (removal: Removal): Playbook<Context, OpenCluster> => ({
  verb: 'remove',
  checks: [
    refuseUnknown,
    refuseMistaken,
    refuseNamesOfOthers,
    refuseChangesToTheRest,
    refuseEndpoint,
    warnOfSkipped,
    refuseLosingQuorum(removal),
    refuseLiveNodes(removal),
    refuseStrandingData,
    warnOfLastBackup,
    lookBeforeGivingBack,
  ],
  phases: [
    drain(removal),
    leaveEndpoints,
    leaveEtcd(removal),
    leaveFirewalls,
    onceLeft(stop),
    onceLeft(unlinkNetwork),
    deleteLocalVolumes,
    forgetNodes(removal),
    onceForgotten(removePackages),
    onceForgotten(giveBack),
  ],
  planChecks: [refuseUnknownRestarts, refuseRestartWithoutSpace],
  verification: theRestWorks,
});
