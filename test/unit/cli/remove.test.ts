import { expect, test } from '@jest/globals';
import { leftOnDead } from '../../../src/cli/commands/remove.ts';
import { contextOf } from '../phases/context.ts';

test('of a dead control plane it is said that its keys still give access to the cluster', () => {
  const [server, worker] = contextOf().cluster.hosts;
  expect(leftOnDead([server!, worker!]).join('\n')).toMatch(/The keys on cp-1 still give access to the cluster.*certs rotate-ca/);
  expect(leftOnDead([worker!]).join('\n')).not.toContain('keys');
});
