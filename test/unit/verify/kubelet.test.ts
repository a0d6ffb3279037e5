import { execFileSync } from 'node:child_process';
import { expect, test } from '@jest/globals';
import { kubelet } from '../../../src/checks/verify/kubelet.ts';
import { ask, context } from './situation.ts';

test.each([
  ['answers', 0, { ok: 'pass' }],
  ['hangs', 137, { ok: 'fail', message: 'w-1: containerd does not answer' }],
])('one look at a kubelet that says it is well tells whether containerd %s', (_, code, result) => {
  const known = context({ patience: 0 });
  const probe = kubelet.probe!(known.cluster.hosts[1]!, known)!;
  const script = `s_get() { echo 'HTTP 200'; }\ntimeout() { return ${code}; }\n${probe}`;
  expect(ask('kubelet', { printed: { 'w-1': execFileSync('sh', ['-c', script], { encoding: 'utf8' }) } })).toMatchObject(result);
});
