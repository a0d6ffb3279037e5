import { reworded } from '../../base/errors.ts';
import type { Step } from '../../engine/step.ts';
import type { Context } from '../../phases/context/context.ts';
import { renewalOf, rotationOf } from '../../phases/context/intent.ts';
import { lacksSignature, type IssueParameters } from '../../phases/issue-certificates.ts';
import { stageOf } from '../../pki/rotation.ts';
import { keyLost, unsigned } from '../../pki/status.ts';

/** Refuses, before any change, a plan that needs certificates from an external CA. Throws CERTIFICATES_UNSIGNED (refused). */
export function refuseUnsigned(steps: readonly Step[], context: Context): void {
  const lacking = steps.flatMap(({ action }) => {
    if (action.kind !== 'local' || action.task !== 'issue') return [];
    const { host: name, certificates } = action.parameters as IssueParameters;
    const host = context.cluster.hosts.find((each) => each.name === name)!;
    return certificates.flatMap((spec) => (lacksSignature(context, host, spec) ? [{ key: `${name}/${spec.name}`, ...spec }] : []));
  });
  if (lacking.length === 0) return;
  const lost = lacking.find(({ authority }) => context.inventory.authorities[authority]?.recovered);
  if (lost) throw keyLost(lost.authority);
  const keys = lacking.map(({ key }) => key);
  const error = unsigned(keys, renewalOf(context) ? asNamed(keys, context) : []);
  // No more certificates are requested from a CA once its replacement exists.
  const replaced = lacking.find(({ authority }) => stageOf(context.inventory, authority) === 'use' && !rotationOf(context)?.has(authority));
  if (replaced === undefined) throw error;
  const { authority } = replaced;
  throw reworded(error, {
    hint: `the ${authority} CA is being replaced: slipway certs rotate-ca ${authority} resumes the rotation and issues certificates from the new CA to the hosts in the cluster file`,
  });
}

/** Shortens HOST/NAME to NAME only if every host lacks that certificate, because a new request discards a signed one. */
function asNamed(lacking: readonly string[], { inventory }: Context): string[] {
  const nameOf = (key: string): string => key.slice(key.indexOf('/') + 1);
  const others = new Set(Object.keys(inventory.certificates).flatMap((key) => (lacking.includes(key) ? [] : [nameOf(key)])));
  return [...new Set(lacking.map((key) => (others.has(nameOf(key)) ? key : nameOf(key))))];
}
