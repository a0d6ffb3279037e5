import { expect, test } from '@jest/globals';
import { dataHooks, hooksAmong, hooksDeleteData } from '../../../src/addons/charts/hooks.ts';
import type { RenderedObject } from '../../../src/addons/charts/objects.ts';

const claim = (events: string, policy?: string): RenderedObject => ({
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { name: 'data', annotations: { 'helm.sh/hook': events, ...(policy && { 'helm.sh/hook-delete-policy': policy }) } },
});
const hook = claim('pre-upgrade');

test.each<[string, RenderedObject, boolean]>([
  ['a claim without a policy', hook, true],
  ['a claim with several events', claim('pre-install, Post-Upgrade'), true],
  ['a claim with hook-succeeded', claim('pre-upgrade', 'hook-succeeded'), true],
  ['a claim with hook-failed', claim('pre-upgrade', 'hook-failed'), true],
  ['a Namespace', { ...hook, kind: 'Namespace' }, true],
  ['a claim with a policy that Helm does not know', claim('pre-upgrade', 'never'), false],
  ['a claim of another operation', claim('pre-install'), false],
  ['a claim with a generated name', { ...hook, metadata: { ...hook.metadata, name: '' } }, false],
  ['a claim that is no hook', { ...hook, metadata: { name: 'data' } }, false],
  ['a CRD', { ...hook, apiVersion: 'apiextensions.k8s.io/v1', kind: 'CustomResourceDefinition' }, false],
  ['a ConfigMap', { ...hook, kind: 'ConfigMap' }, false],
])('whether the hooks of an upgrade may delete data: %s', (_, object, deletes) => {
  expect(dataHooks(hooksAmong([object]), 'upgrade')).toEqual(deletes ? [object] : []);
});

test('the refusal names the object, the reason and the way on', () => {
  expect(hooksDeleteData({ name: 'shop', namespace: 'web' }, 'delete', [hook])).toMatchObject({
    code: 'REMOVE_STRANDS_DATA',
    category: 'refused',
    message: expect.stringMatching(
      /^cannot uninstall the Helm release web\/shop: .* as hooks: PersistentVolumeClaim.data \(with its data/i,
    ),
    hint: expect.stringContaining('--delete-data'),
  });
});
