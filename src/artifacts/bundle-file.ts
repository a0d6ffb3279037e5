import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import { parse, stringify } from 'yaml';
import * as z from 'zod';
import { sha256Of } from '../base/digest.ts';
import { codeOf, SlipwayError, messageOf } from '../base/errors.ts';
import { formats, refuseNewer } from '../formats/versions.ts';
import { formatLock } from './lock-file.ts';
import { lockedArtifactSchema, plainName, sha256 } from './schema.ts';
import { BLOCK, bytesOf, header, padded, tar, type Bytes } from './tar.ts';
import type { LockedArtifact } from './types.ts';

/** A file in a bundle: the archive of one artifact. */
export interface Member {
  name: string;
  size: number;
  sha256: string;
}

export interface Contents {
  artifacts: readonly LockedArtifact[];
  /** In the order of the file. */
  members: readonly Member[];
  /** The sha256 of the bundle's table of contents. Two bundles with the same digest are identical. */
  digest: string;
}

/** Sorts before every artifact name, so it is the first entry of a bundle. */
const CONTENTS = 'CONTENTS.yaml';
const MODE = 0o644;
/** More than enough for a bundle of a thousand artifacts. */
const CONTENTS_LIMIT = 16 << 20;

const contentsSchema = z.strictObject({
  version: z.literal(formats.bundle.version),
  artifacts: z.array(lockedArtifactSchema),
  members: z.array(z.strictObject({ name: plainName, size: z.int().nonnegative(), sha256 })),
});

/**
 * A bundle is a standard tar of `CONTENTS.yaml` and the members. `CONTENTS.yaml` lists each member's size and sha256 and ends with its own
 * digest, so every byte of the bundle can be verified.
 */
export function bundleBytes(artifacts: readonly LockedArtifact[], members: readonly (Member & { content: Bytes })[]): Bytes {
  const sorted = [...members].sort((a, b) => (a.name < b.name ? -1 : 1));
  const list = stringify({ members: sorted.map(({ name, size, sha256: digest }) => ({ name, size, sha256: digest })) });
  const text = `${formatLock({ version: 1, artifacts })}${list}`;
  return tar([
    { name: CONTENTS, mode: MODE, content: bytesOf(`${text}digest: ${sha256Of(text)}\n`) },
    ...sorted.map(({ name, content }) => ({ name, mode: MODE, content })),
  ]);
}

/** Reads a bundle's table of contents, but not its members. Throws ARTIFACT_BUNDLE_MISSING, ARTIFACT_BUNDLE_INVALID (usage). */
export async function readContents(path: string): Promise<Contents> {
  return (await readHead(path)).contents;
}

export interface MemberRange extends Member {
  /** The offset of its first byte. `end` is exclusive. */
  start: number;
  end: number;
}

/** Where a member's bytes are. */
export async function memberRange(path: string, name: string): Promise<MemberRange> {
  const { contents, end } = await readHead(path);
  const found = ranges(contents, end).find((range) => range.name === name);
  if (!found) throw bundleInvalid(path, `it has no ${name}`);
  return found;
}

export interface ReadOptions {
  onBytes?: ((done: number, total: number) => void) | undefined;
  signal?: AbortSignal | undefined;
}

/** Verifies every byte of a bundle. Throws like readContents. */
export async function verifyBundleFile(path: string, { onBytes, signal }: ReadOptions = {}): Promise<Contents> {
  const { contents, end } = await readHead(path);
  const expected = ranges(contents, end);
  const total = (expected.at(-1)?.paddedEnd ?? end) + 2 * BLOCK;
  const { size } = await stat(path);
  if (size !== total) throw bundleInvalid(path, `it has ${size} bytes and should have ${total}`);
  let done = end;
  const piece = async (from: number, to: number, take: (chunk: Buffer) => void): Promise<void> => {
    if (to === from) return;
    for await (const chunk of createReadStream(path, { start: from, end: to - 1, highWaterMark: 1 << 20, ...(signal ? { signal } : {}) })) {
      take(chunk as Buffer);
      onBytes?.((done += (chunk as Buffer).length), total);
    }
  };
  const exactly = async (from: number, wanted: Uint8Array, what: string): Promise<void> => {
    const chunks: Buffer[] = [];
    await piece(from, from + wanted.length, (chunk) => chunks.push(chunk));
    if (!Buffer.concat(chunks).equals(wanted)) throw bundleInvalid(path, `${what} is damaged, near byte ${from}`);
  };
  for (const { name, start, end: stop, paddedEnd, sha256: wanted } of expected) {
    await exactly(start - BLOCK, await header({ name, mode: MODE, size: stop - start }), `the header of ${name}`);
    const hash = createHash('sha256');
    await piece(start, stop, (chunk) => void hash.update(chunk));
    const got = hash.digest('hex');
    if (got !== wanted) throw bundleInvalid(path, `${name}: expected sha256 ${wanted}, got ${got}`);
    await exactly(stop, Buffer.alloc(paddedEnd - stop), `the space after ${name}`);
  }
  await exactly(total - 2 * BLOCK, Buffer.alloc(2 * BLOCK), 'the end');
  return contents;
}

