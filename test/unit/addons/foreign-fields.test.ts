import { describe, expect, test } from '@jest/globals';
import { compareSet } from '../../../src/addons/changes.ts';
import { annotationFor, FIELD_DIGESTS } from '../../../src/addons/field-digests.ts';
import { emptyInventory } from '../../../src/addons/inventory.ts';
import { liveObjects } from '../../../src/addons/live.ts';
import { manifestsSet } from '../../../src/addons/user-addon.ts';
import { contentOf, parseManifests, type Manifests } from '../../../src/config/manifests.ts';
import { liveOf } from '../../helpers/addon-state.ts';

const parse = (text: string): Manifests => parseManifests([{ path: 'a.yaml', text }]);

/** Rendered charts write a namespace into cluster-scoped objects too. */
const webhook = (caBundle: string, timeout: number): string => `apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: { name: hook, namespace: stray }
webhooks:
  - { name: a.example.com, timeoutSeconds: ${timeout}, clientConfig: { url: 'https://a', caBundle: ${caBundle} } }
`;
const entry = (fields: object): object => ({ 'f:webhooks': { 'k:{"name":"a.example.com"}': fields } });
const OURS = entry({ '.': {}, 'f:name': {}, 'f:timeoutSeconds': {}, 'f:clientConfig': { 'f:url': {} } });
const CA_BUNDLE = entry({ 'f:clientConfig': { 'f:caBundle': {} } });

interface Live {
  /** The files at the last apply; undefined: the object has no digests. */
  before: string | undefined;
  owners: Record<string, object>;
}

function submitted(text: string, { before, owners }: Live) {
  const set = manifestsSet(parse(text));
  const object = liveOf(contentOf(set.entries[0]!), owners);
  if (before !== undefined) object.metadata.annotations = { [FIELD_DIGESTS]: annotationFor(parse(before).entries[0]!) };
  const [change] = compareSet(set, { inventory: emptyInventory(set), live: liveObjects({ found: [object], unknown: [] }) }).changes;
  return { sent: change?.object, objects: JSON.stringify(change?.object), preserved: change?.preserved, overwritten: change?.overwritten };
}

describe('a field that a controller has taken over', () => {
  const injected: Live = { before: webhook('Cg==', 5), owners: { 'slipway-manifests': OURS, injector: CA_BUNDLE } };

  test('is not sent when the files change another field of the object', () => {
    const { sent, preserved } = submitted(webhook('Cg==', 7), injected);
    expect(sent).toHaveProperty('webhooks', [{ name: 'a.example.com', timeoutSeconds: 7, clientConfig: { url: 'https://a' } }]);
    expect(preserved).toMatchObject({ object: { name: 'hook' }, fields: ['webhooks.a.example.com.clientConfig.caBundle'] });
  });

  test('is not sent when the object is unchanged, and neither is the object', () => {
    expect(submitted(webhook('Cg==', 5), injected).sent).toBeUndefined();
  });

  test('is sent when the files change it', () => {
    expect(submitted(webhook('bmV3', 5), injected)).toMatchObject({ objects: expect.stringContaining('bmV3'), preserved: undefined });
  });

  test('is not sent for a managed object that has no digests yet', () => {
    expect(submitted(webhook('Cg==', 7), { ...injected, before: undefined }).objects).not.toContain('caBundle');
  });

  test('is sent with an object that Slipway applies for the first time', () => {
    expect(submitted(webhook('Cg==', 7), { before: undefined, owners: { helm: CA_BUNDLE } }).objects).toContain('caBundle');
  });

  test('is sent while Slipway owns it too', () => {
    const owners = { 'slipway-manifests': CA_BUNDLE, injector: CA_BUNDLE };
    expect(submitted(webhook('Cg==', 7), { ...injected, owners }).objects).toContain('caBundle');
  });

  test('is sent, and named, when a person changed it with kubectl', () => {
    const { objects, overwritten } = submitted(webhook('Cg==', 7).replace(', namespace: stray', ''), {
      ...injected,
      owners: { 'slipway-manifests': OURS, 'kubectl-edit': CA_BUNDLE },
    });
    expect([objects, overwritten]).toMatchObject([expect.stringContaining('caBundle'), { managers: ['kubectl-edit'] }]);
  });

  test('keeps the key of its list entry', () => {
    const all = entry({ '.': {}, 'f:name': {}, 'f:timeoutSeconds': {}, 'f:clientConfig': { 'f:url': {}, 'f:caBundle': {} } });
    const { sent } = submitted(webhook('Cg==', 7), { ...injected, owners: { operator: all } });
    expect(sent).toHaveProperty('webhooks', [{ name: 'a.example.com', timeoutSeconds: 7, clientConfig: {} }]);
  });

  test('may be a whole list, which is sent again when an item leaves it', () => {
    const role = (rules: string): string =>
      `{ apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: { name: a }, rules: ${rules} }`;
    const live = { before: role('[a, b]'), owners: { aggregator: { 'f:rules': {} } } };
    expect(submitted(role('[a, b], more: 1'), live).sent).not.toHaveProperty('rules');
    expect(submitted(role('[a]'), live).sent).toHaveProperty('rules', ['a']);
  });
});

test('the digests of a large object fit in an annotation', () => {
  const data = Object.fromEntries(Array.from({ length: 5000 }, (_, i) => [`k${i}`, 'v']));
  const { entries } = parse(JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' }, data }));
  expect(annotationFor(entries[0]!)).toHaveLength(6006);
});
