import type { Playbook } from '../src/engine/phase.ts';
import { addons } from '../src/phases/addons.ts';
import { admission } from '../src/phases/firewall-allow-list.ts';
import { apiEndpoint } from '../src/phases/api-endpoint.ts';
import { backup } from '../src/phases/backup.ts';
import { certificateWarnings } from '../src/phases/certificate-warnings.ts';
import type { Context } from '../src/phases/context/context.ts';
import { controlPlane } from '../src/phases/control-plane.ts';
import { deliverArtifacts } from '../src/phases/deliver-artifacts.ts';
import { etcd } from '../src/phases/etcd.ts';
import { fetchArtifacts } from '../src/phases/fetch-artifacts.ts';
import { withProviderPhases } from '../src/providers/index.ts';
import { forwarding } from '../src/phases/forwarding.ts';
import { issueCertificates } from '../src/phases/issue-certificates.ts';
import { kubelet } from '../src/phases/kubelet.ts';
import { network } from '../src/phases/network.ts';
import { nodes } from '../src/phases/nodes.ts';
import { prepareHost } from '../src/phases/prepare-host.ts';
import { ready } from '../src/phases/ready.ts';
import { removedHosts } from '../src/phases/removed-hosts.ts';
import { endRestore } from '../src/phases/restore-backup.ts';
import { restartExpiredNodes, restartExpiredServers } from '../src/phases/restart-expired.ts';
import { runtime } from '../src/phases/runtime.ts';
import { snapshots } from '../src/phases/snapshots.ts';
import { saveEtcd } from '../src/phases/upgrade/save-etcd.ts';
import { userManifests } from '../src/phases/user-manifests.ts';
import { checkBundle } from '../src/checks/guards/bundle.ts';
import { refuseRemovingStorage, refuseUnmetPrerequisites } from '../src/checks/guards/catalog.ts';
import { refuseChanges, refuseOtherChanges } from '../src/checks/guards/changes.ts';
import { warnOfDeferredAddons } from '../src/checks/guards/deferred-addons.ts';
import { refuseMissingFlagFiles } from '../src/checks/guards/flag-files.ts';
import { refuseWrongHosts } from '../src/checks/guards/host-identity.ts';
import { refuseForeignReleases, warnOfKeptData } from '../src/checks/guards/kept-data.ts';
import { refuseWithoutBootstrapHosts, warnOfUnavailableApi, warnOfSkipped, warnOfUnlabelled } from '../src/checks/guards/skipped-hosts.ts';
import { checkLockFile } from '../src/checks/guards/lock.ts';
import { warnOfNewPolicies } from '../src/checks/guards/new-policies.ts';
import { refuseClosingNodePorts } from '../src/checks/guards/node-ports.ts';
import { preflight } from '../src/checks/guards/preflight.ts';
import {
  refuseAddingWhileMembersDown,
  refuseRestartLosingQuorum,
  refuseRestartWithoutSpace,
  refuseSecondLearner,
} from '../src/checks/guards/quorum.ts';
import { warnOfUnmanagedNodes } from '../src/checks/guards/unmanaged-nodes.ts';
import { refuseUntrusted } from '../src/checks/guards/trust.ts';
import { refuseUnsigned } from '../src/checks/guards/unsigned.ts';
import type { CheckTools } from '../src/checks/tools.ts';
import { verifyEverything } from '../src/checks/verifications.ts';

const looks = [
  warnOfSkipped,
  warnOfUnmanagedNodes,
  preflight,
  refuseWrongHosts,
  warnOfUnlabelled,
  checkBundle,
  checkLockFile,
  warnOfNewPolicies,
];

/** The initial checks for commands that do not take their versions from the cluster file. */
export const checksExceptVersions: Playbook<Context, CheckTools>['checks'] = [refuseOtherChanges, ...looks];

/** Reconciles the hosts with the cluster file: installs the cluster, joins new hosts and applies changed settings. */
export const apply: Playbook<Context, CheckTools> = {
  verb: 'apply',
  checks: [refuseChanges, warnOfUnavailableApi, ...looks, warnOfKeptData, warnOfDeferredAddons, refuseForeignReleases],
  phases: withProviderPhases([
    issueCertificates,
    fetchArtifacts,
    prepareHost,
    deliverArtifacts,
    endRestore,
    saveEtcd,
    admission,
    etcd,
    controlPlane,
    restartExpiredServers,
    apiEndpoint,
    runtime,
    removedHosts,
    kubelet,
    network,
    forwarding,
    restartExpiredNodes,
    addons,
    ready,
    nodes,
    userManifests,
    snapshots,
    backup,
    certificateWarnings,
  ]),
  planChecks: [
    refuseUnsigned,
    refuseUntrusted,
    refuseRestartLosingQuorum,
    refuseRestartWithoutSpace,
    refuseSecondLearner,
    refuseAddingWhileMembersDown,
    refuseWithoutBootstrapHosts,
    refuseClosingNodePorts,
    refuseMissingFlagFiles,
    refuseRemovingStorage,
    refuseUnmetPrerequisites,
  ],
  verification: verifyEverything,
};
