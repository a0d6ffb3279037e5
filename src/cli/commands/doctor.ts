import { readFile, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { createGzip } from 'node:zlib';
import { pipeline } from 'node:stream/promises';
import { bytesOf, tarStream, type TarEntry } from '../../artifacts/tar.ts';
import { size } from '../../base/words.ts';
import { writePrivateFile } from '../../pki/private-files.ts';
import { examine, type Files } from '../../verbs/doctor.ts';
import { lockPathOf } from '../../artifacts/lock-file.ts';
import { exitCodes } from '../result/exit-code.ts';
import { redactedFile, jsonLine } from '../result/formatted.ts';
import { eachEntry, logDirectory, runLogsOf } from '../run/log-file.ts';
import { withSession } from '../run/session.ts';
import { errorText } from '../result/error-text.ts';
import { painter } from '../style.ts';
import { columnsOf } from '../writer.ts';
import type { Io } from '../io.ts';
import type { Handler } from './command.ts';
import { globalOptions, refuseUnreplaceable } from './options.ts';

/** How many of this cluster's latest run logs are included, counted separately for read-only runs and for others. */
const RUNS = 5;

/** A file of the archive, without secrets. */
type Packed = [path: string, text: string];

/**
 * Writes a support archive with diagnostics from the hosts, the cluster file and the latest run logs, without secrets. The archive is
 * streamed as the hosts respond, because a thousand hosts produce a gigabyte.
 */
export const doctor: Handler = async ({ options: given }, io) => {
  // For this command, --output is the archive and not an output format.
  const options = globalOptions({ ...given, output: 'text' });
  return withSession('doctor', { options, io }, async (session) => {
    const { name } = session.cluster;
    const output = (given['output'] as string | undefined) ?? `${name}-doctor.tar.gz`;
    await refuseUnreplaceable(output, '--output');
    const { files, problem } = await examine(session);
    if (problem) io.stderr.write(`${errorText(problem, painter(io.color.stderr), columnsOf(io.stderr))}\n`);
    const unread = problem && { 'unread.txt': `${errorText(problem, painter(false))}\n` };
    const own = { ...(await ownFiles(options.file)), ...unread };
    let count = 0;
    async function* entries(): AsyncGenerator<TarEntry> {
      for (const source of [handed(files), handed([own]), lastLogs(options.file, io)]) {
        for await (const [path, content] of source) {
          count++;
          yield { name: `${name}/${path}`, mode: 0o600, content: bytesOf(content) };
        }
      }
    }
    await pipeline(tarStream(entries()), createGzip(), (packed: AsyncIterable<Buffer>) => writePrivateFile(output, packed));
    await session.end();
    io.stderr.write(
      `${output} has ${count} files (${size((await stat(output)).size)}), without keys, tokens and passwords. Names and addresses are in it: look through it first.\n`,
    );
    return exitCodes.ok;
  });
};

async function ownFiles(file: string): Promise<Record<string, string>> {
  const paths = [file, lockPathOf(file)];
  const texts = await Promise.all(paths.map((path) => readFile(path, 'utf8').catch(() => '')));
  return Object.fromEntries(paths.map((path, i) => [basename(path), texts[i]!]));
}

async function* handed(all: Iterable<Files> | AsyncIterable<Files>): AsyncGenerator<Packed> {
  for await (const files of all) for (const [path, content] of Object.entries(files)) yield [path, redactedFile(content)];
}

async function* lastLogs(file: string, io: Io): AsyncGenerator<Packed> {
  for (const run of await runLogsOf(file, { io, most: RUNS })) yield [run, await linesOf(join(logDirectory(io), run)).catch(() => '')];
}

async function linesOf(log: string): Promise<string> {
  let lines = '';
  for await (const entry of eachEntry(log)) lines += jsonLine(entry);
  return lines;
}
