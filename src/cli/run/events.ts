import { createWriteStream } from 'node:fs';
import type { Writable } from 'node:stream';
import type { Emit, EngineEvent } from '../../engine/events.ts';
import type { Renderer } from '../render/renderer.ts';
import { jsonLine } from '../result/formatted.ts';
import { document } from '../writer.ts';
import type { LogFile } from './log-file.ts';

export interface EventsOptions {
  renderer: Pick<Renderer, 'handle'>;
  log: Pick<LogFile, 'write'>;
  /** What --events says: a file, or - for `stdout`; undefined: nobody wants them. */
  events: string | undefined;
  stdout: Writable;
  /** Another run follows unless this one fails, and only one of them is told. */
  preliminary?: boolean;
}

/** Tells everything that happens to the display, to the log, and to whoever asked for it with --events. */
export function eventOutlets({ renderer, log, preliminary = false, ...wanted }: EventsOptions): { emit: Emit; close(): Promise<void> } {
  let outlet = preliminary ? undefined : outletOf(wanted);
  const held: string[] = [];
  return {
    emit: (event) => {
      renderer.handle(event);
      log.write(forLog(event));
      if (wanted.events === undefined) return;
      held.push(jsonLine(event));
      if (event.code === 'run.finished' && !event.ok) outlet ??= outletOf(wanted);
      if (outlet) for (const line of held.splice(0)) outlet.write(line);
    },
    close: async () => outlet?.close(),
  };
}

function outletOf({ events, stdout }: Pick<EventsOptions, 'events' | 'stdout'>): { write(line: string): void; close(): Promise<void> } {
  const file = events === undefined || events === '-' ? undefined : createWriteStream(events, { mode: 0o600 });
  // What a full disk does not take is lost; the run goes on.
  file?.on('error', () => {});
  return {
    write: (line) => {
      file?.write(line);
      if (events === '-') stdout.write(document(line));
    },
    close: () => new Promise((done) => (file === undefined || file.destroyed ? done() : void file.end(() => done()))),
  };
}

/** A whole plan in every log would bury the rest; its steps follow one by one anyway. */
function forLog(event: EngineEvent): Record<string, unknown> {
  return event.code === 'plan.made'
    ? {
        code: event.code,
        phases: event.plan.phases,
        steps: event.plan.steps.map(({ id, reason }) => ({ id, reason })),
      }
    : { ...event };
}
