import { SlipwayError } from '../../base/errors.ts';
import { sh } from '../../base/quote.ts';
import { list } from '../../base/words.ts';
import { clusterAdmins } from '../../components/groups.ts';
import { userCertificates } from '../../pki/user-certificates.ts';
import { accepted } from '../../pki/rotation.ts';
import type { CaRecord, Inventory } from '../../pki/types.ts';
import { bindingsFor, grantsIn, groupOf, isSameObject, objectsOf, type Access, type Binding, type Grant } from './grants.ts';
import type { Rbac } from './rbac.ts';

/** What the kubeconfigs of one user with the same rights allow. */
export interface UserAccess extends Access {
  /** When the last of them expires, ISO 8601. */
  expires: string;
  /** False after expiry, or after a rotation of the CA. */
  valid: boolean;
  revocable: boolean;
}

interface Sources {
  rbac: Rbac;
  inventory: Inventory;
  /** Milliseconds since 1970. */
  now: number;
}

/** The grants in the cluster, and the certificates of this state directory that need none; sorted by user. */
export async function listUsers({ rbac, inventory, now }: Sources): Promise<UserAccess[]> {
  const { kubernetes } = inventory.authorities;
  const trusted = kubernetes ? accepted<CaRecord>(kubernetes).map(({ certificateSha256 }) => certificateSha256) : [];
  const granted = grantsIn(await rbac.bindings()).map(({ id: _, ca, ...access }) => ({
    ...access,
    valid: trusted.includes(ca) && Date.parse(access.expires) > now,
    revocable: true,
  }));
  return [...granted, ...irrevocable(inventory, now)].sort((a, b) => a.user.localeCompare(b.user, 'en'));
}

const irrevocable = (inventory: Inventory, now: number): UserAccess[] =>
  userCertificates(inventory, now)
    .filter(({ revocable }) => !revocable)
    .map(({ user, groups, notAfter }) => ({
      user,
      ...(groups.includes(clusterAdmins) ? { role: 'cluster-admin' as const } : {}),
      groups: groups.filter((group) => group !== clusterAdmins),
      expires: new Date(notAfter).toISOString(),
      valid: true,
      revocable: false,
    }));

export interface Revoked {
  grants: Grant[];
  /** USER_ACCESS_REMAINS (failed): the access that deleting the grants has not ended. */
  remaining: SlipwayError[];
}

/** Deletes all grants of a user. Throws USER_UNKNOWN (usage). */
export async function revokeUser({ rbac, inventory, now }: Sources, user: string): Promise<Revoked> {
  const bindings = await rbac.bindings();
  const all = grantsIn(bindings);
  const grants = all.filter((grant) => grant.user === user);
  // The binding that records a grant goes last, so that an interrupted run can be repeated.
  const objects = grants.flatMap((grant) => objectsOf(grant).toReversed());
  const custom = bindingsFor(bindings, { user, groups: grants.map(groupOf) }).filter(
    (binding) => !objects.some((object) => isSameObject(object, binding)),
  );
  const certificates = irrevocable(inventory, now).filter((access) => access.user === user);
  const errors = [...custom.map((binding) => stillBound(user, binding)), ...certificates.map(stillValid)];
  if (grants.length + errors.length === 0) {
    const known = [...new Set(all.map((grant) => grant.user))].sort();
    throw new SlipwayError(`the cluster has no user ${user}`, {
      code: 'USER_UNKNOWN',
      category: 'usage',
      hint: known.length === 0 ? 'slipway users list shows who has access' : `it has ${list(known)}`,
    });
  }
  if (objects.length > 0) await rbac.delete(objects);
  return { grants, remaining: errors };
}

const stillBound = (user: string, { kind, metadata: { name, namespace }, roleRef }: Binding): SlipwayError =>
  new SlipwayError(`${user} still has the role ${roleRef.name} through the ${kind} ${name}, which slipway kubeconfig did not create`, {
    code: 'USER_ACCESS_REMAINS',
    category: 'failed',
    hint: `remove the user from its subjects: ${sh`kubectl edit ${[kind.toLowerCase(), name, ...(namespace === undefined ? [] : ['-n', namespace])]}`}`,
  });

const stillValid = ({ user, expires }: UserAccess): SlipwayError =>
  new SlipwayError(
    `${user} has a kubeconfig that cannot be revoked, valid until ${expires.slice(0, 10)}: its certificate names its groups`,
    {
      code: 'USER_ACCESS_REMAINS',
      category: 'failed',
      hint: 'slipway certs rotate-ca kubernetes invalidates it, and all other kubeconfigs with it',
    },
  );
