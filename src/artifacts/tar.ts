import { createReadStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { extract, pack, type Header, type Pack } from 'tar-stream';
import { bug } from '../base/errors.ts';
import { inStoredNotation } from './tar-notation.ts';

/** Bytes of known length that can be read more than once. */
export interface Bytes {
  size: number;
  read: () => AsyncIterable<Uint8Array>;
}

/** A name that ends in `/` is a directory. */
export interface TarEntry {
  name: string;
  mode: number;
  content?: Bytes;
}

/** 1980-01-01 UTC: the same in every archive, and not so old that GNU tar warns of it. */
const MODIFIED = new Date('1980-01-01T00:00:00Z');
/** Headers are one block, and content is filled up to the next with zeros. */
export const BLOCK = 512;

export function bytesOf(content: string | Uint8Array): Bytes {
  const buffer = Buffer.from(content);
  return {
    size: buffer.length,
    async *read() {
      yield buffer;
    },
  };
}

/** Fails while reading when the file is no longer `size` bytes long. */
export function bytesOfFile(path: string, size: number): Bytes {
  return { size, read: () => createReadStream(path, { highWaterMark: 1 << 20 }) };
}

/**
 * A reproducible archive: root owns everything, the time is fixed, and entries are sorted by name, so a directory precedes its content.
 * Its bytes must never change, because `cluster.lock` pins image archives by their digest.
 */
export function tar(entries: readonly TarEntry[]): Bytes {
  const sorted = entries.toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const headers = new Map<number, TarEntry>();
  let end = 0;
  for (const entry of sorted) {
    headers.set(end, entry);
    end += BLOCK + padded(entry.content?.size ?? 0);
  }
  return {
    size: end + 2 * BLOCK,
    async *read() {
      let offset = 0;
      // tar-stream emits each header as a chunk of its own.
      for await (const chunk of tarStream(sorted)) {
        const entry = headers.get(offset);
        yield entry ? inStoredNotation(chunk, entry.name) : chunk;
        offset += chunk.length;
      }
    },
  };
}

/** The header block that `tar` writes for a file. */
export async function header({ name, mode, size }: Pick<Header, 'name' | 'mode' | 'size'>): Promise<Uint8Array> {
  const archive = pack();
  archive.entry(headerFields(name, mode, size)).on('error', () => undefined);
  for await (const block of archive) return inStoredNotation(block as Uint8Array, name);
  throw bug(`${name} has no tar header`);
}

/** The bytes that content of this size occupies in an archive. */
export function padded(size: number): number {
  return Math.ceil(size / BLOCK) * BLOCK;
}

/** An archive of entries that are not known in advance, in the order in which they arrive. */
export async function* tarStream(entries: Iterable<TarEntry> | AsyncIterable<TarEntry>): AsyncGenerator<Uint8Array> {
  const archive = pack();
  addEntries(archive, entries).catch((error: unknown) => archive.destroy(error as Error));
  yield* archive as AsyncIterable<Uint8Array>;
}

async function addEntries(archive: Pack, entries: Iterable<TarEntry> | AsyncIterable<TarEntry>): Promise<void> {
  for await (const entry of entries)
    await pipeline(contentOf(entry), asNodeStream(archive.entry(headerFields(entry.name, entry.mode, entry.content?.size ?? 0))));
  archive.finalize();
}

function headerFields(name: string, mode: number, size: number): Pick<Header, 'name'> & Partial<Header> {
  if (/^\/|(?:^|\/)\.\.(?:\/|$)|\0/.test(name)) throw bug(`${JSON.stringify(name)} is no name within an archive`);
  return { name, mode, size, type: name.endsWith('/') ? 'directory' : 'file', mtime: MODIFIED, uname: 'root', gname: 'root' };
}

async function* contentOf({ name, content }: TarEntry): AsyncGenerator<Uint8Array> {
  if (!content) return;
  let size = 0;
  for await (const chunk of content.read()) {
    size += chunk.length;
    if (chunk.length > 0 && size <= content.size) yield chunk;
  }
  if (size !== content.size) throw bug(`${name} was announced with ${content.size} bytes and has ${size}`);
}

/** An entry of an archive that is being read. Its header is untrusted. */
export interface ReadEntry {
  header: Header;
  /** Must be read to its end before the next entry is requested. */
  content: AsyncIterable<Uint8Array>;
}

/** The entries of an archive, in order. Throws if the source fails or is not a complete tar. */
export async function* tarEntries(source: AsyncIterable<Uint8Array>): AsyncGenerator<ReadEntry> {
  const archive = extract();
  // A failure destroys the archive stream, so the loop below throws it.
  pipeline(source, asNodeStream(archive)).catch(() => undefined);
  for await (const entry of archive) yield { header: entry.header, content: entry as AsyncIterable<Uint8Array> };
}

/** tar-stream's streams work in Node.js pipelines, but have types of their own. */
const asNodeStream = (stream: object): NodeJS.WritableStream => stream as NodeJS.WritableStream;
