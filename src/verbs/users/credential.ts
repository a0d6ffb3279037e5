import { randomBytes } from 'node:crypto';
import { isSlipwayError, SlipwayError } from '../../base/errors.ts';
import { clusterAdmins } from '../../components/groups.ts';
import { clientCertificate } from '../../components/kubernetes-client.ts';
import { OPERATOR } from '../../engine/step.ts';
import type { IssuedPair } from '../../pki/issue.ts';
import { DEFAULT_USER } from '../../pki/kubeconfig.ts';
import { revocableName } from '../../pki/user-certificates.ts';
import type { State } from '../../pki/state.ts';
import type { CertificateSpec } from '../../pki/types.ts';
import { bindingsFor, grantsIn, groupOf, impersonatedGroups, nameOf, objectsOf, type Access, type Grant } from './grants.ts';
import type { Rbac } from './rbac.ts';

/** A role that a credential has; without a namespace, in the whole cluster. */
export interface Right {
  role: string;
  namespace?: string | undefined;
  /** The binding that gives it, unless Slipway manages that one. */
  binding?: string;
}

export interface Credential extends IssuedPair {
  impersonatedGroups: string[];
  rights: Right[];
  /** Creates the bindings. Until then the cluster is unchanged. */
  activate(): Promise<void>;
}

/** The operator's own credential, from the state directory alone: it must work when nothing else does. */
export async function adminCredential(state: State, validDays: number): Promise<Credential> {
  const spec = clientCertificate({ name: DEFAULT_USER, user: DEFAULT_USER, groups: [clusterAdmins] });
  const pair = await issue(state, { ...spec, validDays });
  return { ...pair, impersonatedGroups: [], rights: [{ role: 'cluster-admin' }], activate: async () => {} };
}

/** A credential that `users revoke` can end. Throws NAMESPACE_UNKNOWN (usage), CERTIFICATES_UNSIGNED (refused). */
export async function userCredential(
  { state, rbac }: { state: State; rbac: Rbac },
  access: Access,
  validDays: number,
): Promise<Credential> {
  const { user, role, namespace } = access;
  if (namespace !== undefined && !(await rbac.hasNamespace(namespace)))
    throw new SlipwayError(`the namespace ${namespace} does not exist`, {
      code: 'NAMESPACE_UNKNOWN',
      category: 'usage',
      hint: `check the name, or create it first: kubectl create namespace ${namespace}`,
    });
  const bindings = await rbac.bindings();
  const ca = state.inventory().authorities.kubernetes!.certificateSha256;
  const existing = grantsIn(bindings).find((each) => nameOf(each) === nameOf(access) && each.ca === ca);
  const grant: Grant = existing ?? { ...access, id: randomBytes(8).toString('hex'), expires: new Date().toISOString(), ca };
  const spec = clientCertificate({ name: revocableName(user), user, groups: [groupOf(grant)] });
  // The signing request names the grant's id, which the next run must find again.
  const pair = await issue(state, { ...spec, validDays }, () => rbac.apply(objectsOf(grant)));
  const expires = new Date(Math.max(pair.notAfter, Date.parse(grant.expires))).toISOString();
  const others = bindingsFor(bindings, access).map(({ roleRef, metadata }) => ({
    role: roleRef.name,
    namespace: metadata.namespace,
    binding: metadata.name,
  }));
  return {
    ...pair,
    impersonatedGroups: impersonatedGroups(grant),
    rights: [...(role === undefined ? [] : [{ role, namespace }]), ...others],
    activate: () => rbac.apply(objectsOf({ ...grant, expires })),
  };
}

/** With an external CA, records a signing request for the next `certs requests`, and throws CERTIFICATES_UNSIGNED. */
function issue(state: State, spec: CertificateSpec, onRequest?: () => Promise<void>): Promise<IssuedPair> {
  return state.issue(OPERATOR, spec).catch(async (error: unknown) => {
    if (isSlipwayError(error) && error.code === 'CERTIFICATES_UNSIGNED') {
      await onRequest?.();
      await state.request(OPERATOR, spec);
    }
    throw error;
  });
}
