import { sha256Of } from '../../base/digest.ts';
import { bug } from '../../base/errors.ts';
import { accepted, advanced, nextStage, type Rotatable } from '../rotation.ts';
import { makers, type SecretName } from '../secrets.ts';
import { secretFile } from '../state-files.ts';
import type { Inventory, SecretRecord } from '../types.ts';
import type { Store } from './store.ts';

/** Generates the content of a secret. */
export type Generate = () => string | Buffer | Promise<string | Buffer>;

/** The secret's content, which is generated and saved first if it does not exist. */
export async function ensureSecret(store: Store, name: string, generate: Generate): Promise<Buffer> {
  if (store.inventory.secrets[name] === undefined) {
    if (!/^[a-z0-9][a-z0-9.-]*$/.test(name)) throw bug(`${name} cannot be the name of a secret`);
    await store.lockUnchanged();
    setRecord(store, name, await writeSecret(store, { name, generation: 1 }, await generate()));
    await store.save();
  }
  return readSecret(store, name);
}

export async function readSecret(store: Store, name: string): Promise<Buffer> {
  const record = store.inventory.secrets[name];
  if (record === undefined) throw bug(`The secret ${name} was read before it was made`);
  return store.read(secretFile(name, record.generation), record.sha256);
}

/** All accepted generations of a secret, the active one first. */
export async function acceptedSecrets(store: Store, name: Rotatable): Promise<{ generation: number; bytes: Buffer }[]> {
  const active = store.inventory.secrets[name]!;
  const others = accepted<SecretRecord>(active).filter(({ generation }) => generation !== active.generation);
  return Promise.all(
    [active, ...others].map(async ({ generation, sha256 }) => ({
      generation,
      bytes: await store.read(secretFile(name, generation), sha256),
    })),
  );
}

/** Moves a secret to the next stage of its rotation. The caller saves the inventory. */
export async function advanceSecret(store: Store, name: SecretName): Promise<void> {
  const record = store.inventory.secrets[name]!;
  const stage = nextStage(record);
  const added = stage === 'add' ? await writeSecret(store, { name, generation: record.generation + 1 }, makers[name]()) : undefined;
  setRecord(store, name, { ...advanced<SecretRecord>(record, store.now(), added), ...(stage === 'drop' && { oldestSince: store.now() }) });
}

/** Gives an existing secret a new generation if its content has changed. The caller saves the inventory. */
export async function regenerateSecret(store: Store, name: string, generate: Generate): Promise<void> {
  const record = store.inventory.secrets[name];
  if (record === undefined) return;
  const content = await generate();
  if (sha256Of(content) !== record.sha256)
    setRecord(store, name, await writeSecret(store, { name, generation: record.generation + 1 }, content));
}

async function writeSecret(
  store: Store,
  { name, generation }: { name: string; generation: number },
  content: string | Buffer,
): Promise<SecretRecord> {
  const bytes = Buffer.from(content);
  await store.write(secretFile(name, generation), bytes);
  return { generation, sha256: sha256Of(bytes) };
}

function setRecord(store: Store, name: string, record: Inventory['secrets'][string]): void {
  store.inventory = { ...store.inventory, secrets: { ...store.inventory.secrets, [name]: record } };
}
