import { randomBytes } from 'node:crypto';
import { appendFileSync, close as closeFile, mkdirSync, openSync } from 'node:fs';
import { open, readdir } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { messageOf, SlipwayError } from '../../base/errors.ts';
import { xdgDirectory } from '../../base/files.ts';
import type { EngineEvent } from '../../engine/events.ts';
import type { Io } from '../io.ts';
import { hostPrefix } from '../result/error-text.ts';
import { jsonLine } from '../result/formatted.ts';

export interface LogFile {
  path: string;
  write(entry: Readonly<Record<string, unknown>>): void;
  close(): Promise<void>;
}

/** One line of a log: an engine event, the header, an error, a normal end, a remote operation, or a display failure. */
export type Entry = { time: string } & (
  EngineEvent | Opened | ({ code: 'error' } & Readonly<Failure>) | { code: 'ended' } | { code: 'remote' } | { code: 'display' }
);

/** An error in a log. For an unexpected error, the message is its stack trace. */
export interface Failure {
  message: string;
  host?: string | undefined;
  hint?: string | undefined;
  evidence?: string | undefined;
  stack?: string;
}

/** The message, prefixed with the host unless it already names it. */
export const failureText = ({ host, message }: Failure): string => hostPrefix(message, host) + message;

/** Under the user's state directory (XDG Base Directory Specification). */
export function logDirectory({ env }: Pick<Io, 'env'>): string {
  return join(xdgDirectory('XDG_STATE_HOME', env), 'logs');
}

/** The path of the HTML report of the last apply that changed a cluster of this name. */
export const reportPathOf = (cluster: string, io: Pick<Io, 'env'>): string => join(dirname(logDirectory(io)), 'reports', `${cluster}.html`);

/** The names of the log files, oldest first. Rejects if the log directory does not exist yet. */
export const runLogs = async (io: Pick<Io, 'env'>): Promise<string[]> =>
  (await readdir(logDirectory(io))).filter((file) => file.endsWith('.ndjson')).sort();

/** The command of a run, taken from its log's file name. */
export const verbOf = (file: string): string => (/T\d+-(.*)-[0-9a-f]+\.ndjson$/.exec(file)?.[1] ?? '').replaceAll('-', ' ');

/** Read-only commands. Users run them after a failure, so their logs must not hide the log of that failure. */
const READ_ONLY_COMMANDS = [
  'status',
  'verify',
  'plan',
  'upgrade plan',
  'doctor',
  'certs status',
  'certs renew plan',
  'kubeconfig',
  'addons list',
  'users list',
];

/** Whether a log belongs to a command that changes no host. */
export const isReadOnlyRun = (file: string): boolean => READ_ONLY_COMMANDS.includes(verbOf(file));

/** Streams the entries, because the log for a thousand hosts has about 200,000. The last line of a killed run may be incomplete. */
export async function* eachEntry(path: string): AsyncGenerator<Entry> {
  for await (const line of (await open(path)).readLines()) {
    const entry = entryIn(line);
    if (entry) yield entry;
  }
}

function entryIn(line: string): Entry | undefined {
  try {
    return JSON.parse(line) as Entry;
  } catch {
    return undefined;
  }
}

/** The entries of a log that match `wanted`. */
export async function entriesOf(path: string, wanted: (entry: Entry) => boolean): Promise<Entry[]> {
  const entries: Entry[] = [];
  for await (const entry of eachEntry(path)) if (wanted(entry)) entries.push(entry);
  return entries;
}

/** Whether an entry is about the run as a whole. There are few of these, regardless of the number of hosts. */
export const isRunLevelEntry = ({ code }: Entry): boolean => ['opened', 'run.started', 'error', 'ended', 'run.finished'].includes(code);

/** The first line of a log, which identifies the run. */
export interface Opened {
  code: 'opened';
  verb: string;
  cluster: string;
  /** The absolute path of the cluster file. */
  file: string;
  /** The version of Slipway. */
  version: string;
}

/** The latest logs for one cluster file, oldest first: up to `most` read-only runs and up to `most` others. */
export async function runLogsOf(clusterFile: string, { io, most }: { io: Pick<Io, 'env'>; most: number }): Promise<string[]> {
  const found: string[] = [];
  for (const name of (await runLogs(io)).reverse()) {
    if (found.filter((other) => isReadOnlyRun(other) === isReadOnlyRun(name)).length === most) continue;
    if ((await openedIn(join(logDirectory(io), name)))?.file === resolve(clusterFile)) found.unshift(name);
  }
  return found;
}

/** Undefined for the log of a run that was killed before its first line. */
async function openedIn(path: string): Promise<Opened | undefined> {
  const file = await open(path);
  try {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(16 << 10), 0, 16 << 10, 0);
    return JSON.parse(buffer.toString('utf8', 0, bytesRead).split('\n')[0]!) as Opened;
  } catch {
    return undefined;
  } finally {
    await file.close();
  }
}

/** One NDJSON file for each run, 0600: `TIME-VERB-RANDOM.ndjson`. Throws LOG_UNWRITABLE (usage). */
export function openLogFile(io: Pick<Io, 'env'>, { verb, now }: { verb: string; now: Date }): LogFile {
  const directory = logDirectory(io);
  const path = join(
    directory,
    `${now.toISOString().replaceAll(':', '').replace(/\..*/, '')}-${verb.replaceAll(' ', '-')}-${randomBytes(3).toString('hex')}.ndjson`,
  );
  let file: number | undefined = created(path);
  const close = async (): Promise<void> => {
    const last = file;
    file = undefined;
    if (last !== undefined) await promisify(closeFile)(last).catch(() => {});
  };
  return {
    path,
    // Synchronous: handing a line to another thread takes longer than writing it, and a killed run leaves a complete log.
    write(entry) {
      const line = jsonLine(entry);
      try {
        if (file !== undefined) appendFileSync(file, line);
      } catch {
        // If the disk is full, the rest of the log is lost but the run continues.
        void close();
      }
    },
    close,
  };
}

function created(path: string): number {
  try {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    return openSync(path, 'wx', 0o600);
  } catch (cause) {
    throw new SlipwayError(`the log of this run cannot be written: ${messageOf(cause)}`, {
      code: 'LOG_UNWRITABLE',
      category: 'usage',
      where: { file: dirname(path) },
      hint: 'choose another log directory: export XDG_STATE_HOME=DIRECTORY',
      cause,
    });
  }
}
