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
  /** The value of --events: a file, or - for `stdout`. Undefined if events were not requested. */
  events: string | undefined;
  stdout: Writable;
  /** Another run follows unless this one fails, so this run's events are written only if it fails. */
  preliminary?: boolean;
}

/** Sends every event to the display, the log and the --events destination. */
export function eventSinks({ renderer, log, preliminary = false, ...wanted }: EventsOptions): { emit: Emit; close(): Promise<void> } {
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
  // If the disk is full, events are lost but the run continues.
  file?.on('error', () => {});
  return {
    write: (line) => {
      file?.write(line);
      if (events === '-') stdout.write(document(line));
    },
    close: () => new Promise((done) => (file === undefined || file.destroyed ? done() : void file.end(() => done()))),
  };
}

/** Abbreviates the plan, which would dominate the log. Its steps are logged one by one anyway. */
function forLog(event: EngineEvent): Record<string, unknown> {
  return event.code === 'plan.made'
    ? {
        code: event.code,
        phases: event.plan.phases,
        steps: event.plan.steps.map(({ id, reason }) => ({ id, reason })),
      }
    : { ...event };
}
