import { API_VERSION } from '../../base/api-version.ts';
import { count, list } from '../../base/words.ts';
import type { Finish } from '../../engine/pipeline.ts';
import type { Carried } from '../../verbs/run.ts';
import type { GlobalOptions } from '../commands/options.ts';
import { lastWords, type Io } from '../io.ts';
import type { CommandSession } from '../run/session.ts';
import { seconds } from '../style.ts';
import type { Document } from './documents.ts';
import { exitCodes } from './exit-code.ts';
import { asDocument } from './formatted.ts';

export interface Ending {
  finish: Finish & Partial<Pick<Carried, 'without'>>;
  options: Pick<GlobalOptions, 'output'>;
  io: Io;
  /** How many steps the cluster file wants besides, where the verb leaves them to apply. */
  pending?: number;
  /** Of a rotation that is not over. */
  waitsFor?: Extract<Document, { kind: 'Run' }>['waitsFor'];
}

/** The end of every command that changes hosts: its last words, with how long it took; the same for programs; its exit code. */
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
  lastWords(io, `${words(seconds(ms))}\n`);
  if (pending) lastWords(io, `The cluster file requires ${count(pending, 'more step')}: run slipway apply.\n`);
  return exitCodes.ok;
}

/** The last words of a run that has left something out, and so cannot speak for the whole cluster. Undefined: it has not. */
export function inPart({ kind, without }: Carried, took: string): string | undefined {
  if (without.length === 0) return undefined;
  return `${kind === 'unchanged' ? `Nothing else to change (${took})` : `Done in ${took}`}. Skipped: ${list(without)}.`;
}
