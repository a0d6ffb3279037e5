import { extname, join } from 'node:path';
import { API_VERSION } from '../../base/api-version.ts';
import { SlipwayError } from '../../base/errors.ts';
import { plainRenderer } from '../render/plain.ts';
import { exitCodes } from '../result/exit-code.ts';
import type { Document } from '../result/documents.ts';
import { formatted, printLong } from '../result/formatted.ts';
import {
  eachEntry,
  entriesOf,
  failureText,
  isRunLevelEntry,
  logDirectory,
  isReadOnlyRun,
  runLogs,
  verbOf,
  type Entry,
  type Failure,
} from '../run/log-file.ts';
import { writeReport } from '../run/report.ts';
import { seconds, table } from '../style.ts';
import { columnsOf, continued } from '../writer.ts';
import type { Handler } from './command.ts';
import { refuseUnwritable } from './options.ts';

/** How many runs are listed. */
const MOST = 20;

/** Lists the latest runs on this machine, or replays one of them as plain lines. */
export const logs: Handler = async ({ args: [given], options }, io) => {
  const report = options['report'] as string | undefined;
  if (report !== undefined) await refuseReport(report);
  const name = given ?? (report === undefined ? undefined : 'last');
  const directory = logDirectory(io);
  const files = await runLogs(io).catch(() => []);
  const output = options['output'] as 'text';
  if (name === undefined) {
    const runs = await Promise.all(
      files.slice(-MOST).map(async (file) => runOf(file, await entriesOf(join(directory, file), isRunLevelEntry))),
    );
    const rows = runs.map(({ run, began, cluster = '-', verb, result }) => [
      run,
      began.slice(0, 16).replace('T', ' '),
      cluster,
      verb,
      result,
    ]);
    const text = (): string => table([['RUN', 'BEGAN (UTC)', 'CLUSTER', 'COMMAND', 'RESULT'], ...rows], columnsOf(io.stdout));
    io.stdout.write(formatted(output, { data: { apiVersion: API_VERSION, kind: 'RunList', directory, runs }, text }));
    return exitCodes.ok;
  }
  const file =
    name === 'last' ? (files.findLast((one) => !isReadOnlyRun(one)) ?? files.at(-1)) : files.findLast((one) => one.includes(name));
  if (file === undefined) {
    throw new SlipwayError(`there is no log of a run ${name} in ${directory}`, {
      code: 'LOG_UNKNOWN',
      category: 'usage',
      hint: 'slipway logs lists the last runs; slipway logs last shows the last one',
    });
  }
  const path = join(directory, file);
  if (report !== undefined) await writeReport(report, path);
  if (output !== 'text') {
    const head = { apiVersion: API_VERSION, kind: 'RunLog', file: path } satisfies Omit<RunLog, 'entries'>;
    await printLong(io.stdout, output, { head, field: 'entries', items: eachEntry(path) });
  } else {
    const { handle } = plainRenderer(io.stdout, { verbose: options['verbose'] === true });
    for await (const entry of eachEntry(path)) {
      if (entry.code === 'error') io.stdout.write(errorLines(entry));
      else if (entry.code !== 'opened' && entry.code !== 'ended' && entry.code !== 'remote' && entry.code !== 'display') handle(entry);
    }
    io.stderr.write(`Full log: ${path}\n`);
  }
  return exitCodes.ok;
};

function errorLines(failure: Failure): string {
  const { evidence, hint } = failure;
  const said = [failureText(failure), ...(evidence ? [evidence] : [])].join('\n');
  return `error: ${continued(said)}\n${hint ? `  next: ${continued(hint)}\n` : ''}`;
}

async function refuseReport(file: string): Promise<void> {
  if (extname(file) !== '.html') {
    throw new SlipwayError(`the report of a run is .html, not ${file}`, {
      code: 'REPORT_FORMAT_UNKNOWN',
      category: 'usage',
      hint: 'slipway logs last --report run.html; for programs there is -o json',
    });
  }
  await refuseUnwritable(file, '--report');
}

type RunLog = Extract<Document, { kind: 'RunLog' }>;
type Run = Extract<Document, { kind: 'RunList' }>['runs'][number];

function runOf(file: string, entries: readonly Entry[]): Run {
  const run = file.replace('.ndjson', '');
  const result = resultOf(entries);
  const cluster = entries.find((entry) => entry.code === 'opened')?.cluster;
  return { run, cluster, began: entries[0]?.time ?? '', verb: verbOf(file), result };
}

/** Returns `-` for a run that is still in progress or was killed. */
function resultOf(entries: readonly Entry[]): string {
  if (entries.some(({ code }) => code === 'error')) return 'failed';
  const finished = entries.findLast((entry) => entry.code === 'run.finished');
  if (finished) return `${finished.ok ? 'done' : 'failed'} in ${seconds(finished.ms)}`;
  const ended = entries.find(({ code }) => code === 'ended');
  return ended ? `done in ${seconds(Date.parse(ended.time) - Date.parse(entries[0]!.time))}` : '-';
}
