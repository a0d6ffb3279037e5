import { count } from '../../base/words.ts';
import { failing, verdict, type VerifyCheck } from './verify.ts';

export const identity: VerifyCheck = {
  id: 'identity',
  title: 'Hosts match this cluster’s identity',
  run({ cluster, identityProblem }) {
    const findings = identityProblem ? [failing([], identityProblem.message, { hint: identityProblem.hint })] : [];
    return verdict(findings, { message: count(cluster.hosts.length, 'host') });
  },
};
