import type { Playbook } from '../src/engine/phase.ts';
import type { Context } from '../src/phases/context/context.ts';
import { etcdSpace } from '../src/phases/etcd-space.ts';
import { warnOfFormerCertificates } from '../src/phases/former-certificates.ts';
import { reconnect } from '../src/phases/reconnect.ts';
import { isDrift, refuseLostControlPlanes, refuseLostMembers } from '../src/phases/steps/drift.ts';
import { startStopped } from '../src/phases/start-stopped.ts';
import { refuseUnknownVersions } from '../src/checks/guards/versions.ts';
import type { CheckTools } from '../src/checks/tools.ts';
import { verifyRepairs } from '../src/checks/verifications.ts';
import { apply, checksExceptVersions } from './apply.ts';

/** Restores hosts to the state that an earlier run applied. Later changes to the cluster file are left to apply. */
export const repair: Playbook<Context, CheckTools> = {
  verb: 'repair',
  checks: [refuseLostMembers, refuseLostControlPlanes, refuseUnknownVersions, ...checksExceptVersions, warnOfFormerCertificates],
  phases: [startStopped, etcdSpace, ...apply.phases, reconnect],
  planChecks: apply.planChecks,
  only: isDrift,
  verification: verifyRepairs,
};
