import type { Io } from '../io.ts';
import { phaseRenderer } from './phases.ts';
import { plainRenderer } from './plain.ts';
import type { Renderer } from './renderer.ts';
import { fallbackRenderer } from './fallback.ts';

/**
 * Chooses the progress display: a redrawn task list in a terminal, otherwise a line for each phase, or with `verbose` a line for each step.
 * If the display fails, `onFault` is called and step lines take over.
 */
export async function createRenderer(
  io: Pick<Io, 'stderr' | 'animated' | 'color'>,
  { verbose, onFault }: { verbose: boolean; onFault: (message: string) => void },
): Promise<Renderer> {
  const plain = (): Renderer => plainRenderer(io.stderr, { verbose });
  const steady = (display: Renderer): Renderer =>
    fallbackRenderer(display, { otherwise: plain(), onFault: (error) => onFault(String(error instanceof Error ? error.stack : error)) });
  if (verbose) return steady(plain());
  if (!io.animated) return steady(phaseRenderer(io.stderr));
  const { terminalRenderer } = await import('./terminal.ts');
  return steady(terminalRenderer(io.stderr, { color: io.color.stderr }));
}
