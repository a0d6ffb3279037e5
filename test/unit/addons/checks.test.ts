import { describe, expect, test } from '@jest/globals';
import { addonChecks } from '../../../src/checks/verify/addons.ts';
import type { VerifyContext } from '../../../src/checks/verify/verify.ts';
import { emptyState } from '../../../src/engine/state.ts';
import { nodesProbe } from '../../helpers/node-lines.ts';
import { scriptedApi } from '../../helpers/scripted-api.ts';
import { scriptedHost, type ScriptedHost } from '../../helpers/scripted-host.ts';
import { context } from '../verify/situation.ts';

const run = (id: string, host: ScriptedHost, pods: readonly object[], more: Partial<VerifyContext> = {}) =>
  addonChecks.find((check) => check.id === id)!.query(scriptedApi({ pods }, host), { ...context(), patience: 0, ...more });

const podOn = (nodeName: string, reason?: string): object => ({
  metadata: { name: 'pod' },
  spec: { nodeName },
  status: { phase: 'Running', containerStatuses: [{ ready: reason === undefined, state: reason ? { waiting: { reason } } : {} }] },
});

describe('the check of CoreDNS', () => {
  const serving = (deployment: () => object): ScriptedHost =>
    scriptedHost('cp-1').on('deployments/coredns', () => JSON.stringify(deployment()));

  test.each([
    [{ replicas: 2, updatedReplicas: 2, availableReplicas: 2 }, undefined, 'pass', '2 of 2 pods'],
    [{ replicas: 2, updatedReplicas: 2, availableReplicas: 1 }, 'CrashLoopBackOff', 'warn', '1 of 2 pods of'],
    [{ replicas: 2, updatedReplicas: 2 }, 'CrashLoopBackOff', 'fail', '0 of 2 pods of'],
    [{ replicas: 3, updatedReplicas: 1, availableReplicas: 2 }, 'ContainerCreating', 'warn', 'have not yet replaced'],
    [{ replicas: 3, updatedReplicas: 2, availableReplicas: 1 }, 'CrashLoopBackOff', 'fail', 'a Corefile error'],
  ])('with %j and a pod in %s: %s', async (status, reason, ok, words) => {
    const result = await run(
      'coredns',
      serving(() => ({ spec: { replicas: 2 }, status })),
      [podOn('w-1', reason)],
    );
    expect(result).toMatchObject({ ok, message: expect.stringContaining(words) });
  });

  test('waits for pods that are starting, and not for a Deployment that is scaled to 0', async () => {
    let availableReplicas = 0;
    const starting = serving(() => ({ spec: {}, status: { availableReplicas: availableReplicas++ } }));
    expect((await run('coredns', starting, [], { patience: 600 })).ok).toBe('pass');
    expect(
      (
        await run(
          'coredns',
          serving(() => ({ spec: { replicas: 0 }, status: {} })),
          [],
          { patience: 600 },
        )
      ).ok,
    ).toBe('fail');
  });

  const terms = [{ matchFields: [{ key: 'metadata.name', operator: 'NotIn', values: ['w-2'] }] }];
  const spec = {
    affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms: terms } } },
    tolerations: [{ key: 'CriticalAddonsOnly', operator: 'Exists' }],
  };
  const placed = (on: readonly string[], others: string, statesAreCurrent = true) => {
    const status = { replicas: on.length, updatedReplicas: on.length, availableReplicas: on.length };
    const states = { 'cp-1': { ...emptyState, probes: { nodes: nodesProbe(`ready cp-1 True\n${others}`) } } };
    const host = serving(() => ({ spec: { replicas: on.length, template: { spec } }, status }));
    return run(
      'coredns',
      host,
      on.map((node) => podOn(node)),
      { statesAreCurrent, states },
    );
  };

  test.each(['ready w-1 True', 'ready w-1 True\ntaint w-1 CriticalAddonsOnly=:NoSchedule'])(
    'warns of pods on one node beside %j',
    async (other) => {
      expect(await placed(['cp-1', 'cp-1'], other)).toMatchObject({
        ok: 'warn',
        message: 'all pods of the Deployment coredns run on cp-1, though another node could have one',
      });
    },
  );

  test.each(['', 'ready w-1 False', 'ready w-1 True\ncordoned w-1 yes', 'ready w-1 True\ntaint w-1 gpu=:NoSchedule', 'ready w-2 True'])(
    'accepts pods on one node beside %j',
    async (other) => expect((await placed(['cp-1', 'cp-1'], other)).ok).toBe('pass'),
  );

  test('accepts spread pods, a single pod, and any placement after a run has changed the nodes', async () => {
    const other = 'ready w-1 True';
    const results = await Promise.all([placed(['cp-1', 'w-1'], other), placed(['cp-1'], other), placed(['cp-1', 'cp-1'], other, false)]);
    expect(results.map(({ ok }) => ok)).toEqual(['pass', 'pass', 'pass']);
  });
});

describe('the check of metrics-server', () => {
  const knowing = (...nodes: string[]): ScriptedHost =>
    scriptedHost('cp-1')
      .on('metrics.k8s.io', JSON.stringify({ metadata: {}, items: nodes.map((name) => ({ metadata: { name } })) }))
      .on('/log?', 'scrape failed\n');

  test('passes when it knows every node, and names those that it does not', async () => {
    expect(await run('metrics', knowing('cp-1', 'w-1', 'w-2'), [])).toMatchObject({ ok: 'pass', message: '3 of 3 nodes' });
    expect(await run('metrics', knowing('cp-1', 'w-2'), [podOn('w-1')])).toMatchObject({
      ok: 'fail',
      message: 'w-1: metrics-server has no metrics for the node',
      evidence: 'scrape failed',
    });
  });

  test('says why the API does not answer', async () => {
    const stderr = 'Error from server (ServiceUnavailable): the server is currently unable to handle the request';
    expect(await run('metrics', scriptedHost('cp-1').on('metrics.k8s.io', { code: 1, stderr }), [])).toMatchObject({
      ok: 'fail',
      message: `the metrics API does not answer: ${stderr}`,
    });
  });
});
