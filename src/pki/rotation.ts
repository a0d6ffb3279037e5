import { OPERATOR } from '../engine/step.ts';
import { authorities as all, type Authority, type AuthorityRecord, type Inventory, type Rotating } from './types.ts';

/** Secrets that are replaced in stages as authorities are. */
export const rotatedSecrets = ['service-account.key', 'encryption-key'] as const;
export type Rotatable = Authority | (typeof rotatedSecrets)[number];

export const isSecret = (name: Rotatable): name is (typeof rotatedSecrets)[number] => (rotatedSecrets as readonly string[]).includes(name);

/** Whether hosts may have something of it: then it is replaced in stages. */
export const isInUse = ({ certificates }: Inventory): boolean => Object.keys(certificates).some((key) => !key.startsWith(`${OPERATOR}/`));

/** As people write it. */
export const rotatableName = (name: Rotatable): string => name.replace('.', '-');

/** How every value in etcd names the key that it was encrypted with. */
export const encryptionKeyName = (generation: number): string => `key-${generation}`;

/** What stands before that name. */
export const ENCRYPTED_BY = 'k8s:enc:secretbox:v1:';

/**
 * How something is replaced that others trust, or read with, while all of it is in use. `add`: a new one is accepted beside it. `use`: the new one signs, or
 * encrypts. `drop`: the old one is not accepted any more. `forget`: no host has anything of it. Between two of them the hosts are brought to what is so then.
 */
export type Stage = 'add' | 'use' | 'drop' | 'forget';

export function nextStage({ generation, other }: Rotating<{ generation: number }>): Stage {
  if (other === undefined) return 'add';
  if (other.generation > generation) return 'use';
  return other.dropped ? 'forget' : 'drop';
}

const recordOf = ({ authorities, secrets }: Inventory, name: Rotatable): Rotating<{ generation: number }> =>
  (isSecret(name) ? secrets[name] : authorities[name]) ?? { generation: 1 };

export const stageOf = (inventory: Inventory, name: Rotatable): Stage => nextStage(recordOf(inventory, name));

export const settledAt = (inventory: Inventory, name: Rotatable): number | undefined => recordOf(inventory, name).other?.settled;

/** How many stages of rotations have changed something for hosts, of all authorities and keys together: it only grows, and is 0 before the first. */
export function stagesTaken(inventory: Inventory): number {
  const ahead: Record<Stage, number> = { add: 0, use: 1, drop: -1, forget: 0 };
  const records = [...all, ...rotatedSecrets].map((name) => recordOf(inventory, name));
  return records.reduce((sum, record) => sum + 3 * (record.generation - 1) + ahead[nextStage(record)], 0);
}

/** An authority whose key is kept elsewhere: its certificates are signed there. */
export const signsElsewhere = (authority: AuthorityRecord | undefined): boolean =>
  authority !== undefined && authority.keySha256 === undefined;

/** Who is to sign next: while an authority is replaced by one that everybody accepts already, that one. */
export function nextSigner({ authorities }: Inventory, name: Authority): AuthorityRecord | undefined {
  const authority = authorities[name];
  return authority?.other && nextStage(authority) === 'use' ? authority.other : authority;
}

/** The CA that signs now. One whose key is lost cannot, so its successor does as soon as there is one. */
export function issuerOf(inventory: Inventory, name: Authority): AuthorityRecord | undefined {
  const authority = inventory.authorities[name];
  return authority?.recovered && signsElsewhere(authority) ? nextSigner(inventory, name) : authority;
}

/** The CAs that `state recover` has not finished replacing. */
export const beingRecovered = ({ authorities }: Inventory): Authority[] =>
  all.filter((name) => authorities[name]?.recovered ?? authorities[name]?.other?.recovered);

/**
 * A kubelet replaces the token of a pod when it is a day old, whatever its life is.
 *
 * @see https://kubernetes.io/docs/concepts/storage/projected-volumes/#serviceaccounttoken
 */
const TOKENS_REPLACED = 25 * 60 * 60 * 1000;

/** From when the previous ServiceAccount key can be dropped. Times are milliseconds since 1970. */
export const tokensReplacedAt = (inventory: Inventory, now: number): number =>
  (settledAt(inventory, 'service-account.key') ?? now) + TOKENS_REPLACED;

/** Takes it one stage further. `made`: the new one, for `add`. */
export function advanced<T extends { generation: number }>({ other, ...current }: Rotating<T>, now: number, made?: T): Rotating<T> {
  const record = current as unknown as T;
  switch (nextStage({ generation: record.generation, ...(other && { other }) })) {
    case 'add':
      return { ...record, other: { ...made!, since: now } };
    case 'use': {
      const { since: _, settled: __, ...next } = other!;
      return { ...(next as unknown as T), other: { ...record, since: now } };
    }
    case 'drop':
      return { ...record, other: { ...other!, dropped: true } };
    case 'forget':
      return record;
  }
}

/** What is accepted, the older first. */
export function accepted<T extends { generation: number }>(record: Rotating<T>): T[] {
  const { other } = record;
  return (other === undefined || other.dropped ? [record] : [record, other]).sort((a, b) => a.generation - b.generation);
}

/** Documents that are made of what is accepted. */
const derived: Readonly<Record<string, readonly Rotatable[]>> = {
  // The cluster's own, and the one whose key is on the control planes.
  'client-ca.crt': ['kubernetes', 'kubelet-client'],
  // Members are clients of each other, too.
  'etcd-client-ca.crt': ['etcd-client', 'etcd'],
  /**
   * Hosts that were installed when there was only the second for it are taken over in any order; it costs nothing, because what it signs now is on control
   * planes alone.
   */
  'kubelet-ca.crt': ['kubelet-server', 'kubernetes'],
  'service-account.pub': ['service-account.key'],
  'encryption-config.yaml': ['encryption-key'],
};

export const sourcesOf = (document: string): readonly Rotatable[] => derived[document] ?? [];

/** Documents that are made anew when one of these goes a stage further. */
export const madeFrom = (names: ReadonlySet<Rotatable>): string[] =>
  Object.keys(derived).filter((document) => sourcesOf(document).some((name) => names.has(name)));
