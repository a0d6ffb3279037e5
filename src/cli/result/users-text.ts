import { list, minute } from '../../base/words.ts';
import type { Right } from '../../verbs/users/credential.ts';
import { ROLES, type Access } from '../../verbs/users/grants.ts';
import type { UserAccess } from '../../verbs/users/users.ts';
import { table } from '../style.ts';

/** @see https://kubernetes.io/docs/reference/access-authn-authz/rbac/#user-facing-roles */
const ALLOWS: Readonly<Record<(typeof ROLES)[number], string>> = {
  view: 'read most objects, but not Secrets or roles',
  edit: 'read and change most objects, including Secrets, and run pods as any ServiceAccount',
  admin: 'do everything that edit allows, and manage roles and role bindings',
  'cluster-admin': 'do anything',
};

const scopeOf = (namespace: string | undefined): string =>
  namespace === undefined ? 'in all namespaces' : `in the namespace ${namespace}`;

function rightText({ role, namespace, binding }: Right): string {
  const builtIn = ROLES.find((each) => each === role);
  return `${role} ${scopeOf(namespace)}${binding === undefined ? '' : ` (binding ${binding})`}${builtIn ? `: may ${ALLOWS[builtIn]}` : ''}`;
}

/** One indented line for each right. */
export const rightsText = (rights: readonly Right[]): string[] =>
  rights.length === 0 ? ['  no rights yet: no role is bound to its groups'] : rights.map((right) => `  ${rightText(right)}`);

export const accessText = ({ role, namespace, groups }: Access): string =>
  [
    ...(role === undefined ? [] : [`role ${role} ${scopeOf(namespace)}`]),
    ...(groups.length === 0 ? [] : [`${groups.length === 1 ? 'group' : 'groups'} ${list(groups)}`]),
  ].join('; ');

export function usersText(users: readonly UserAccess[], columns: number): string {
  if (users.length === 0) return 'No users. Add one: slipway kubeconfig --user NAME --role ROLE';
  const rows = users.map(({ user, role, namespace, groups, expires, valid, revocable }) => [
    user,
    role ?? '-',
    role === undefined ? '-' : (namespace ?? '(all)'),
    groups.join(',') || '-',
    valid ? minute(Date.parse(expires)) : 'no longer valid',
    revocable ? 'yes' : 'no',
  ]);
  return table([['USER', 'ROLE', 'NAMESPACE', 'GROUPS', 'VALID UNTIL', 'REVOCABLE'], ...rows], columns);
}
