import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { promisify } from 'node:util';

const exec = promisify(execFile);

/** A program in a real terminal, by tmux. */
export interface Terminal {
  /** What the screen and its history show, without trailing spaces; a line that the terminal has broken is one. */
  screen(): Promise<string>;
  /** What the screen shows and nothing above it, line by line; with `colours` as the program wrote them. */
  lines(options?: { colours?: boolean }): Promise<string>;
  resize(columns: number, rows: number): Promise<void>;
  isCursorVisible(): Promise<boolean>;
  /** Waits until the screen matches, up to 60 s or `patienceMs`; rejects with the screen when it never does. */
  until(pattern: RegExp): Promise<string>;
  /** Types text, or presses a key by tmux's name (Enter, Down, C-c). */
  type(text: string): Promise<void>;
  press(...keys: string[]): Promise<void>;
  /** Pastes text as a terminal does: marked where the program asks for marks. */
  paste(text: string): Promise<void>;
  close(): Promise<void>;
}

/** Starts the command; when it ends, the screen says `exit code N`. Rejects when tmux is not installed. */
export async function openTerminal(
  command: readonly string[],
  env: Readonly<Record<string, string>>,
  patienceMs = 60_000,
  { columns, rows } = { columns: 120, rows: 60 },
): Promise<Terminal> {
  const socket = `slipway-${randomBytes(6).toString('hex')}`;
  const tmux = async (...words: string[]): Promise<string> => (await exec('tmux', ['-L', socket, '-f', '/dev/null', ...words])).stdout;
  const quoted = (words: readonly string[]): string => words.map((word) => `'${word.replaceAll("'", `'\\''`)}'`).join(' ');
  const variables = Object.entries(env).map(([name, value]) => `${name}=${value}`);
  // The shell is there to tell how the program ended, whatever was pressed.
  const line = `trap : INT; env -u CI -u NODE_OPTIONS ${quoted([...variables, ...command])}; echo "exit code $?"; exec cat`;
  const path = await tmux('new-session', '-d', '-P', '-F', '#{socket_path}', '-x', String(columns), '-y', String(rows), line);
  const screen = async (): Promise<string> => (await tmux('capture-pane', '-p', '-J', '-S', '-1000')).replaceAll(/ +$/gm, '').trimEnd();
  return {
    screen,
    lines: async ({ colours = false } = {}) =>
      (await tmux('capture-pane', '-p', ...(colours ? ['-e'] : []))).replaceAll(/ +$/gm, '').trimEnd(),
    resize: async (width, height) => void (await tmux('resize-window', '-x', String(width), '-y', String(height))),
    isCursorVisible: async () => (await tmux('display-message', '-p', '#{cursor_flag}')).trim() === '1',
    async until(pattern) {
      const deadline = Date.now() + patienceMs;
      for (;;) {
        const text = await screen();
        if (pattern.test(text)) return text;
        if (Date.now() > deadline) throw new Error(`the terminal never showed ${String(pattern)}:\n${text}`);
        await new Promise((resolve) => setTimeout(resolve, 50));
      }
    },
    type: async (text) => void (await tmux('send-keys', '-l', text)),
    async paste(text) {
      await tmux('set-buffer', text);
      await tmux('paste-buffer', '-p');
    },
    press: async (...keys) => void (await tmux('send-keys', ...keys)),
    close: async () => void (await tmux('kill-server').finally(() => rm(path.trim(), { force: true }))),
  };
}
