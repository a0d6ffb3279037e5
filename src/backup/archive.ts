import { createHash } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import * as z from 'zod';
import { bytesOf, tar, tarEntries, type Bytes, type ReadEntry } from '../artifacts/tar.ts';
import { sha256Of } from '../base/digest.ts';
import { SlipwayError, isSlipwayError, messageOf } from '../base/errors.ts';
import { formats, refuseNewer, versionIn } from '../formats/versions.ts';
import { writePrivateFile } from '../pki/private-files.ts';
import { damaged } from './damaged.ts';
import { decrypted, encrypted, sealedBytes, sealedFile, unlock, type FileKey, type Keys, type Lock, type Sealed } from './encryption.ts';

/** Sorts before every other name, so it is the first entry of a backup. */
const MANIFEST = 'MANIFEST.json';
/** The etcd snapshot, as `etcdctl snapshot save` writes it. */
export const SNAPSHOT = 'snapshot.db';
/** In a scheduled backup: a copy of the state directory, as a nested archive of the same format that the host cannot decrypt. */
export const STATE_COPY = 'state.age';
const MODE = 0o600;
/** More than enough for a manifest of a thousand files. */
const MANIFEST_LIMIT = 1 << 20;

const sha256 = z.string().regex(/^[0-9a-f]{64}$/);
const fileSchema = z.strictObject({ name: z.string().regex(/^\w[\w.-]*(\/\w[\w.-]*)*$/), size: z.int().nonnegative(), sha256 });

const manifestSchema = z.strictObject({
  version: z.literal(formats.backup.version),
  /** The name of the cluster, and its id: see docs/disaster-recovery.md. */
  cluster: z.string(),
  id: z.string().regex(/^[0-9a-f]{32}$/),
  taken: z.iso.datetime(),
  kubernetes: z.string(),
  /** This and `proof` are missing in a copy of only the state directory. */
  etcd: z.string().optional(),
  /** The values read from a test etcd that was started from the snapshot, which matched those of the live cluster. */
  proof: z.strictObject({ revision: z.int(), keys: z.int(), hash: z.int() }).optional(),
  files: z.array(fileSchema),
});

/** The metadata of a backup. */
export type Manifest = z.output<typeof manifestSchema>;
export type BackupFile = z.output<typeof fileSchema>;

/** A file whose digest is known before it is read. */
export type Member = BackupFile & Pick<Bytes, 'read'>;

export const memberOf = (name: string, content: string | Buffer): Member => {
  const bytes = bytesOf(content);
  return { name, ...bytes, sha256: sha256Of(content) };
};

export interface Contents {
  manifest: Omit<Manifest, 'version' | 'files'>;
  members: readonly Member[];
  lock: Lock;
}

/**
 * A tar of the manifest and the members, encrypted with age, so that `age -d FILE | tar x` extracts it. Throws BACKUP_KEY_INVALID (usage).
 * Errors from reading the members surface when the result is read.
 */
