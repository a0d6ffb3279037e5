import type { Playbook } from '../src/engine/phase.ts';
import { admission } from '../src/phases/firewall-allow-list.ts';
import type { Context } from '../src/phases/context/context.ts';
import { deliverArtifacts } from '../src/phases/deliver-artifacts.ts';
import { fetchArtifacts } from '../src/phases/fetch-artifacts.ts';
import { issueCertificates } from '../src/phases/issue-certificates.ts';
import { prepareHost } from '../src/phases/prepare-host.ts';
import {
  discardKept,
  refuseWithoutSpace,
  restoreBackup,
  warnOfResumedRestore,
  type SnapshotToRestore,
} from '../src/phases/restore-backup.ts';
import { keepRemoved, refuseRemovedHosts } from '../src/phases/restore-hosts.ts';
import { refuseRestore, restoreMember, warnOfUnstartedApi, type RestoreFrom } from '../src/phases/restore.ts';
import { refuseUnsigned } from '../src/checks/guards/unsigned.ts';
import type { CheckTools } from '../src/checks/tools.ts';
import { apply } from './apply.ts';
import { repair } from './repair.ts';

/** Recovers from a permanent loss of etcd quorum: one surviving member continues as a single-member cluster. */
export const restore = (from: RestoreFrom, at: number): Playbook<Context, CheckTools> => ({
  verb: 'restore',
  checks: [(context) => refuseRestore(context, from), warnOfUnstartedApi],
  phases: [restoreMember(at)],
  // The phase already waits for the API, and nothing more can be expected of a cluster that has lost most of its control planes.
  verification: async () => {},
});

/** Restores etcd from a backup, on existing and on fresh hosts. `afterRestore` installs whatever else they lack, and verifies. */
export const restoreFromBackup = (snapshot: SnapshotToRestore): Playbook<Context, CheckTools> => ({
  verb: 'restore',
  checks: [
    (context) => refuseRemovedHosts(context, snapshot.removed ?? []),
    ...apply.checks,
    (context) => refuseWithoutSpace(context, snapshot),
    warnOfResumedRestore(snapshot),
  ],
  phases: [issueCertificates, fetchArtifacts, prepareHost, deliverArtifacts, admission, restoreBackup(snapshot)],
  planChecks: [refuseUnsigned],
  verification: async () => {},
});

/**
 * The second half of a restore: a repair, or a full apply where the hosts need one. Either ends by removing the nodes again that had left
 * the cluster.
 */
export function afterRestore({ needsApply, removed }: { needsApply: boolean; removed: readonly string[] }): Playbook<Context, CheckTools> {
  const playbook = needsApply ? apply : repair;
  return { ...playbook, phases: [...playbook.phases, keepRemoved(removed)] };
}

/** Deletes the pre-restore data once the restored cluster is known to be good. */
export const discard: Playbook<Context, CheckTools> = {
  verb: 'restore',
  checks: [],
  phases: [discardKept],
  verification: async () => {},
};
