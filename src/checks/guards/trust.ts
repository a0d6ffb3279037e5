import { SlipwayError } from '../../base/errors.ts';
import { list } from '../../base/words.ts';
import { declarations } from '../../components/declare.ts';
import type { Host } from '../../config/cluster.ts';
import type { Step, StepId } from '../../engine/step.ts';
import { ADDED_CAS } from '../../formats/migrations.ts';
import { stateOf, type Context } from '../../phases/context/context.ts';
import type { IssueParameters } from '../../phases/issue-certificates.ts';
import { fileStep } from '../../phases/steps/step-ids.ts';

/**
 * Refuses to issue certificates that the servers of an older cluster do not trust yet. Those servers must be restarted first, which only an
 * apply on all hosts does. Throws TRUST_OUTDATED (refused).
 */
export function refuseUntrusted(steps: readonly Step[], context: Context): void {
  const issues = steps.some(
    ({ action }) =>
      action.kind === 'local' &&
      action.task === 'issue' &&
      (action.parameters as IssueParameters).certificates.some(({ authority }) => ADDED_CAS.includes(authority)),
  );
  if (!issues) return;
  const planned = new Set(steps.map(({ id }) => id));
  const outdated = context.cluster.hosts
    .filter((host) => missingTrust(context, host).some((id) => !planned.has(id)))
    .map(({ name }) => name);
  if (outdated.length === 0) return;
  throw new SlipwayError(`${list(outdated)} ${outdated.length === 1 ? 'does' : 'do'} not yet trust the certificates now issued to hosts`, {
    code: 'TRUST_OUTDATED',
    category: 'refused',
    where: outdated.length === 1 ? { host: outdated[0]! } : {},
    hint: 'an older version installed the cluster: run slipway apply once on all hosts; nothing is interrupted',
  });
}

/** The steps that would install the missing CA bundles for a host's running servers. */
function missingTrust(context: Context, host: Host): StepId[] {
  const { files, units } = stateOf(context, host);
  if (context.facts[host.name] === undefined) return [];
  return declarations(context, host).flatMap(({ component, declaration: { files: declared = [], unit } }) =>
    unit === undefined || !units[unit.name]?.loaded
      ? []
      : declared.flatMap(({ path, from }) =>
          'ref' in from && /^document:.*-ca\.crt$/.test(from.ref) && files[path] === undefined ? [fileStep(host, component, path)] : [],
        ),
  );
}
