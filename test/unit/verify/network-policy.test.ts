import { describe, expect, test } from '@jest/globals';
import { parseCall } from '../../../src/checks/verify/smoke-test.ts';
import { queryApi } from '../../../src/checks/verify/query.ts';
import { unenforcedPolicies } from '../../../src/checks/verify/unenforced-policies.ts';
import type { SmokeTestResult } from '../../../src/checks/verify/verify.ts';
import { API_DOWN } from '../../helpers/scripted-api.ts';
import { scriptedHost, type Reply } from '../../helpers/scripted-host.ts';
import { ask, context, trialOf } from './situation.ts';

describe('the NetworkPolicy smoke test', () => {
  const [OPEN, REFUSED] = ['HTTP 200 OK ', 'Connection refused '];
  /** By node: the answers that the node and its pod got from the closed port. */
  function trialWith(answers: Record<string, [string, string]>, smokeTest = trialOf({})): SmokeTestResult {
    const calls = Object.entries(smokeTest.calls).map(([node, own]) => {
      const [exempt, denied] = answers[node] ?? [OPEN, REFUSED];
      return [node, [...own, ...parseCall(`exempt - ${exempt}`), ...parseCall(`denied - ${denied}`)]];
    });
    return { ...smokeTest, calls: Object.fromEntries(calls) };
  }

  test('passes when every pod is refused', () => {
    expect(ask('network-policy', { smokeTest: trialWith({}) })).toMatchObject({ ok: 'pass', message: 'on 3 nodes' });
  });

  test('names the node whose pod gets through', () => {
    expect(ask('network-policy', { smokeTest: trialWith({ 'w-2': [OPEN, OPEN] }) })).toMatchObject({
      ok: 'fail',
      message: expect.stringMatching(/^w-2: NetworkPolicy is not enforced/),
    });
  });

  test('does not take a port that nothing listens on, or a broken Service, for enforcement', () => {
    expect(ask('network-policy', { smokeTest: trialWith({ 'w-2': [REFUSED, REFUSED] }) }).message).toBe('on 2 nodes');
    const broken = trialOf({ broken: ({ kind }) => (kind === 'self' ? 'no answer within 7 s' : undefined) });
    expect(ask('network-policy', { smokeTest: trialWith({}, broken) }).ok).toBe('untried');
  });
});

describe('without enforcement', () => {
  const page = (names: string[], metadata = {}): string =>
    JSON.stringify({ metadata, items: names.map((name) => ({ metadata: { namespace: 'shop', name } })) });
  const checked = (reply: Reply, statesAreCurrent = true) =>
    queryApi(unenforcedPolicies, context({ statesAreCurrent, runner: async () => scriptedHost().on('/networkpolicies?', reply) }));

  test('existing policies fail the check', async () => {
    expect(await checked(page(['a', 'b'], { remainingItemCount: 7 }))).toMatchObject({
      ok: 'fail',
      message: expect.stringContaining('shop/a, shop/b and 7 more'),
    });
    expect((await checked(page([]))).ok).toBe('pass');
  });

  test('they only warn at the end of a run', async () => {
    expect((await checked(page(['a']), false)).ok).toBe('warn');
  });

  test('a silent API is not taken for a cluster without policies', async () => {
    expect((await checked(API_DOWN)).ok).toBe('untried');
  });
});
