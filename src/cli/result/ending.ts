import { API_VERSION } from '../../base/api-version.ts';
import { count, list } from '../../base/words.ts';
import type { Finish } from '../../engine/pipeline.ts';
import type { Carried } from '../../verbs/run.ts';
import type { GlobalOptions } from '../commands/options.ts';
import { printClosingMessage, type Io } from '../io.ts';
import type { CommandSession } from '../run/session.ts';
import { seconds } from '../style.ts';
import type { Document } from './documents.ts';
import { exitCodes } from './exit-code.ts';
import { asDocument } from './formatted.ts';

export interface Ending {
  finish: Finish & Partial<Pick<Carried, 'without'>>;
  options: Pick<GlobalOptions, 'output'>;
  io: Io;
  /** The number of other steps that the cluster file requires, if this command leaves them to apply. */
  pending?: number;
  /** What an unfinished rotation is waiting for. */
  waitsFor?: Extract<Document, { kind: 'Run' }>['waitsFor'];
}

/**
 * Finishes a command that changes hosts: prints the closing message with the duration, prints the Run document if requested, and returns
 * the exit code.
 */
export async function ending(
  session: CommandSession,
  { finish, options, io, pending, waitsFor }: Ending,
  words: (took: string) => string,
): Promise<number> {
  const ms = await session.end();
  if (options.output !== 'text') {
    const steps = finish.kind === 'changed' ? finish.done : 0;
    const run = {
      ...{ apiVersion: API_VERSION, kind: 'Run', cluster: session.cluster.name, command: session.verb, result: finish.kind },
      hosts: finish.kind === 'changed' ? [...finish.hosts] : [],
      ...{ steps, pending, leftOut: finish.without?.length ? finish.without : undefined, waitsFor },
      ...{ seconds: Math.round(ms / 10) / 100, log: session.logPath },
    } satisfies Document;
    io.stdout.write(asDocument(options.output, run));
  }
  if (finish.kind === 'declined') return exitCodes.aborted;
  printClosingMessage(io, `${words(seconds(ms))}\n`);
  if (pending) printClosingMessage(io, `The cluster file requires ${count(pending, 'more step')}: run slipway apply.\n`);
  return exitCodes.ok;
}

/** The closing message of a run that skipped something, and so cannot vouch for the whole cluster. Undefined if nothing was skipped. */
export function partialRunMessage({ kind, without }: Carried, took: string): string | undefined {
  if (without.length === 0) return undefined;
  return `${kind === 'unchanged' ? `Nothing else to change (${took})` : `Done in ${took}`}. Skipped: ${list(without)}.`;
}
