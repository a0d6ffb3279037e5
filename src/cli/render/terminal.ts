import type { Writable } from 'node:stream';
import type { EngineEvent, Stage } from '../../engine/events.ts';
import type { Plan } from '../../engine/plan.ts';
import { painter } from '../style.ts';
import { shown } from '../writer.ts';
import { createBoard, type Board } from './board.ts';
import { linesOf, rowLines, type Row } from './picture.ts';
import { placeOn } from './place.ts';
import { runningSteps, stoppingText, type Renderer } from './renderer.ts';
import { passing, reading, verifying, working, type Scene } from './scenes.ts';

/** Often enough to follow, seldom enough to cost nothing. */
const REDRAW_MS = 100;
/** The clock goes on when nothing else does: who looks sees that it is not stuck. */
const TICK_MS = 1000;

/** A scene that is drawn. */
interface Shown {
  scene: Scene;
  board: Board;
  draw(): void;
}

/** What happens, redrawn in place: each phase of the plan with how far it is, and each host with what it does. */
export function terminalRenderer(out: Writable, options: { color: boolean }): Renderer {
  const paint = painter(options.color);
  const place = placeOn(out);
  const running = runningSteps();
  let verb = '';
  let hosts: readonly string[] = [];
  let plan: Plan | undefined;
  let current: Shown | undefined;
  let over: Promise<void> = Promise.resolve();
  let stopping = false;
  let fault: { error: unknown } | undefined;

  /** What a timer or listr2 would hear of alone is told to whoever comes next. */
  const safely = (work: () => void): void => {
    try {
      if (!fault) work();
    } catch (error) {
      fault = { error };
    }
  };

  const close = (): Promise<void> => {
    const ending = current?.board.end();
    current = undefined;
    over = over.then(() => ending);
    return over;
  };

  const open = (sceneOn: (board: Board) => Scene): void => {
    const before = close();
    let rows: readonly Row[] = [];
    let drawnAt = 0;
    let due: NodeJS.Timeout | undefined;
    let forget: (() => void) | undefined;
    const draw = (): void => {
      clearTimeout(due);
      due = undefined;
      drawnAt = performance.now();
      // Nothing is drawn while what was there before has not ended.
      if (!forget) return;
      const picture = scene.now(rows);
      safely(() => place.draw(linesOf(stopping ? { ...picture, total: stoppingText(running.count()) } : picture, place.room(), paint)));
    };
    const begin = (): void => {
      const clock = setInterval(draw, TICK_MS).unref();
      const unheard = place.onResize(draw);
      forget = () => (clearInterval(clock), clearTimeout(due), unheard());
    };
    const end = (): void => {
      forget?.();
      const { rows: left, total } = scene.last(rows);
      safely(() => place.draw(left.length === 0 ? [] : [...rowLines(left, place.room(), paint), ...(total === '' ? [] : ['', total])]));
      place.leave();
    };
    const drawing = {
      draw(now: readonly Row[], last: boolean): void {
        rows = now;
        if (last) return end();
        if (!forget) begin();
        if (performance.now() - drawnAt >= REDRAW_MS) draw();
        else due ??= setTimeout(draw, REDRAW_MS).unref();
      },
    };
    const board = createBoard(drawing, before);
    const scene = sceneOn(board);
    current = { scene, board, draw };
  };

  const show = (stage: Stage, detail: string | undefined): void => {
    if (stage === 'gather') open((board) => reading(board, hosts));
    else if (stage === 'run' && plan) {
      const made = plan;
      open((board) => working(board, made));
    } else if (stage === 'verify') open((board) => verifying(board, { reported: verb === 'verify' }));
    else if (stage === 'check' || stage === 'lock')
      open((board) => passing(board, detail === undefined ? passingTitles[stage] : shown(sentence(detail))));
    else void close();
  };

  return {
    handle(event: EngineEvent) {
      if (fault) throw fault.error;
      running.handle(event);
      if (event.code === 'run.started') ({ verb, hosts } = event);
      else if (event.code === 'plan.made') ({ plan } = event);
      else if (event.code === 'warning')
        place.say(
          `${paint('yellow', 'warning')} ${event.host ? `${event.host}: ` : ''}${event.message}${event.hint ? paint('dim', ` (${event.hint})`) : ''}\n`,
        );
      if (event.code === 'stage') show(event.stage, event.detail);
      else current?.scene.handle(event);
    },
    stopping() {
      stopping = true;
      if (current) current.draw();
      else place.say(`${stoppingText(running.count())}\n`);
    },
    settle: close,
    stop: close,
  };
}

const passingTitles = { check: 'Checking', lock: 'Taking the locks' } as const;

const sentence = (text: string): string => text.slice(0, 1).toUpperCase() + text.slice(1);
