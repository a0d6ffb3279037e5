import { describe, expect, test } from '@jest/globals';
import { parseCall } from '../../../src/checks/verify/trial.ts';
import type { Trial } from '../../../src/checks/verify/verify.ts';
import { ask, trialOf } from './situation.ts';

describe('the NetworkPolicy smoke test', () => {
  const [OPEN, REFUSED] = ['HTTP 200 OK ', 'Connection refused '];
  /** By node: the answers that the node and its pod got from the closed port. */
  function trialWith(answers: Record<string, [string, string]>, trial = trialOf({})): Trial {
    const calls = Object.entries(trial.calls).map(([node, own]) => {
      const [exempt, denied] = answers[node] ?? [OPEN, REFUSED];
      return [node, [...own, ...parseCall(`exempt - ${exempt}`), ...parseCall(`denied - ${denied}`)]];
    });
    return { ...trial, calls: Object.fromEntries(calls) };
  }

  test('passes when every pod is refused', () => {
    expect(ask('network-policy', { trial: trialWith({}) })).toMatchObject({ ok: 'pass', message: 'on 3 nodes' });
  });

  test('names the node whose pod gets through', () => {
    expect(ask('network-policy', { trial: trialWith({ 'w-2': [OPEN, OPEN] }) })).toMatchObject({
      ok: 'fail',
      message: expect.stringMatching(/^w-2: NetworkPolicy is not enforced/),
    });
  });

  test('does not take a port that nothing listens on, or a broken Service, for enforcement', () => {
    expect(ask('network-policy', { trial: trialWith({ 'w-2': [REFUSED, REFUSED] }) }).message).toBe('on 2 nodes');
    const broken = trialOf({ broken: ({ kind }) => (kind === 'self' ? 'no answer within 7 s' : undefined) });
    expect(ask('network-policy', { trial: trialWith({}, broken) }).ok).toBe('untried');
  });
});

describe('without enforcement', () => {
  const printed = (names: string[], metadata = {}) => ({
    'cp-1': JSON.stringify({ metadata, items: names.map((name) => ({ metadata: { namespace: 'shop', name } })) }),
  });

  test('existing policies fail the check', () => {
    expect(ask('unenforced-policies', { printed: printed(['a', 'b'], { remainingItemCount: 7 }) })).toMatchObject({
      ok: 'fail',
      message: expect.stringContaining('shop/a, shop/b and 7 more'),
    });
    expect(ask('unenforced-policies', { printed: printed([]) }).ok).toBe('pass');
  });

  test('they only warn at the end of a run', () => {
    expect(ask('unenforced-policies', { printed: printed(['a']), statesAreCurrent: false }).ok).toBe('warn');
  });

  test('a silent API is not taken for a cluster without policies', () => {
    expect(ask('unenforced-policies', { printed: { 'cp-1': 'The connection was refused' } }).ok).toBe('untried');
  });
});
