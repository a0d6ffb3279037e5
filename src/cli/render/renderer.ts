import type { EngineEvent } from '../../engine/events.ts';

/** Shows the progress of a run. It prints only what the user needs, and the log has the rest. */
export interface Renderer {
  handle(event: EngineEvent): void;
  /** Reports immediately that the run will stop at the next safe point. */
  stopping(): void;
  /** Pauses the display so that a prompt or a plan can be printed. Later progress is drawn below it. */
  settle(): Promise<void>;
  /** Ends the display. Its output is not redrawn afterwards. */
  stop(): Promise<void>;
}

/** Counts the running steps from their events. */
export function runningSteps(): { handle(event: EngineEvent): void; count(): number } {
  const running = new Set<string>();
  return {
    handle(event) {
      if (event.code === 'step.started') running.add(event.step.id);
      else if (event.code === 'step.done' || event.code === 'step.failed') running.delete(event.step.id);
    },
    count: () => running.size,
  };
}

/** The message for the first Ctrl-C. */
export function stoppingText(running: number): string {
  const steps = running === 0 ? 'Stopping' : `Finishing ${running === 1 ? 'the running step' : `${running} running steps`}`;
  return `${steps}; Ctrl-C again to exit now.`;
}
