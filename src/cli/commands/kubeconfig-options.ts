import { SlipwayError } from '../../base/errors.ts';
import { DEFAULT_USER } from '../../pki/kubeconfig.ts';
import { ROLES, type Access } from '../../verbs/users/grants.ts';

type Given = Readonly<Record<string, unknown>>;

const HOURS_PER_DAY = 24;

/** The access that the options request; undefined for the operator's own admin access. Throws OPTION_INVALID (usage). */
export function accessOption(given: Given): Access | undefined {
  const { user, role, namespace, group = [] } = given as Partial<Pick<Access, 'user' | 'role' | 'namespace'>> & { group?: string[] };
  const groups = [...new Set(group)];
  const reserved = [user ?? DEFAULT_USER, ...groups].find((name) => name.startsWith('system:') || !/^[^\s\p{C}]{1,64}$/u.test(name));
  if (reserved !== undefined)
    throw invalid(
      `${JSON.stringify(reserved)} is not a valid user or group name`,
      'one word of at most 64 characters; names that begin with system: are reserved by Kubernetes, and their permissions cannot be revoked',
    );
  if (namespace !== undefined && role === undefined) throw invalid('--namespace limits a role, and needs --role', ROLE_HINT);
  if (namespace !== undefined && !/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/.test(namespace))
    throw invalid(`${JSON.stringify(namespace)} cannot be the name of a namespace`, 'use up to 63 lowercase letters, digits and hyphens');
  if (role !== undefined || groups.length > 0) return { user: user ?? DEFAULT_USER, role, namespace, groups };
  if (user === undefined) return undefined;
  throw invalid(
    `--user needs --role or --group, to say what ${user} may do`,
    `${ROLE_HINT}; or --group NAME for the roles bound to a group`,
  );
}

const ROLE_HINT = `add --role with one of ${ROLES.join(', ')}`;

/** --expires in days. Throws OPTION_INVALID (usage). */
export function expiresOption(given: Given): number {
  const text = (given['expires'] as string | undefined) ?? '24h';
  const [, count, unit] = /^(\d{1,5})(h|d)$/.exec(text) ?? [];
  const days = Number(count) / (unit === 'd' ? 1 : HOURS_PER_DAY);
  if (days > 0 && days <= 3650) return days;
  throw invalid(`--expires expects hours or days, not ${text}`, 'for instance --expires 8h or --expires 30d');
}

/** Throws OPTION_INVALID (usage). */
export function serverOption(given: Given): URL | undefined {
  const text = given['server'] as string | undefined;
  if (text === undefined) return undefined;
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url?.protocol === 'https:' && url.href === `${url.origin}/`) return url;
  throw invalid('--server needs an https URL with a host and at most a port', 'for instance --server https://api.example.com:6443');
}

function invalid(message: string, hint: string): SlipwayError {
  return new SlipwayError(message, { code: 'OPTION_INVALID', category: 'usage', hint });
}
