import { groupBy } from '../base/group.ts';
import { list, minute } from '../base/words.ts';
import { SOON } from '../checks/verify/certificates.ts';
import type { Context } from '../phases/context/context.ts';
import { beingRecovered, rotatableName, rotatedSecrets, stageOf, tokensReplacedAt, type Rotatable } from '../pki/rotation.ts';
import { authorities } from '../pki/types.ts';
import type { Problem } from './problem.ts';

/**
 * The findings of the certificate check as problems of `status`. `verify` only warns of a certificate that is about to expire, because the
 * cluster still works; here it is an error, so that monitoring reports it in time.
 */
export function certificateProblems(findings: readonly Problem[]): { expired: Problem[]; expiring: Problem[] } {
  const of = (severity: Problem['severity']): Problem[] => findings.filter((finding) => finding.severity === severity);
  return {
    expired: summarized(of('error'), 'a certificate has expired'),
    expiring: summarized(of('warning'), `a certificate expires within ${SOON} days`),
  };
}

/** Hosts have many certificates that expire together, so they get one problem for each remedy. */
function summarized(findings: readonly Problem[], what: string): Problem[] {
  const byRemedy = groupBy(
    findings.filter(({ hosts }) => hosts.length > 0),
    ({ next }) => next,
  );
  const ofHosts = [...byRemedy.values()].map((group) => ({ ...group[0]!, hosts: [...new Set(group.flatMap(({ hosts }) => hosts))], what }));
  return [...findings.filter(({ hosts }) => hosts.length === 0), ...ofHosts].map((problem) => ({ ...problem, severity: 'error' }));
}

/** Rotations that are not finished: until they are, the cluster still accepts the previous CA or key. */
export function rotationProblems({ inventory, now }: Pick<Context, 'inventory' | 'now'>): Problem[] {
  const warning = (what: string, next: string): Problem => ({ severity: 'warning', hosts: [], what, next });
  const unfinished = (names: readonly Rotatable[], command: string): Problem[] => {
    const begun = names.filter((name) => stageOf(inventory, name) !== 'add').map(rotatableName);
    return begun.length === 0 ? [] : [warning(`the rotation of ${list(begun)} is not finished`, `${command} ${begun.join(' ')}`)];
  };
  const acceptsOldTokens = stageOf(inventory, 'service-account.key') === 'drop';
  const from = tokensReplacedAt(inventory, now);
  const when = from > now ? `after ${minute(from)}, when all pods have new tokens: ` : '';
  return [
    ...(beingRecovered(inventory).length > 0
      ? [warning('the recovery of the state directory is not finished', 'slipway state recover')]
      : unfinished(authorities, 'slipway certs rotate-ca')),
    ...unfinished(acceptsOldTokens ? ['encryption-key'] : rotatedSecrets, 'slipway secrets rotate'),
    ...(acceptsOldTokens
      ? [warning('the previous ServiceAccount key is still valid', `${when}slipway secrets rotate service-account-key`)]
      : []),
  ];
}
