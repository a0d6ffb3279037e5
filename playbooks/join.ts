import type { Playbook } from '../src/engine/phase.ts';
import { addons } from '../src/phases/addons.ts';
import { admission, everyAdmission } from '../src/phases/admission.ts';
import { apiEndpoint, everyApiEndpoint } from '../src/phases/api-endpoint.ts';
import type { Context } from '../src/phases/context/context.ts';
import { userManifests } from '../src/phases/user-manifests.ts';
import { refuseUnknownVersions } from '../src/verbs/guards/versions.ts';
import type { OpenCluster } from '../src/verbs/open/cluster.ts';
import { theNewcomersWork } from '../src/verbs/verifications.ts';
import { apply, checksButVersions } from './apply.ts';

/** What the others must know of a newcomer. */
const others = new Map([
  [apiEndpoint, everyApiEndpoint],
  [admission, everyAdmission],
]);

/** Adds hosts to a running cluster: what apply does to them, and the lists of servers that the others have. */
export const join: Playbook<Context, OpenCluster> = {
  verb: 'join',
  checks: [refuseUnknownVersions, ...checksButVersions],
  phases: apply.phases.filter((phase) => phase !== addons && phase !== userManifests).map((phase) => others.get(phase) ?? phase),
  planChecks: apply.planChecks,
  verification: theNewcomersWork,
};
