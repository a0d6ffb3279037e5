import type { Step } from '../../engine/step.ts';
import type { Context } from '../../phases/context/context.ts';
import { lacksSignature, type IssueParameters } from '../../phases/issue-certificates.ts';
import { unsigned } from '../../pki/status.ts';

/** Refuses a plan that needs certificates which only somebody else can sign, before anything of it is done. Throws CERTIFICATES_UNSIGNED (refused). */
export function refuseUnsigned(steps: readonly Step[], context: Context): void {
  const lacking = steps.flatMap(({ action }) => {
    if (action.kind !== 'local' || action.task !== 'issue') return [];
    const { host: name, certificates } = action.parameters as IssueParameters;
    const host = context.cluster.hosts.find((each) => each.name === name)!;
    return certificates.flatMap((spec) => (lacksSignature(context, host, spec) ? [`${name}/${spec.name}`] : []));
  });
  if (lacking.length > 0) throw unsigned(lacking, context.renewing ? asNamed(lacking, context) : []);
}

/** NAME stands for HOST/NAME of all hosts: only where all are lacking, because asking anew drops what was signed. */
function asNamed(lacking: readonly string[], { inventory }: Context): string[] {
  const nameOf = (key: string): string => key.slice(key.indexOf('/') + 1);
  const others = new Set(Object.keys(inventory.certificates).flatMap((key) => (lacking.includes(key) ? [] : [nameOf(key)])));
  return [...new Set(lacking.map((key) => (others.has(nameOf(key)) ? key : nameOf(key))))];
}
