import { describe, expect, test } from '@jest/globals';
import { entriesIn } from '../../../src/addons/object-set.ts';
import { changedBy, editOf, editText } from '../../../src/addons/ownership.ts';
import { contentOf } from '../../../src/config/manifests.ts';
import { liveOf } from '../../helpers/addon-state.ts';

const MANIFEST = `apiVersion: apps/v1
kind: Deployment
metadata: { name: dns, namespace: kube-system, labels: { app.kubernetes.io/managed-by: slipway } }
spec:
  replicas: 2
  selector: { matchLabels: { k8s-app: dns } }
  template:
    spec:
      containers:
        - name: dns
          image: dns:1
          args: [-v]
          ports:
            - { containerPort: 53, protocol: UDP }
            - { containerPort: 53, protocol: TCP }
`;

/** As an API server of 1.36 tells it, after server-side apply. */
const ports = {
  'k:{"containerPort":53,"protocol":"TCP"}': whole('containerPort', 'protocol'),
  'k:{"containerPort":53,"protocol":"UDP"}': whole('containerPort', 'protocol'),
};
const container = { '.': {}, 'f:args': {}, 'f:image': {}, 'f:name': {}, 'f:ports': ports };
const owned = {
  'f:metadata': { 'f:labels': { 'f:app.kubernetes.io/managed-by': {} } },
  'f:spec': { 'f:replicas': {}, 'f:selector': {}, 'f:template': { 'f:spec': { 'f:containers': { 'k:{"name":"dns"}': container } } } },
};

function whole(...names: string[]): object {
  return Object.fromEntries([['.', {}], ...names.map((name) => [`f:${name}`, {}])]) as object;
}

const owner = (manager: string, fields: object, subresource = ''): [string, object] => [`${manager}/${subresource}`, fields];
function found(owners: readonly [string, object][], unchanged = true): string[] {
  const object = contentOf(entriesIn(MANIFEST)[0]!);
  const edit = editOf(object, liveOf(object, Object.fromEntries(owners)), { unchanged });
  return edit === undefined ? [] : [`${editText([edit])}, ${changedBy([edit])}`];
}
const without = (field: string): object => ({
  ...owned,
  'f:spec': Object.fromEntries(Object.entries(owned['f:spec']).filter(([key]) => key !== field)),
});
const revision = { 'f:metadata': { 'f:annotations': { '.': {}, 'f:deployment.kubernetes.io/revision': {} } } };

describe('an object that was applied', () => {
  test('is as it was left, whatever controllers add to it', () => {
    expect(found([owner('slipway-dns', owned), owner('kube-controller-manager', revision)])).toEqual([]);
  });

  test('was changed where somebody else has its fields now', () => {
    const { 'f:image': _, ...rest } = container;
    const fields = (inside: object) => ({ 'f:spec': { 'f:template': { 'f:spec': { 'f:containers': { 'k:{"name":"dns"}': inside } } } } });
    expect(
      found([
        owner('slipway-dns', { ...owned, 'f:spec': { ...owned['f:spec'], ...fields(rest)['f:spec'] } }),
        owner('kubectl-edit', fields({ 'f:image': {} })),
      ]),
    ).toEqual(['spec.template.spec.containers.dns.image of Deployment kube-system/dns, changed by kubectl-edit']);
  });

  test('was changed where nobody has a field any more, unless the field is new in the manifest', () => {
    expect(found([owner('slipway-dns', without('f:replicas'))])).toEqual([
      'spec.replicas of Deployment kube-system/dns, changed since it was applied',
    ]);
    expect(found([owner('slipway-dns', without('f:replicas'))], false)).toEqual([]);
  });

  test('may be scaled by an autoscaler, and not by hand', () => {
    const scaled = { 'f:spec': { 'f:replicas': {} } };
    expect(found([owner('slipway-dns', without('f:replicas')), owner('dns-autoscaler', scaled, 'scale')])).toEqual([]);
    expect(found([owner('slipway-dns', without('f:replicas')), owner('kubectl', scaled, 'scale')])).toEqual([
      'spec.replicas of Deployment kube-system/dns, changed by kubectl',
    ]);
  });

  test('has no edits where its field sets are missing or unreadable', () => {
    expect(found([])).toEqual([]);
    const containers = { 'k:{"name":': {}, 'k:7': {}, 'k:{"name":"dns"}': container };
    const odd = { ...owned, 'f:spec': { ...owned['f:spec'], 'f:template': { 'f:spec': { 'f:containers': containers } } } };
    expect(found([owner('slipway-dns', odd)])).toEqual([]);
  });
});
