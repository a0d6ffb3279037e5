import type { Playbook } from '../src/engine/phase.ts';
import type { Context } from '../src/phases/context/context.ts';
import { etcdSpace } from '../src/phases/etcd-space.ts';
import { warnOfFormerCertificates } from '../src/phases/former-certificates.ts';
import { reconnect } from '../src/phases/reconnect.ts';
import { isDrift, refuseLostControlPlanes, refuseLostMembers } from '../src/phases/steps/drift.ts';
import { startStopped } from '../src/phases/start-stopped.ts';
import { refuseUnknownVersions } from '../src/verbs/guards/versions.ts';
import type { OpenCluster } from '../src/verbs/open/cluster.ts';
import { whatWasMendedWorks } from '../src/verbs/verifications.ts';
import { apply, checksButVersions } from './apply.ts';

/** Brings hosts back to what an earlier run made of them; what the cluster file wants otherwise since is left to apply. */
export const repair: Playbook<Context, OpenCluster> = {
  verb: 'repair',
  checks: [refuseLostMembers, refuseLostControlPlanes, refuseUnknownVersions, ...checksButVersions, warnOfFormerCertificates],
  phases: [startStopped, etcdSpace, ...apply.phases, reconnect],
  planChecks: apply.planChecks,
  only: isDrift,
  verification: whatWasMendedWorks,
};
