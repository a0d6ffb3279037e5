import { mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { Encrypter, generateX25519Identity, identityToRecipient } from 'age-encryption';
import { execa } from 'execa';
import { bytesOf, tar } from '../../../src/artifacts/tar.ts';
import { memberOf, readBackup, sealed, SNAPSHOT, STATE_COPY, writeBackup } from '../../../src/backup/archive.ts';
import { decrypted, encrypted, sealedFile, unlock, wantsPassphrase } from '../../../src/backup/encryption.ts';

/** More than two chunks of age, and no multiple of anything. */
const DATA = Buffer.from(Array.from({ length: 150_001 }, (_, i) => (i * 31) % 251));
const manifest = {
  cluster: 'production',
  id: '0123456789abcdef'.repeat(2),
  taken: '2026-12-18T03:00:00.000Z',
  kubernetes: '1.37.2',
  etcd: '3.7.4',
  proof: { revision: 4711, keys: 321, hash: 12345 },
};

describe('the file of a backup', () => {
  let directory: string;
  let path: string;
  let keys: { identities: string[] };
  let bytes: Buffer;
  beforeAll(async () => {
    directory = await mkdtemp(join(tmpdir(), 'slipway-backup-'));
    path = join(directory, 'production.backup');
    keys = { identities: [await generateX25519Identity()] };
    const members = [memberOf(SNAPSHOT, DATA), memberOf('state/inventory.json', '{}\n'), memberOf('cluster.yaml', 'kind: Cluster\n')];
    await writeBackup(path, { manifest, members, lock: { recipients: [await identityToRecipient(keys.identities[0]!)] } });
    bytes = await readFile(path);
  });
  afterAll(() => rm(directory, { recursive: true }));

  const read = async (changed: Buffer): Promise<unknown> => {
    const other = join(directory, 'other');
    await writeFile(other, changed);
    return readBackup(other, keys).catch((error: unknown) => (error as { code: string }).code);
  };

  const plain = async (file: string): Promise<Buffer> => {
    const chunks: Uint8Array[] = [];
    const sealed = await sealedFile(file);
    for await (const chunk of await decrypted(sealed, await unlock(sealed, keys))) chunks.push(chunk);
    return Buffer.concat(chunks);
  };

  test('has everything that went in, for its owner alone, and leaves nothing beside it', async () => {
    const backup = await readBackup(path, keys);
    expect(backup.manifest).toMatchObject(manifest);
    expect(Object.fromEntries([...backup.files].map(([name, content]) => [name, content.toString()]))).toEqual({
      'cluster.yaml': 'kind: Cluster\n',
      'state/inventory.json': '{}\n',
    });
    const snapshot: Uint8Array[] = [];
    for await (const chunk of backup.snapshot()) snapshot.push(chunk);
    expect(Buffer.concat(snapshot).equals(DATA)).toBe(true);
    expect((await stat(path)).mode & 0o777).toBe(0o600);
    expect(await readdir(directory)).toEqual(['production.backup']);
  });

  test('is a tar that opens without Slipway, its manifest first', async () => {
    const { stdout } = await execa('tar', ['-t'], { input: await plain(path) });
    expect(stdout.split('\n')).toEqual(['MANIFEST.json', 'cluster.yaml', 'snapshot.db', 'state/inventory.json']);
  });

  test('that a host has made has a copy of the state directory that this host cannot open', async () => {
    const lock = { recipients: [await identityToRecipient(keys.identities[0]!)] };
    const copyOf = async (id: string) => {
      const { proof: _, etcd: __, ...about } = manifest;
      const members = [memberOf('cluster.yaml', 'kind: Cluster\n'), memberOf('state/inventory.json', '{}\n')];
      return memberOf(STATE_COPY, await buffer(await sealed({ manifest: { ...about, id }, members, lock })));
    };
    const scheduled = join(directory, 'scheduled');
    await writeBackup(scheduled, { manifest, members: [memberOf(SNAPSHOT, DATA), await copyOf(manifest.id)], lock });
    const { files } = await readBackup(scheduled, keys);
    expect([...files.keys()]).toEqual(['cluster.yaml', 'state/inventory.json']);
    await writeBackup(scheduled, { manifest, members: [memberOf(SNAPSHOT, DATA), await copyOf('f'.repeat(32))], lock });
    await expect(readBackup(scheduled, keys)).rejects.toMatchObject({
      code: 'BACKUP_DAMAGED',
      evidence: 'state.age belongs to another cluster',
    });
    await rm(scheduled);
  });

  test('has no file that would lie outside of its directory', async () => {
    const lock = { recipients: [await identityToRecipient(keys.identities[0]!)] };
    const outside = join(directory, 'outside');
    // Our own tar takes no such name.
    const { name, size, sha256 } = memberOf('state/../../x', '');
    const content = bytesOf(JSON.stringify({ version: 1, ...manifest, files: [{ name, size, sha256 }] }));
    await writeFile(outside, await encrypted(tar([{ name: 'MANIFEST.json', mode: 0o600, content }]).read(), lock));
    await expect(readBackup(outside, keys)).rejects.toMatchObject({ code: 'BACKUP_DAMAGED' });
    await rm(outside);
  });

  test('is refused wherever it was cut or changed', async () => {
    for (const length of [0, 10, 300, 70_000, bytes.length - 1]) expect(await read(bytes.subarray(0, length))).toBe('BACKUP_DAMAGED');
    for (const at of [0, 400, 70_000, bytes.length - 1]) {
      const flipped = Buffer.from(bytes);
      flipped[at]! ^= 1;
      expect(await read(flipped)).toBe('BACKUP_DAMAGED');
    }
    expect(await read(Buffer.concat([bytes, Buffer.from('more')]))).toBe('BACKUP_DAMAGED');
  });

  test('opens with its own key alone', async () => {
    await expect(readBackup(path, { identities: [await generateX25519Identity()] })).rejects.toMatchObject({ code: 'BACKUP_KEY_WRONG' });
    await expect(readBackup(path, { identities: ['secret'] })).rejects.toMatchObject({ code: 'BACKUP_KEY_INVALID' });
    await expect(readBackup(join(directory, 'none'), keys)).rejects.toMatchObject({ code: 'BACKUP_MISSING' });
  });

  test('says whether it wants a passphrase, which nobody can guess at', async () => {
    const locked = join(directory, 'locked');
    const encrypter = new Encrypter();
    encrypter.setPassphrase('correct horse');
    // Which costs a second otherwise, as it should.
    encrypter.setScryptWorkFactor(4);
    await writeFile(locked, await encrypter.encrypt(new Uint8Array(await plain(path))));
    expect([await wantsPassphrase(path), await wantsPassphrase(locked)]).toEqual([false, true]);
    await expect(readBackup(locked, { passphrase: 'wrong' })).rejects.toMatchObject({ code: 'BACKUP_KEY_WRONG' });
    expect((await readBackup(locked, { passphrase: 'correct horse' })).manifest.cluster).toBe('production');
  });

  test('does not get its name when it is not whole', async () => {
    const half = join(directory, 'half');
    const lying = { ...memberOf(SNAPSHOT, DATA), sha256: '0'.repeat(64) };
    const lock = { recipients: [await identityToRecipient(keys.identities[0]!)] };
    await expect(writeBackup(half, { manifest, members: [lying], lock })).rejects.toMatchObject({ code: 'BACKUP_FAILED' });
    expect((await readdir(directory)).filter((name) => name.includes('half'))).toEqual([]);
  });
});
