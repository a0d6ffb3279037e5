import type { Playbook } from '../src/engine/phase.ts';
import { addons } from '../src/phases/addons.ts';
import { admission, allowListEverywhere } from '../src/phases/firewall-allow-list.ts';
import { apiEndpoint, everyApiEndpoint } from '../src/phases/api-endpoint.ts';
import type { Context } from '../src/phases/context/context.ts';
import { userManifests } from '../src/phases/user-manifests.ts';
import { refuseUnknownVersions } from '../src/checks/guards/versions.ts';
import type { CheckTools } from '../src/checks/tools.ts';
import { verifyJoinedHosts } from '../src/checks/verifications.ts';
import { apply, checksExceptVersions } from './apply.ts';

/** The phases that join replaces with variants that also update the existing hosts. */
const others = new Map([
  [apiEndpoint, everyApiEndpoint],
  [admission, allowListEverywhere],
]);

/** Adds hosts to a running cluster: installs them as apply does, and updates the server lists on the existing hosts. */
export const join: Playbook<Context, CheckTools> = {
  verb: 'join',
  checks: [refuseUnknownVersions, ...checksExceptVersions],
  phases: apply.phases.filter((phase) => phase !== addons && phase !== userManifests).map((phase) => others.get(phase) ?? phase),
  planChecks: apply.planChecks,
  verification: verifyJoinedHosts,
};
