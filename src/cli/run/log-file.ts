import { randomBytes } from 'node:crypto';
import { appendFileSync, close as closeFile, mkdirSync, openSync } from 'node:fs';
import { open, readdir } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { promisify } from 'node:util';
import { messageOf, SlipwayError } from '../../base/errors.ts';
import { xdgDirectory } from '../../base/files.ts';
import type { EngineEvent } from '../../engine/events.ts';
import type { Io } from '../io.ts';
import { hostBefore } from '../result/error-text.ts';
import { jsonLine } from '../result/formatted.ts';

export interface LogFile {
  path: string;
  write(entry: Readonly<Record<string, unknown>>): void;
  close(): Promise<void>;
}

/** What a log has in a line: an event of the engine, an error, that the work has ended without one, or what was done on a host. */
export type Entry = { time: string } & (
  EngineEvent | Opened | ({ code: 'error' } & Readonly<Failure>) | { code: 'ended' } | { code: 'remote' } | { code: 'display' }
);

/** An error in a log. Of one that nobody expected the message is its stack. */
export interface Failure {
  message: string;
  host?: string | undefined;
  hint?: string | undefined;
  evidence?: string | undefined;
  stack?: string;
}

/** What happened, and where unless that says it. */
export const failureText = ({ host, message }: Failure): string => hostBefore(message, host) + message;

/** Under the user's state directory (XDG Base Directory Specification). */
export function logDirectory({ env }: Pick<Io, 'env'>): string {
  return join(xdgDirectory('XDG_STATE_HOME', env), 'logs');
}

/** The page of the last apply that has changed a cluster of this name. */
export const reportPathOf = (cluster: string, io: Pick<Io, 'env'>): string => join(dirname(logDirectory(io)), 'reports', `${cluster}.html`);

/** The files in it, the last run last. Rejects when there never was one. */
export const runLogs = async (io: Pick<Io, 'env'>): Promise<string[]> =>
  (await readdir(logDirectory(io))).filter((file) => file.endsWith('.ndjson')).sort();

/** The command of a run, by the name of its log. */
export const verbOf = (file: string): string => (/T\d+-(.*)-[0-9a-f]+\.ndjson$/.exec(file)?.[1] ?? '').replaceAll('-', ' ');

/** They are what somebody runs after a failure, and must not hide it. */
const LOOKING = ['status', 'verify', 'plan', 'upgrade plan', 'doctor', 'certs status', 'kubeconfig'];

/** Whether a log is of a command that changes no host. */
export const onlyLooked = (file: string): boolean => LOOKING.includes(verbOf(file));

/** One at a time: the log of a thousand hosts has some 200,000. The last line of a run that was killed may be half a line. */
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

/** Those that are `wanted`. */
export async function entriesOf(path: string, wanted: (entry: Entry) => boolean): Promise<Entry[]> {
  const entries: Entry[] = [];
  for await (const entry of eachEntry(path)) if (wanted(entry)) entries.push(entry);
  return entries;
}

/** Whether an entry is about the run as a whole, of which there are few however many hosts it has. */
export const isOfWholeRun = ({ code }: Entry): boolean => ['opened', 'run.started', 'error', 'ended', 'run.finished'].includes(code);

/** What the first line of a log says: whose run it was. */
export interface Opened {
  code: 'opened';
  verb: string;
  cluster: string;
  /** The cluster file, absolute. */
  file: string;
  /** The version of Slipway. */
  version: string;
}

/** The last runs with one cluster file, `most` that only looked and as many others, the last one last. */
export async function runLogsOf(clusterFile: string, { io, most }: { io: Pick<Io, 'env'>; most: number }): Promise<string[]> {
  const found: string[] = [];
  for (const name of (await runLogs(io)).reverse()) {
    if (found.filter((other) => onlyLooked(other) === onlyLooked(name)).length === most) continue;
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
    // At once: to hand a line to another thread takes longer than to write it, and a run that is killed has told all that it did.
    write(entry) {
      const line = jsonLine(entry);
      try {
        if (file !== undefined) appendFileSync(file, line);
      } catch {
        // From what a full disk does not take on, the log is lost; the run goes on.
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
