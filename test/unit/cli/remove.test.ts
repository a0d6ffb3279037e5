import { expect, test } from '@jest/globals';
import { deadHostAdvice } from '../../../src/cli/commands/remove.ts';
import { contextOf } from '../phases/context.ts';

test('of a dead control plane it is said that its keys still give access to the cluster', () => {
  const [server, worker] = contextOf().cluster.hosts;
  expect(deadHostAdvice([server!, worker!]).join('\n')).toMatch(/The keys on cp-1 still give access to the cluster.*certs rotate-ca/);
  expect(deadHostAdvice([worker!]).join('\n')).not.toContain('keys');
});
