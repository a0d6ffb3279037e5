import type { Playbook } from '../src/engine/phase.ts';
import { addons } from '../src/phases/addons.ts';
import { admission } from '../src/phases/admission.ts';
import { apiEndpoint } from '../src/phases/api-endpoint.ts';
import { backup } from '../src/phases/backup.ts';
import { certificateWarnings } from '../src/phases/certificate-warnings.ts';
import type { Context } from '../src/phases/context/context.ts';
import { controlPlane } from '../src/phases/control-plane.ts';
import { deliverArtifacts } from '../src/phases/deliver-artifacts.ts';
import { etcd } from '../src/phases/etcd.ts';
import { fetchArtifacts } from '../src/phases/fetch-artifacts.ts';
import { flannelStore } from '../src/phases/flannel-store.ts';
import { forwarding } from '../src/phases/forwarding.ts';
import { issueCertificates } from '../src/phases/issue-certificates.ts';
import { kubelet } from '../src/phases/kubelet.ts';
import { network } from '../src/phases/network.ts';
import { networkPolicy } from '../src/phases/network-policy.ts';
import { nodes } from '../src/phases/nodes.ts';
import { prepareHost } from '../src/phases/prepare-host.ts';
import { ready } from '../src/phases/ready.ts';
import { removedHosts } from '../src/phases/removed-hosts.ts';
import { endRestore } from '../src/phases/restore-backup.ts';
import { reviveNodes, reviveServers } from '../src/phases/revive.ts';
import { runtime } from '../src/phases/runtime.ts';
import { snapshots } from '../src/phases/snapshots.ts';
import { saveEtcd } from '../src/phases/upgrade/save-etcd.ts';
import { userManifests } from '../src/phases/user-manifests.ts';
import { checkBundle } from '../src/verbs/guards/bundle.ts';
import { refuseChanges, refuseOtherChanges } from '../src/verbs/guards/changes.ts';
import { refuseMissingFlagFiles } from '../src/verbs/guards/flag-files.ts';
import { refuseImpostors } from '../src/verbs/guards/impostors.ts';
import { warnOfKeptData } from '../src/verbs/guards/kept-data.ts';
import { refuseWithoutFounders, warnOfSilentApi, warnOfSkipped, warnOfUnlabelled } from '../src/verbs/guards/left-out.ts';
import { lockFits } from '../src/verbs/guards/lock.ts';
import { warnOfNewPolicies } from '../src/verbs/guards/new-policies.ts';
import { refuseClosingNodePorts } from '../src/verbs/guards/node-ports.ts';
import { preflight } from '../src/verbs/guards/preflight.ts';
import {
  refuseAddingBesideDown,
  refuseRestartAtTheEdge,
  refuseRestartWithoutSpace,
  refuseSecondLearner,
} from '../src/verbs/guards/quorum.ts';
import { warnOfStrays } from '../src/verbs/guards/strays.ts';
import { refuseUntrusted } from '../src/verbs/guards/trust.ts';
import { refuseUnsigned } from '../src/verbs/guards/unsigned.ts';
import type { OpenCluster } from '../src/verbs/open/cluster.ts';
import { everythingWorks } from '../src/verbs/verifications.ts';

const looks = [warnOfSkipped, warnOfStrays, preflight, refuseImpostors, warnOfUnlabelled, checkBundle, lockFits, warnOfNewPolicies];

/** What verbs look at first that do not take their versions from the cluster file. */
export const checksButVersions: Playbook<Context, OpenCluster>['checks'] = [refuseOtherChanges, ...looks];

/** Makes hosts what the cluster file says: installs, joins hosts that are new in the file, applies changed settings. */
export const apply: Playbook<Context, OpenCluster> = {
  verb: 'apply',
  checks: [refuseChanges, warnOfSilentApi, ...looks, warnOfKeptData],
  phases: [
    issueCertificates,
    fetchArtifacts,
    prepareHost,
    deliverArtifacts,
    endRestore,
    saveEtcd,
    admission,
    etcd,
    controlPlane,
    reviveServers,
    apiEndpoint,
    flannelStore,
    runtime,
    removedHosts,
    kubelet,
    network,
    forwarding,
    networkPolicy,
    reviveNodes,
    addons,
    ready,
    nodes,
    userManifests,
    snapshots,
    backup,
    certificateWarnings,
  ],
  planChecks: [
    refuseUnsigned,
    refuseUntrusted,
    refuseRestartAtTheEdge,
    refuseRestartWithoutSpace,
    refuseSecondLearner,
    refuseAddingBesideDown,
    refuseWithoutFounders,
    refuseClosingNodePorts,
    refuseMissingFlagFiles,
  ],
  verification: everythingWorks,
};
