import { expect, test } from '@jest/globals';
import { objectDiffs, readDiffs } from '../../../src/engine/current.ts';
import { VAR } from '../../../src/engine/state.ts';
import { scriptedHost } from '../../helpers/scripted-host.ts';
import { stepOf } from '../../helpers/spelt.ts';

test('differences of objects in the cluster are told without temporary files, and without what the API server counts', () => {
  const header = (name: string): string =>
    `diff -U1 -N /tmp/LIVE-85/${name} /tmp/MERGED-41/${name}\n--- /tmp/LIVE-85/${name}\t2026-12-17\n+++ /tmp/MERGED-41/${name}\t2026-12-17\n`;
  const counted = '@@ -6,3 +6,3 @@\n   creationTimestamp: "2026-12-17T16:27:18Z"\n-  generation: 5\n+  generation: 6\n   labels:\n';
  const scaled = '@@ -16,3 +16,3 @@\n   progressDeadlineSeconds: 600\n-  replicas: 5\n+  replicas: 2\n   revisionHistoryLimit: 10\n';
  expect(
    objectDiffs(`${header('apps.v1.Deployment.kube-system.coredns')}${counted}${scaled}${header('v1.Service.kube-system.dns')}${counted}`),
  ).toBe(`apps.v1.Deployment.kube-system.coredns\n${scaled.trimEnd()}`);
  expect(objectDiffs('')).toBe('');
});

test('of the files that change, those are not shown in which a host notes what is ours', async () => {
  const steps = ['/etc/settings', `${VAR}/state.json`].map((path) =>
    stepOf({
      ...{ id: path, host: 'host-1', phase: 'files', lane: 'main', summary: `write ${path}`, reason: 'content differs' },
      action: { kind: 'file', path, mode: '0600', owner: 'root:root', content: { text: 'new\n' } },
    }),
  );
  const host = scriptedHost().on('cat', `${btoa('old\n')}\n`.repeat(2));
  expect(await readDiffs({ digest: '', phases: [], steps }, async () => host)).toEqual({
    '/etc/settings': expect.stringContaining('-old\n+new'),
  });
});
