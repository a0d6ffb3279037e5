import { X509Certificate } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { clusterAdmins } from '../../../src/components/groups.ts';
import { clientCertificate } from '../../../src/components/kubernetes-client.ts';
import { createCa } from '../../../src/pki/ca.ts';
import { readImportedCa } from '../../../src/pki/imported-ca.ts';
import { operatorKubeconfig, refuseOtherUsers } from '../../../src/pki/kubeconfig.ts';
import { openState, type State } from '../../../src/pki/state.ts';
import { userCredential, type Credential } from '../../../src/verbs/users/credential.ts';
import { bindingSchema, isSameObject, objectsOf, type Access, type RbacObject } from '../../../src/verbs/users/grants.ts';
import type { Rbac } from '../../../src/verbs/users/rbac.ts';
import { listUsers, revokeUser } from '../../../src/verbs/users/users.ts';

let root: string;
let state: State;
let stored: RbacObject[];

/** Stores objects as an API server would. What they allow is tested on hosts, in areas/security/users. */
const rbac: Rbac = {
  bindings: async () => stored.flatMap((object) => bindingSchema.safeParse(object).data ?? []),
  hasNamespace: async (name) => name === 'shop',
  delete: async (objects) => void (stored = stored.filter((one) => !objects.some((object) => isSameObject(one, object)))),
  apply: async (objects) => rbac.delete(objects).then(() => void stored.push(...objects)),
};

beforeEach(async () => {
  stored = [];
  root = await mkdtemp(join(tmpdir(), 'slipway-users-'));
  state = await openState(join(root, 'state'), { cluster: 'c' });
  await state.createCa('kubernetes');
});
afterEach(async () => {
  await state.close();
  await rm(root, { recursive: true });
});

const sources = (): Parameters<typeof listUsers>[0] => ({ rbac, inventory: state.inventory(), now: Date.now() });
const subjectOf = ({ certificatePem }: Credential): string => new X509Certificate(certificatePem).subject;
const viewer: Access = { user: 'bob', role: 'view', groups: [] };

async function give(access: Access, days = 1): Promise<Credential> {
  const credential = await userCredential({ state, rbac }, access, days);
  await credential.activate();
  return credential;
}

test('renewing a kubeconfig adds no binding, and the latest expiry is listed', async () => {
  const [first, second] = [await give(viewer, 30), await give(viewer, 1)];
  expect([subjectOf(second), stored.length]).toEqual([subjectOf(first), 1]);
  expect(await listUsers(sources())).toEqual([
    { ...viewer, expires: new Date(first.notAfter).toISOString(), valid: true, revocable: true },
  ]);
});

test('wider rights for the same user do not reach the earlier kubeconfig', async () => {
  expect(subjectOf(await give(viewer))).not.toBe(subjectOf(await give({ ...viewer, role: 'admin' })));
});

test('revoking deletes all objects of that user and none of another', async () => {
  await give({ ...viewer, user: 'anna' });
  const annas = [...stored];
  await give(viewer);
  await give({ user: 'bob', role: 'edit', namespace: 'shop', groups: ['developers'] });
  expect(await revokeUser(sources(), 'bob')).toMatchObject({ grants: { length: 2 }, remaining: [] });
  expect(stored).toEqual(annas);
  await expect(revokeUser(sources(), 'bob')).rejects.toMatchObject({ code: 'USER_UNKNOWN', hint: 'it has anna' });
});

test('a certificate that names its groups is still reported after the user got a revocable one', async () => {
  await state.issue('operator', { ...clientCertificate({ name: 'bob', user: 'bob', groups: [clusterAdmins] }), validDays: 3650 });
  await give(viewer);
  expect((await revokeUser(sources(), 'bob')).remaining).toMatchObject([{ hint: expect.stringContaining('rotate-ca kubernetes') }]);
  expect(await listUsers(sources())).toMatchObject([{ user: 'bob', role: 'cluster-admin', revocable: false }]);
});

test('after a rotation of the CA no kubeconfig is listed as valid', async () => {
  await state.issue('operator', { ...clientCertificate({ name: 'admin', user: 'admin', groups: [clusterAdmins] }), validDays: 1 });
  await give(viewer);
  for (let stage = 0; stage < 4; stage++) await state.advance(new Set(['kubernetes']), new Map());
  expect(await listUsers(sources())).toMatchObject([{ user: 'bob', valid: false }]);
});

test('an annotation on a binding in a namespace does not choose the group of a cluster-wide grant', async () => {
  const wide: Access = { user: 'anna', role: 'cluster-admin', groups: [] };
  const ca = state.inventory().authorities.kubernetes!.certificateSha256;
  const [record] = objectsOf({ ...wide, id: '0123456789abcdef', expires: new Date().toISOString(), ca });
  stored = [{ ...record!, kind: 'RoleBinding', metadata: { ...record!.metadata, namespace: 'shop' } }];
  expect(subjectOf(await give(wide))).not.toContain('0123456789abcdef');
});

test('with an external CA, the signing request stays the same until it is answered', async () => {
  const { certificatePem } = await createCa('kubernetes', { cluster: 'company', now: Date.now() });
  await state.installCa('kubernetes', await readImportedCa('kubernetes', { certificate: certificatePem }, Date.now()));
  await expect(give(viewer)).rejects.toMatchObject({ code: 'CERTIFICATES_UNSIGNED' });
  const first = await state.openRequests();
  await expect(give(viewer)).rejects.toMatchObject({ code: 'CERTIFICATES_UNSIGNED' });
  expect([first.size, await state.openRequests()]).toEqual([1, first]);
});

test('a file is shared with no other user, however similar the names', async () => {
  const { certificatePem: certificate, keyPem: key } = await give({ ...viewer, user: 'gitlab-ci' });
  const servers = [{ name: 'api', url: 'https://10.0.0.11:6443' }];
  const text = operatorKubeconfig({ cluster: 'c', servers, user: 'gitlab-ci', certificate, key, authority: certificate });
  expect(() => refuseOtherUsers(text, 'gitlab-ci', 'file')).not.toThrow();
  expect(() => refuseOtherUsers(text, 'ci', 'file')).toThrow(expect.objectContaining({ code: 'KUBECONFIG_SHARED' }));
});
