import { groupBy } from '../base/group.ts';
import { SOON } from '../checks/verify/certificates.ts';
import type { Problem } from './status.ts';

/**
 * The findings of the certificate check as problems of `status`. `verify` only warns of a certificate that is about to expire, because the cluster still
 * works; here it is an error, so that monitoring reports it in time.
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
