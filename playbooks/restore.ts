import type { Playbook } from '../src/engine/phase.ts';
import { admission } from '../src/phases/admission.ts';
import type { Context } from '../src/phases/context/context.ts';
import { deliverArtifacts } from '../src/phases/deliver-artifacts.ts';
import { fetchArtifacts } from '../src/phases/fetch-artifacts.ts';
import { issueCertificates } from '../src/phases/issue-certificates.ts';
import { prepareHost } from '../src/phases/prepare-host.ts';
import { discardKept, refuseWithoutRoom, restoreBackup, warnOfBegun, type SnapshotToRestore } from '../src/phases/restore-backup.ts';
import { keepRemoved, refuseRemovedHosts } from '../src/phases/restore-hosts.ts';
import { refuseRestore, restoreMember, warnOfUnstartedApi, type RestoreFrom } from '../src/phases/restore.ts';
import { refuseUnsigned } from '../src/verbs/guards/unsigned.ts';
import type { OpenCluster } from '../src/verbs/open/cluster.ts';
import { apply } from './apply.ts';
import { repair } from './repair.ts';

/** etcd lost most of its members for good: the one that is left goes on alone. */
export const restore = (from: RestoreFrom, at: number): Playbook<Context, OpenCluster> => ({
  verb: 'restore',
  checks: [(context) => refuseRestore(context, from), warnOfUnstartedApi],
  phases: [restoreMember(at)],
  // The phase itself ends when the API answers, and more than that is not to be had of a cluster that has lost most of its control planes.
  verification: async () => {},
});

/** etcd gets the data of a backup, on hosts that have it and on hosts that have nothing yet. What else they lack is for `afterRestore`, which verifies. */
export const restoreFromBackup = (snapshot: SnapshotToRestore): Playbook<Context, OpenCluster> => ({
  verb: 'restore',
  checks: [
    (context) => refuseRemovedHosts(context, snapshot.removed ?? []),
    ...apply.checks,
    (context) => refuseWithoutRoom(context, snapshot),
    warnOfBegun(snapshot),
  ],
  phases: [issueCertificates, fetchArtifacts, prepareHost, deliverArtifacts, admission, restoreBackup(snapshot)],
  planChecks: [refuseUnsigned],
  verification: async () => {},
});

/** The second half of a restore: a repair, or a full apply where the hosts need one. Either ends by removing the nodes again that had left the cluster. */
export function afterRestore({ needsApply, removed }: { needsApply: boolean; removed: readonly string[] }): Playbook<Context, OpenCluster> {
  const playbook = needsApply ? apply : repair;
  return { ...playbook, phases: [...playbook.phases, keepRemoved(removed)] };
}

/** The restored cluster is as it should be: what was there before can go. */
export const discard: Playbook<Context, OpenCluster> = {
  verb: 'restore',
  checks: [],
  phases: [discardKept],
  verification: async () => {},
};
