import { OPERATOR } from '../engine/step.ts';
import { authorities as all, type CaName, type CaRecord, type Inventory, type Rotating } from './types.ts';

/** Secrets that are rotated in stages, like CAs. */
export const rotatedSecrets = ['service-account.key', 'encryption-key'] as const;
export type Rotatable = CaName | (typeof rotatedSecrets)[number];

export const isSecret = (name: Rotatable): name is (typeof rotatedSecrets)[number] => (rotatedSecrets as readonly string[]).includes(name);

/** Whether any certificate was issued to a host. From then on, CAs and secrets must be rotated in stages. */
export const isInUse = ({ certificates }: Inventory): boolean => Object.keys(certificates).some((key) => !key.startsWith(`${OPERATOR}/`));

/** The name as users type it. */
export const rotatableName = (name: Rotatable): string => name.replace('.', '-');

/** The key name that every encrypted value in etcd carries. */
export const encryptionKeyName = (generation: number): string => `key-${generation}`;

/** The prefix before that key name. */
export const ENCRYPTED_BY = 'k8s:enc:secretbox:v1:';

/**
 * The stages of rotating a CA or key that is in use. `add`: the new one is accepted alongside the old one. `use`: the new one signs or
 * encrypts. `drop`: the old one is no longer accepted. `forget`: no host has anything left of the old one. Hosts are updated after each
 * stage, before the next begins.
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

/** The total number of rotation stages that have affected hosts, over all CAs and keys. It starts at 0 and only grows. */
export function stagesTaken(inventory: Inventory): number {
  const ahead: Record<Stage, number> = { add: 0, use: 1, drop: -1, forget: 0 };
  const records = [...all, ...rotatedSecrets].map((name) => recordOf(inventory, name));
  return records.reduce((sum, record) => sum + 3 * (record.generation - 1) + ahead[nextStage(record)], 0);
}

/** Whether the CA's key is kept outside Slipway, so that its certificates are signed externally. */
export const signsElsewhere = (authority: CaRecord | undefined): boolean => authority !== undefined && authority.keySha256 === undefined;

/** The CA that will sign next: during a rotation, the new CA once it is accepted; otherwise the active one. */
export function nextSigner({ authorities }: Inventory, name: CaName): CaRecord | undefined {
  const authority = authorities[name];
  return authority?.other && nextStage(authority) === 'use' ? authority.other : authority;
}

/** The CA that signs now. If its key is lost, its successor signs as soon as it exists. */
export function issuerOf(inventory: Inventory, name: CaName): CaRecord | undefined {
  const authority = inventory.authorities[name];
  return authority?.recovered && signsElsewhere(authority) ? nextSigner(inventory, name) : authority;
}

/** The CAs that `state recover` has not finished replacing. */
export const beingRecovered = ({ authorities }: Inventory): CaName[] =>
  all.filter((name) => authorities[name]?.recovered ?? authorities[name]?.other?.recovered);

/**
 * The kubelet refreshes a pod's token once it is a day old, regardless of its lifetime.
 *
 * @see https://kubernetes.io/docs/concepts/storage/projected-volumes/#serviceaccounttoken
 */
const TOKENS_REPLACED = 25 * 60 * 60 * 1000;

/** The earliest time at which the previous ServiceAccount key can be dropped. Times are milliseconds since 1970. */
export const tokensReplacedAt = (inventory: Inventory, now: number): number =>
  (settledAt(inventory, 'service-account.key') ?? now) + TOKENS_REPLACED;

/** Returns the record at the next rotation stage. `made` is the new generation, for the `add` stage. */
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

/** The accepted generations, oldest first. */
export function accepted<T extends { generation: number }>(record: Rotating<T>): T[] {
  const { other } = record;
  return (other === undefined || other.dropped ? [record] : [record, other]).sort((a, b) => a.generation - b.generation);
}

/** Documents that are derived from the accepted generations of CAs and secrets. */
const derived: Readonly<Record<string, readonly Rotatable[]>> = {
  // The cluster CA, and the CA whose key is on the control planes.
  'client-ca.crt': ['kubernetes', 'kubelet-client'],
  // etcd members are also clients of each other.
  'etcd-client-ca.crt': ['etcd-client', 'etcd'],
  /**
   * `kubernetes` is included so that hosts installed before the `kubelet-server` CA existed can be migrated in any order. This is safe,
   * because the certificates that it now signs are only on control planes.
   */
  'kubelet-ca.crt': ['kubelet-server', 'kubernetes'],
  'service-account.pub': ['service-account.key'],
  'encryption-config.yaml': ['encryption-key'],
};

export const sourcesOf = (document: string): readonly Rotatable[] => derived[document] ?? [];

/** The documents to regenerate when any of these moves to its next rotation stage. */
export const documentsDerivedFrom = (names: ReadonlySet<Rotatable>): string[] =>
  Object.keys(derived).filter((document) => sourcesOf(document).some((name) => names.has(name)));
