/**
 * The group of Slipway's operators. It is a subject of the built-in ClusterRoleBinding `cluster-admin`, to which API servers add subjects
 * at startup but from which they never remove any (kubernetes, rbac/bootstrap-roles). So no other binding names that role (CIS 5.1.1), and
 * the group's rights can be revoked, unlike those of `system:masters`.
 */
export const clusterAdmins = 'slipway:cluster-admins';

/** The group that passes every authorization; only for the break-glass credential. */
export const superAdmins = 'system:masters';
