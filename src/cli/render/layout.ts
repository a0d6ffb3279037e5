import { cut, type Paint } from '../style.ts';

/** A phase, a check, or a stage of the run. All texts are safe to print. */
export interface TaskStatus {
  title: string;
  state: 'waiting' | 'running' | 'done' | 'failed' | 'unfinished';
  /** Progress, such as `31/39`. */
  count: string;
  /** A detail, a duration or an error. */
  note: string;
  /** The hosts that are working on it. */
  hosts?: readonly { name: string; work: string }[];
}

export interface View {
  tasks: readonly TaskStatus[];
  /** Lines below the list. */
  footer: readonly string[];
}

/** What listr2 shows for a task. An empty title hides it. */
export interface TaskText {
  title: string;
  output: string;
  state: TaskStatus['state'];
}

interface Space {
  columns: number;
  rows: number;
  /** The last frame is never redrawn, so it may use the full width and scroll. */
  isFinal: boolean;
}

const ICONS = {
  waiting: ['dim', '·'],
  running: ['cyan', '›'],
  done: ['green', '✔'],
  failed: ['red', '✖'],
  unfinished: ['yellow', '-'],
} as const;

export const icon = (state: TaskStatus['state'], paint: Paint): string => paint(ICONS[state][0], ICONS[state][1]);

/** The most lines of hosts below one task. */
const HOST_LINES = 4;
/** The width of an icon with its space, of an indentation, and of the gap between columns. */
const GAP = 2;
/**
 * The narrowest supported terminal. A shrinking window wraps longer lines before it reports its new size, which would leave fragments of
 * the last frame.
 */
const REDRAWN_COLUMNS = 60;

/** Fits the texts of a view to the terminal. */
export function layOut(view: View, { columns, rows, isFinal }: Space, paint: Paint): { tasks: TaskText[]; footer: string[] } {
  const width = isFinal ? columns : Math.min(columns, REDRAWN_COLUMNS);
  const footer = view.footer.length === 0 ? [] : ['', ...view.footer.map((line) => cut(line, width))];
  const height = isFinal ? Infinity : rows - footer.length;
  const busy = view.tasks.filter(({ hosts = [] }) => hosts.length > 0).length;
  const tasks = folded(view.tasks, height - busy);
  const visible = tasks.filter((task) => task !== undefined);
  const hostLines = Math.min(HOST_LINES, Math.floor((height - visible.length) / busy));

  const countWidth = Math.max(0, ...visible.map(({ count }) => (count === '' ? 0 : GAP + count.length)));
  const titleWidth = Math.min(Math.max(0, ...visible.map(({ title }) => title.length)), width - GAP - countWidth);
  const titleOf = ({ title, state, count, note }: TaskStatus): string => {
    const start = `${cut(title, titleWidth).padEnd(titleWidth)}${count.padStart(countWidth)}`;
    const rest = cut(note, (state === 'failed' ? columns : width) - start.length - 2 * GAP);
    const label = rest === '' ? start.trimEnd() : start;
    const painted = state === 'waiting' || state === 'unfinished' ? paint('dim', label) : label;
    return rest === '' ? painted : `${painted}  ${paint(state === 'failed' ? 'red' : 'dim', rest)}`;
  };
  return {
    footer,
    tasks: tasks.map((task) =>
      task
        ? { title: titleOf(task), state: task.state, output: hostsText(task, { columns: width - GAP, rows: hostLines }, paint) }
        : { title: '', state: 'waiting', output: '' },
    ),
  };
}

function hostsText({ hosts = [] }: TaskStatus, { columns, rows }: Omit<Space, 'isFinal'>, paint: Paint): string {
  if (hosts.length === 0 || rows < 1) return '';
  const listed = hosts.length <= rows ? hosts : hosts.slice(0, rows - 1);
  const nameWidth = Math.min(Math.max(0, ...listed.map(({ name }) => name.length)), Math.floor(columns / 3));
  const lines = listed.map(
    ({ name, work }) => `${paint('cyan', cut(name, nameWidth).padEnd(nameWidth))}  ${paint('dim', cut(work, columns - nameWidth - GAP))}`,
  );
  const others = hosts.length - listed.length;
  if (others > 0) lines.push(paint('dim', listed.length > 0 ? `and ${others} more hosts` : `${others} hosts`));
  return lines.join('\n');
}

/** While the list is too high, replaces all completed tasks with one line, and then all waiting tasks. Hidden tasks become undefined. */
function folded(tasks: readonly TaskStatus[], height: number): readonly (TaskStatus | undefined)[] {
  let result: readonly (TaskStatus | undefined)[] = tasks;
  for (const [state, label] of [
    ['done', 'done'],
    ['waiting', 'to come'],
  ] as const) {
    const group = tasks.filter((task) => task.state === state);
    if (result.filter(Boolean).length <= height || group.length < 2) continue;
    const summary: TaskStatus = { title: `${group.length} ${label}`, state, count: '', note: '' };
    result = result.map((task) => (task?.state !== state ? task : task === group[0] ? summary : undefined));
  }
  return result;
}
