import { expect, test } from '@jest/globals';
import { ask } from './situation.ts';

const configuration = (kind: string, name: string, webhook: object) => ({
  kind,
  metadata: { name },
  webhooks: [{ name: `${name}.example.com`, ...webhook }],
});
const items = [
  configuration('ValidatingWebhookConfiguration', 'guard', { rules: [{ resources: ['leases', 'nodes/*'] }] }),
  configuration('MutatingWebhookConfiguration', 'optional', { failurePolicy: 'Ignore', rules: [{ resources: ['*'] }] }),
  configuration('MutatingWebhookConfiguration', 'injector', { rules: [{ resources: ['pods'] }] }),
];
const answerTo = (...refusals: string[]) =>
  ask('admission', {
    printed: { 'cp-1': `${refusals.map((line) => `refused ${line}\n`).join('')}@configurations\n${JSON.stringify({ items })}` },
  });

test('passes when the writes are accepted, and is not tried without an API server', () => {
  expect(ask('admission', { printed: { 'cp-1': 'accepted' } }).ok).toBe('pass');
  expect(ask('admission', { printed: { 'cp-1': 'refused leases connection refused\n@configurations' } }).ok).toBe('untried');
});

test.each([
  ['that the error names', 'Internal error occurred: failed calling webhook "guard.example.com": no endpoints available'],
  ['that covers the resources when the request times out', 'context deadline exceeded'],
])('names the webhook %s, with the command that removes it', (_, error) => {
  expect(answerTo(`leases ${error}`, `nodes/status ${error}`).findings).toEqual([
    expect.objectContaining({
      ok: 'fail',
      what: expect.stringContaining('validatingwebhookconfiguration/guard blocks updates of leases and nodes/status'),
      hint: expect.stringContaining('kubectl delete validatingwebhookconfiguration/guard'),
    }),
  ]);
});

test('names the binding of an admission policy that denies them', () => {
  const { hint } = answerTo("leases ValidatingAdmissionPolicy 'frozen' with binding 'frozen-all' denied request: failed expression");
  expect(hint).toContain('kubectl delete validatingadmissionpolicybinding/frozen-all');
});

test('does not pass when a write fails before it reaches admission', () => {
  expect(answerTo('leases Error from server (Forbidden): cannot update resource "leases"')).toMatchObject({
    ok: 'untried',
    message: expect.stringContaining('(Forbidden)'),
  });
});