interface Place extends MemberRange {
  paddedEnd: number;
}

/** The layout follows from the contents alone. */
function ranges({ members }: Contents, headEnd: number): Place[] {
  let at = headEnd;
  return members.map((member) => {
    const start = at + BLOCK;
    const end = start + member.size;
    at = start + padded(member.size);
    return { ...member, start, end, paddedEnd: at };
  });
}

async function readHead(path: string): Promise<{ contents: Contents; end: number }> {
  const handle = await open(path).catch((error: unknown) => {
    throw unreadable(path, error);
  });
  try {
    const read = async (position: number, length: number): Promise<Buffer> => {
      const { buffer, bytesRead } = await handle.read(Buffer.alloc(length), 0, length, position);
      return buffer.subarray(0, bytesRead);
    };
    const first = await read(0, BLOCK);
    const size = Number.parseInt(first.toString('latin1', 124, 135), 8);
    if (!(size >= 0 && size <= CONTENTS_LIMIT)) throw bundleInvalid(path, 'it has no valid bundle header');
    const text = await read(BLOCK, padded(size));
    if (
      !first.equals(await header({ name: CONTENTS, mode: MODE, size })) ||
      text.length !== padded(size) ||
      text.subarray(size).some(Boolean)
    )
      throw bundleInvalid(path, 'it has no valid bundle header');
    return { contents: parseContents(text.toString('utf8', 0, size), path), end: BLOCK + padded(size) };
  } catch (error) {
    throw codeOf(error) === 'EISDIR' ? unreadable(path, error) : error;
  } finally {
    await handle.close();
  }
}

function parseContents(text: string, path: string): Contents {
  // The version is the first line, so that it can be read whatever a newer format does with the rest.
  refuseNewer(formats.bundle, Number(/^version: (\d+)$/m.exec(text)?.[1] ?? 0), { file: path });
  const at = text.lastIndexOf('digest: ');
  const said = text.slice(0, Math.max(at, 0));
  const digest = sha256Of(said);
  if (text.slice(at) !== `digest: ${digest}\n`) throw bundleInvalid(path, `${CONTENTS} is damaged`);
  const { data, error } = contentsSchema.safeParse(parse(said));
  if (data) return { artifacts: data.artifacts, members: data.members, digest };
  const issue = error.issues[0]!;
  throw bundleInvalid(path, `${CONTENTS}: ${issue.path.join('.')}: ${issue.message}`);
}

export function bundleInvalid(path: string, evidence: string): SlipwayError {
  return new SlipwayError(`${path} is not a complete bundle`, {
    code: 'ARTIFACT_BUNDLE_INVALID',
    category: 'usage',
    where: { file: path },
    evidence,
    hint: 'Copy it again, or recreate it with `slipway bundle create`.',
  });
}

function unreadable(path: string, error: unknown): SlipwayError {
  const missing = codeOf(error) === 'ENOENT';
  return new SlipwayError(missing ? `There is no bundle ${path}` : `The bundle ${path} cannot be read: ${messageOf(error)}`, {
    code: 'ARTIFACT_BUNDLE_MISSING',
    category: 'usage',
    where: { file: path },
    hint: 'Copy it there, or make it with `slipway bundle create` on a machine with a network.',
    cause: error,
  });
}
