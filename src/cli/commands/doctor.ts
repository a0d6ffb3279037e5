import { readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { createGzip } from 'node:zlib';
import { Readable } from 'node:stream';
import { bytesOf, tar } from '../../artifacts/tar.ts';
import { size } from '../../base/words.ts';
import { writePrivateFile } from '../../pki/private-files.ts';
import { examine } from '../../verbs/doctor.ts';
import { lockPathOf } from '../../verbs/open/store.ts';
import { exitCodes } from '../result/exit-code.ts';
import { handedOn, jsonLine } from '../result/formatted.ts';
import { entriesOf, logDirectory, runLogsOf } from '../run/log-file.ts';
import { withSession } from '../run/session.ts';
import { errorText } from '../result/error-text.ts';
import { painter } from '../style.ts';
import { columnsOf } from '../writer.ts';
import type { Io } from '../io.ts';
import type { Handler } from './command.ts';
import { globalOptions, refuseUnreplaceable } from './options.ts';

/** How many runs with this cluster go along, the last ones; and as many that only looked. */
const RUNS = 5;

/** One file for somebody who helps: what the hosts, the cluster file and the last runs tell, without any secret. */
export const doctor: Handler = async ({ options: given }, io) => {
  // Of this command --output is the file.
  const options = globalOptions({ ...given, output: 'text' });
  return withSession('doctor', { options, io }, async (session) => {
    const { name } = session.cluster;
    const output = (given['output'] as string | undefined) ?? `${name}-doctor.tar.gz`;
    await refuseUnreplaceable(output, '--output');
    const { files, problem } = await examine(session);
    if (problem) io.stderr.write(`${errorText(problem, painter(io.color.stderr), columnsOf(io.stderr))}\n`);
    const unread = problem && { 'unread.txt': `${errorText(problem, painter(false))}\n` };
    const texts = Object.entries({ ...files, ...unread, ...(await ownFiles(options.file)) });
    const found = [...texts.map(([path, content]) => [path, handedOn(content)] as const), ...(await lastLogs(options.file, io))];
    const entries = found.map(([path, text]) => ({
      name: `${name}/${path}`,
      mode: 0o600,
      content: bytesOf(text),
    }));
    const bytes = await Readable.from(tar(entries).read()).pipe(createGzip()).toArray();
    const packed = Buffer.concat(bytes as Buffer[]);
    await writePrivateFile(output, packed);
    await session.end();
    io.stderr.write(
      `${output} has ${entries.length} files (${size(packed.length)}), without keys, tokens and passwords. Names and addresses are in it: look through it first.\n`,
    );
    return exitCodes.ok;
  });
};

async function ownFiles(file: string): Promise<Record<string, string>> {
  const paths = [file, lockPathOf(file)];
  const texts = await Promise.all(paths.map((path) => readFile(path, 'utf8').catch(() => '')));
  return Object.fromEntries(paths.map((path, i) => [basename(path), texts[i]!]));
}

async function lastLogs(file: string, io: Io): Promise<(readonly [name: string, text: string])[]> {
  const runs = await runLogsOf(file, { io, most: RUNS });
  const logs = await Promise.all(runs.map((run) => entriesOf(join(logDirectory(io), run)).catch(() => [])));
  return runs.map((run, i) => [run, logs[i]!.map(jsonLine).join('')]);
}
