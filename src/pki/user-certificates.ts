import { OPERATOR } from '../engine/step.ts';
import { accepted } from './rotation.ts';
import type { CaRecord, Inventory } from './types.ts';

/** User names have no spaces, so the record of a revocable certificate never replaces that of another kind. */
const REVOCABLE = 'user ';

/** The name under which the inventory records a certificate whose rights come from a grant. */
export const revocableName = (user: string): string => `${REVOCABLE}${user}`;

export interface UserCertificate {
  user: string;
  /** Otherwise the certificate itself names the user's groups, and only a new CA invalidates it. */
  revocable: boolean;
  groups: string[];
  /** Milliseconds since 1970. */
  notAfter: number;
}

/** The newest kubeconfig certificate of each kind for each user, if the cluster still accepts it. */
export function userCertificates({ authorities: { kubernetes }, certificates }: Inventory, now: number): UserCertificate[] {
  const trusted = kubernetes ? accepted<CaRecord>(kubernetes).map(({ generation }) => `kubernetes ${generation}`) : [];
  return Object.entries(certificates).flatMap(([key, { notAfter, issuedFor = {} }]) => {
    const { authority, organizations = '' }: Partial<Record<string, string>> = issuedFor;
    if (!key.startsWith(`${OPERATOR}/`) || notAfter <= now || (authority !== undefined && !trusted.includes(authority))) return [];
    const name = key.slice(OPERATOR.length + 1);
    const revocable = name.startsWith(REVOCABLE);
    return [
      { user: revocable ? name.slice(REVOCABLE.length) : name, revocable, groups: organizations.split(' ').filter(Boolean), notAfter },
    ];
  });
}
