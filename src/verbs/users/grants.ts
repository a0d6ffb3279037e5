import * as z from 'zod';
import { sha256Of } from '../../base/digest.ts';
import { parseJson } from '../../base/json.ts';

/** The user-facing ClusterRoles that Kubernetes has built in. */
export const ROLES = ['view', 'edit', 'admin', 'cluster-admin'] as const;

const grantSchema = z.object({
  user: z.string(),
  role: z.enum(ROLES).optional(),
  /** Limits the role; without it the role applies to the whole cluster. */
  namespace: z.string().optional(),
  groups: z.array(z.string()),
  /** Random, so that a revoked certificate stays revoked when the same user gets the same rights again. */
  id: z.string().regex(/^[0-9a-f]{16}$/),
  /** When the last of its certificates expires, ISO 8601. */
  expires: z.iso.datetime(),
  /** sha256 of the certificate of the CA that signed them. */
  ca: z.string(),
});

/**
 * The rights behind a kubeconfig. Kubernetes cannot revoke a certificate, so the certificate names only a group that belongs to the grant,
 * and deleting the bindings of that group ends the access. The user's real groups are shared with others, so they are impersonated instead
 * of named in the certificate.
 * @see https://kubernetes.io/docs/reference/access-authn-authz/user-impersonation/
 */
export type Grant = z.output<typeof grantSchema>;
export type Access = Pick<Grant, 'user' | 'role' | 'namespace' | 'groups'>;

const RBAC = 'rbac.authorization.k8s.io';
const ANNOTATION = 'slipway.dev/grant';

export const bindingSchema = z.object({
  kind: z.enum(['RoleBinding', 'ClusterRoleBinding']),
  metadata: z.object({ name: z.string(), namespace: z.string().optional(), annotations: z.record(z.string(), z.string()).optional() }),
  roleRef: z.object({ name: z.string() }),
  subjects: z.array(z.object({ kind: z.string(), name: z.string() })).default([]),
});
export type Binding = z.output<typeof bindingSchema>;

export interface RbacObject {
  kind: string;
  metadata: { name: string; namespace?: string | undefined };
}

export const groupOf = ({ id }: Pick<Grant, 'id'>): string => `slipway:grant:${id}`;

/** The same for the same access, so that renewing a kubeconfig adds no objects. */
export const nameOf = ({ user, role, namespace, groups }: Access): string =>
  `slipway:user:${sha256Of(JSON.stringify([user, role, namespace, groups.toSorted()])).slice(0, 16)}`;

/** The groups that a kubeconfig impersonates. Impersonation replaces the groups of the certificate, so the grant's own is among them. */
export const impersonatedGroups = (grant: Grant): string[] => (grant.groups.length === 0 ? [] : [...grant.groups, groupOf(grant)]);

/** The objects of a grant. The first is the binding that records it. */
export function objectsOf(grant: Grant): RbacObject[] {
  const { user, role, namespace, groups } = grant;
  const object = (kind: string, metadata: RbacObject['metadata'], content: object): RbacObject => ({
    ...{ apiVersion: `${RBAC}/v1`, kind, ...content },
    metadata: { ...metadata, ...{ annotations: { [ANNOTATION]: JSON.stringify(grant) } } },
  });
  const binding = (metadata: RbacObject['metadata'], clusterRole: string): RbacObject =>
    object(metadata.namespace === undefined ? 'ClusterRoleBinding' : 'RoleBinding', metadata, {
      roleRef: { apiGroup: RBAC, kind: 'ClusterRole', name: clusterRole },
      subjects: [{ apiGroup: RBAC, kind: 'Group', name: groupOf(grant) }],
    });
  const impersonation = { name: `${nameOf(grant)}:groups` };
  const rules = [
    { apiGroups: [''], resources: ['users'], verbs: ['impersonate'], resourceNames: [user] },
    { apiGroups: [''], resources: ['groups'], verbs: ['impersonate'], resourceNames: impersonatedGroups(grant) },
  ];
  return [
    ...(groups.length === 0 ? [] : [binding(impersonation, impersonation.name), object('ClusterRole', impersonation, { rules })]),
    ...(role === undefined ? [] : [binding({ name: nameOf(grant), namespace }, role)]),
  ];
}

export const isSameObject = (a: RbacObject, b: RbacObject): boolean =>
  a.kind === b.kind && a.metadata.name === b.metadata.name && a.metadata.namespace === b.metadata.namespace;

/**
 * An annotation counts only on the binding that it describes: otherwise the administrator of a namespace could plant an id for a wider
 * grant.
 */
export const grantsIn = (bindings: readonly Binding[]): Grant[] =>
  bindings.flatMap((binding) => {
    const grant = parseJson(binding.metadata.annotations?.[ANNOTATION] ?? '', grantSchema);
    const [record] = grant ? objectsOf(grant) : [];
    return grant && record && isSameObject(record, binding) ? [grant] : [];
  });

/** The bindings that name this user or one of these groups. */
export const bindingsFor = (bindings: readonly Binding[], { user, groups }: Pick<Access, 'user' | 'groups'>): Binding[] =>
  bindings.filter(({ subjects }) =>
    subjects.some(({ kind, name }) => (kind === 'User' && name === user) || (kind === 'Group' && groups.includes(name))),
  );
