import { expect, test } from '@jest/globals';
import { leftOnDead } from '../../../src/cli/commands/remove.ts';
import { asItWas } from '../../../src/cli/commands/restore.ts';
import { contextOf } from '../phases/context.ts';

test('of a dead control plane it is said that its keys still open the cluster', () => {
  const [server, worker] = contextOf().cluster.hosts;
  expect(leftOnDead([server!, worker!]).join('\n')).toMatch(/The keys on cp-1 still open the cluster.*certs rotate-ca/);
  expect(leftOnDead([worker!]).join('\n')).not.toContain('keys');
});

test('a restore says that it has taken back removals of dead hosts', () => {
  expect(asItWas(contextOf().cluster, { taken: '2026-12-18T03:00:00Z' }).join('\n')).toMatch(/refused no more.*slipway remove HOST --dead/);
});
