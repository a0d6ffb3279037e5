import { randomBytes } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { mkdir, readdir, readFile, symlink, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { unpack, type UnpackRequest } from '../../../src/artifacts/unpack.ts';
import { scratch } from './fixture.ts';

let directory: string;
let remove: () => Promise<void>;
beforeEach(async () => {
  ({ path: directory, remove } = await scratch());
  for (const name of ['content', 'there', 'outside']) await mkdir(join(directory, name));
  await writeFile(join(directory, 'outside', 'tool'), 'a file of this machine');
});
afterEach(() => remove());

/** Packs `content` as tar itself does it, and unpacks `bin/tool` of it. */
async function unpacked(
  compression: UnpackRequest['compression'] = 'gzip',
  options: Pick<UnpackRequest, 'limit' | 'signal'> = {},
): Promise<Record<string, string>> {
  const archive = join(directory, 'archive');
  await execa('tar', ['-cSf', archive, compression === 'gzip' ? '--gzip' : '--zstd', '-C', join(directory, 'content'), '.']);
  return unpack(createReadStream(archive), { compression, directory: join(directory, 'there'), members: { tool: 'bin/tool' }, ...options });
}
const inContent = (...names: string[]): string => join(directory, 'content', ...names);

describe('an archive that somebody else made', () => {
  test.each(['gzip', 'zstd'] as const)('gives the files that are wanted of it (%s)', async (compression) => {
    await mkdir(inContent('bin'));
    await writeFile(inContent('bin', 'tool'), 'tool '.repeat(100_000));
    expect(await readFile((await unpacked(compression))['tool']!, 'utf8')).toBe('tool '.repeat(100_000));
  });

  test.each(['gzip', 'zstd'] as const)('does not fill the disk (%s)', async (compression) => {
    await mkdir(inContent('bin'));
    await writeFile(inContent('bin', 'tool'), Buffer.alloc(20 << 20));
    await expect(unpacked(compression, { limit: 1 << 20 })).rejects.toThrow('it unpacks to more than 1048576 bytes');
    const { stdout } = await execa('du', ['-sk', join(directory, 'there')]);
    expect(Number.parseInt(stdout)).toBeLessThanOrEqual(1100);
  });

  test('has no file with holes that would take for ever to read', async () => {
    await mkdir(inContent('bin'));
    await writeFile(inContent('bin', 'tool'), '');
    await truncate(inContent('bin', 'tool'), 2 ** 40);
    await expect(unpacked()).rejects.toThrow('bin/tool is not a regular file');
  });

  test.each<[string, () => Promise<void>]>([
    [
      'a link',
      async () => {
        await mkdir(inContent('bin'));
        await symlink(join(directory, 'outside', 'tool'), inContent('bin', 'tool'));
      },
    ],
    ['a file behind a link', () => symlink(join(directory, 'outside'), inContent('bin'))],
    ['a directory', () => mkdir(inContent('bin', 'tool'), { recursive: true }).then(() => undefined)],
    [
      'a pipe',
      async () => {
        await mkdir(inContent('bin'));
        await execa('mkfifo', [inContent('bin', 'tool')]);
      },
    ],
  ])('is refused when what is wanted is %s', async (_, make) => {
    await make();
    await expect(unpacked()).rejects.toThrow('bin/tool is not a regular file');
  });

  test('is refused when it has nothing of that name, or is none', async () => {
    await expect(unpacked()).rejects.toThrow('it has no bin/tool');
    const noise = join(directory, 'noise');
    await writeFile(noise, 'not an archive');
    for (const compression of ['gzip', 'zstd'] as const)
      await expect(unpack(createReadStream(noise), { compression, directory: join(directory, 'there'), members: {} })).rejects.toThrow();
  });

  test('writes nothing but the requested files, wherever its entries point', async () => {
    await mkdir(inContent('bin'));
    await writeFile(inContent('bin', 'tool'), 'tool');
    await writeFile(inContent('escape'), 'overwritten');
    const archive = join(directory, 'archive');
    await execa('tar', ['-czPf', archive, '--transform=s,escape,../outside/tool,', '-C', inContent(), 'escape', 'bin/tool']);
    const there = join(directory, 'there');
    const members = { tool: 'bin/tool', escape: '../outside/tool' };
    const files = await unpack(createReadStream(archive), { compression: 'gzip', directory: there, members });
    expect((await readdir(there)).map((name) => join(there, name))).toEqual(Object.values(files));
    expect(await readFile(join(directory, 'outside', 'tool'), 'utf8')).toBe('a file of this machine');
  });

  test.each(['gzip', 'zstd'] as const)('is refused when it is truncated (%s)', async (compression) => {
    await mkdir(inContent('bin'));
    await writeFile(inContent('bin', 'tool'), randomBytes(1 << 20));
    await unpacked(compression);
    const half = createReadStream(join(directory, 'archive'), { end: 1 << 19 });
    await expect(unpack(half, { compression, directory: join(directory, 'there'), members: { tool: 'bin/tool' } })).rejects.toThrow(/end/);
  });

  test('asks for zstd where it is missing', async () => {
    await mkdir(inContent('bin'));
    await unpacked('zstd').catch(() => undefined);
    const path = process.env['PATH'];
    const programs = join(directory, 'programs');
    await mkdir(programs);
    process.env['PATH'] = programs;
    try {
      const again = unpack(createReadStream(join(directory, 'archive')), {
        compression: 'zstd',
        directory: join(directory, 'there'),
        members: {},
      });
      await expect(again).rejects.toMatchObject({ code: 'ARTIFACT_TOOL_MISSING', message: expect.stringContaining('zstd') });
    } finally {
      process.env['PATH'] = path;
    }
  });

  test('is given up when its reader is', async () => {
    await mkdir(inContent('bin'));
    await writeFile(inContent('bin', 'tool'), Buffer.alloc(20 << 20));
    await expect(unpacked('zstd', { signal: AbortSignal.abort() })).rejects.toThrow();
  });
});
