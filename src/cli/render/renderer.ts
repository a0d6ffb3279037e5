import type { EngineEvent } from '../../engine/events.ts';

/** Shows a run while it happens. Only what a person needs; everything else is in the log. */
export interface Renderer {
  handle(event: EngineEvent): void;
  /** The work was asked to stop where it is safe: says so at once. */
  stopping(): void;
  /** Leaves the terminal to somebody else: a question, a plan. Whatever comes next is drawn below. */
  settle(): Promise<void>;
  /** Ends the display; nothing of it is drawn over afterwards. */
  stop(): Promise<void>;
}

/** Counts the steps that are under way, from what is told of them. */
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

/** The answer to the first Ctrl-C. */
export function stoppingText(running: number): string {
  const steps = running === 0 ? 'Stopping' : `Finishing ${running === 1 ? 'the running step' : `${running} running steps`}`;
  return `${steps}; Ctrl-C again to exit now.`;
}