export async function sealed({ manifest, members, lock }: Contents): Promise<AsyncIterable<Uint8Array>> {
  const files = members
    .map(({ name, size, sha256: digest }) => ({ name, size, sha256: digest }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const text = `${JSON.stringify({ version: formats.backup.version, ...manifest, files } satisfies Manifest, null, 2)}\n`;
  const entries = [memberOf(MANIFEST, text), ...members.map(withDigestCheck)];
  return encrypted(tar(entries.map(({ name, ...content }) => ({ name, mode: MODE, content }))).read(), lock);
}

/** Writes a backup to a file atomically. Throws BACKUP_UNWRITABLE, and what `sealed` throws. */
export async function writeBackup(path: string, contents: Contents): Promise<void> {
  try {
    await writePrivateFile(path, await sealed(contents));
  } catch (cause) {
    if (isSlipwayError(cause)) throw cause;
    throw new SlipwayError(`The backup cannot be written: ${messageOf(cause)}`, {
      code: 'BACKUP_UNWRITABLE',
      category: 'failed',
      where: { file: path },
      hint: 'Name another file with --output, or free disk space.',
      cause,
    });
  }
}

/** Wraps a member so that reading it fails if its content does not match the digest in the manifest. */
function withDigestCheck(member: Member): Member {
  return {
    ...member,
    async *read() {
      const hash = createHash('sha256');
      for await (const chunk of member.read()) {
        hash.update(chunk);
        yield chunk;
      }
      if (hash.digest('hex') !== member.sha256)
        throw new SlipwayError(`${member.name} was corrupted in transit`, {
          code: 'BACKUP_FAILED',
          category: 'failed',
          hint: 'run the command again',
        });
    },
  };
}

/** A backup that was read and verified in full. */
export interface Backup {
  path: string;
  manifest: Manifest;
  /** All files but the snapshot, by name. */
  files: ReadonlyMap<string, Buffer>;
  /** Streams the snapshot by reading the file again. */
  snapshot(): AsyncIterable<Uint8Array>;
}

/**
 * Reads all of a backup. Throws BACKUP_MISSING, BACKUP_KEY_WRONG (usage), BACKUP_DAMAGED and BACKUP_TOO_NEW (refused).
 */
export async function readBackup(path: string, keys: Keys): Promise<Backup> {
  const file = await sealedFile(path);
  const { manifest, files, key } = await readAll(file, keys);
  if (!manifest.files.some(({ name }) => name === SNAPSHOT)) throw damaged(path, `it has no ${SNAPSHOT}`);
  return { path, manifest, files, snapshot: () => snapshotIn(file, key) };
}

/** Reads a copy of the state directory. Throws like `readBackup`. `path` is used in messages. */
export const readCopy = (path: string, bytes: Buffer, keys: Keys): Promise<Pick<Backup, 'manifest' | 'files'>> =>
  readAll(sealedBytes(path, bytes), keys);

async function readAll(source: Sealed, keys: Keys): Promise<Pick<Backup, 'manifest' | 'files'> & { key: FileKey }> {
  const key = await unlock(source, keys);
  const files = new Map<string, Buffer>();
  let manifest: Manifest | undefined;
  for await (const part of parts(source, key)) {
    manifest = part.manifest;
    const { name } = part.file;
    if (name === SNAPSHOT) for await (const _ of part.content);
    else if (name === STATE_COPY) {
      const copy = await readCopy(`${source.path} (${name})`, await buffer(part.content), keys);
      if (copy.manifest.id !== manifest.id) throw damaged(source.path, `${name} belongs to another cluster`);
      for (const [inner, bytes] of copy.files) files.set(inner, bytes);
    } else files.set(name, await buffer(part.content));
  }
  if (!manifest) throw damaged(source.path, 'it has no files');
  return { manifest, files, key };
}

async function* snapshotIn(source: Sealed, key: FileKey): AsyncGenerator<Uint8Array> {
  for await (const { file, content } of parts(source, key)) {
    for await (const chunk of content) if (file.name === SNAPSHOT) yield chunk;
    if (file.name === SNAPSHOT) return;
  }
}

interface Part {
  manifest: Manifest;
  file: BackupFile;
  /** Must be read to its end before the next part is requested. */
  content: AsyncIterable<Uint8Array>;
}

/** The files in order. The archive must hold exactly the files that its manifest lists. */
async function* parts(whole: Sealed, key: FileKey): AsyncGenerator<Part> {
  const { path } = whole;
  let manifest: Manifest | undefined;
  let count = 0;
  for await (const entry of orDamaged(tarEntries(await decrypted(whole, key)), path)) {
    if (!manifest) {
      manifest = await readManifest(entry, path);
      continue;
    }
    const file = manifest.files[count++];
    if (!file) throw damaged(path, 'it has trailing data');
    const { name, type, size } = entry.header;
    if (name !== file.name || type !== 'file' || size !== file.size) throw damaged(path, `the header of ${file.name} is invalid`);
    yield { manifest, file, content: verified(entry.content, file, path) };
  }
  if (!manifest || count < manifest.files.length) throw damaged(path, 'it ends too early');
}

async function* verified(content: AsyncIterable<Uint8Array>, file: BackupFile, path: string): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256');
  for await (const chunk of orDamaged(content, path)) {
    hash.update(chunk);
    yield chunk;
  }
  if (hash.digest('hex') !== file.sha256) throw damaged(path, `${file.name} does not match the digest in the manifest`);
}

/** Reports a failure to decrypt or parse the archive as BACKUP_DAMAGED. */
async function* orDamaged<T>(source: AsyncIterable<T>, path: string): AsyncGenerator<T> {
  try {
    yield* source;
  } catch (cause) {
    throw damaged(path, 'it was cut short, or changed since it was written', cause);
  }
}

async function readManifest({ header, content }: ReadEntry, path: string): Promise<Manifest> {
  const foreign = (cause?: unknown): SlipwayError => damaged(path, 'it has no valid Slipway backup header', cause);
  if (header.name !== MANIFEST || header.type !== 'file' || header.size > MANIFEST_LIMIT) throw foreign();
  const text = (await buffer(orDamaged(content, path))).toString();
  let document: unknown;
  try {
    document = JSON.parse(text);
  } catch (cause) {
    throw foreign(cause);
  }
  refuseNewer(formats.backup, versionIn(document), { file: path });
  const { data, error } = manifestSchema.safeParse(document);
  if (!data) throw damaged(path, z.prettifyError(error), error);
  return data;
}
