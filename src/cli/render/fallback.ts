import { mapTexts } from '../../base/redact.ts';
import type { EngineEvent } from '../../engine/events.ts';
import { continued } from '../writer.ts';
import type { Renderer } from './renderer.ts';

/**
 * Wraps a display so that its failure never fails the run: work on the hosts continues, and the user needs to see the errors of that work.
 * After a failure, `otherwise` takes over.
 */
export function fallbackRenderer(
  display: Renderer,
  { otherwise, onFault }: { otherwise: Renderer; onFault: (error: unknown) => void },
): Renderer {
  let current = display;
  const giveUp = (error: unknown): void => {
    if (current === otherwise) throw error;
    current = otherwise;
    onFault(error);
    display.stop().catch(onFault);
  };
  const ending = async (end: () => Promise<void>): Promise<void> => {
    try {
      await end();
    } catch (error) {
      giveUp(error);
    }
  };
  return {
    handle(event) {
      try {
        current.handle(markContinuations(event));
      } catch (error) {
        giveUp(error);
        current.handle(markContinuations(event));
      }
    },
    stopping() {
      try {
        current.stopping();
      } catch (error) {
        giveUp(error);
        current.stopping();
      }
    },
    settle: () => ending(() => current.settle()),
    stop: () => ending(() => current.stop()),
  };
}

/** Marks the continuation lines in an event's texts, which may contain multi-line output from hosts. */
function markContinuations(event: EngineEvent): EngineEvent {
  return event.code === 'plan.made' ? event : (mapTexts(event, continued) as EngineEvent);
}
