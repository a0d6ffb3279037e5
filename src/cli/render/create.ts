import type { Io } from '../io.ts';
import { phaseRenderer } from './phases.ts';
import { plainRenderer } from './plain.ts';
import type { Renderer } from './renderer.ts';
import { steadyRenderer } from './steady.ts';

/** Progress that is redrawn in a terminal, and otherwise a line for each phase; with `verbose`, for each step. If it fails, `onFault` is called and step lines follow. */
export async function createRenderer(
  io: Pick<Io, 'stderr' | 'animated' | 'color'>,
  { verbose, onFault }: { verbose: boolean; onFault: (message: string) => void },
): Promise<Renderer> {
  const plain = (): Renderer => plainRenderer(io.stderr, { verbose });
  const steady = (display: Renderer): Renderer =>
    steadyRenderer(display, { otherwise: plain(), onFault: (error) => onFault(String(error instanceof Error ? error.stack : error)) });
  if (verbose) return steady(plain());
  if (!io.animated) return steady(phaseRenderer(io.stderr));
  const { terminalRenderer } = await import('./terminal.ts');
  return steady(terminalRenderer(io.stderr, { color: io.color.stderr }));
}
