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
}

/** Tells everything that happens to the display, to the log, and to whoever asked for it with --events. */
export function eventOutlets({ renderer, log, events, stdout }: EventsOptions): { emit: Emit; close(): Promise<void> } {
  const file = events === undefined || events === '-' ? undefined : createWriteStream(events, { mode: 0o600 });
  // What a full disk does not take is lost; the run goes on.
  file?.on('error', () => {});
  return {
    emit: (event) => {
      renderer.handle(event);
      log.write(forLog(event));
      file?.write(jsonLine(event));
      if (events === '-') stdout.write(document(jsonLine(event)));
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
