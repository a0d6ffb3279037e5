import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { builtProgram } from '../../helpers/program.ts';
import { openTerminal, type Terminal } from '../../helpers/terminal.ts';

/** Asks for a passphrase, and prints how that ended; or works until it is stopped or a file `enough` is there, and a little longer. */
const PROGRAM = `
import { existsSync, writeFileSync } from 'node:fs';
import { setTimeout as delay } from 'node:timers/promises';
import { askPassphrase } from './src/cli/ask/backup-keys.ts';
import { processIo } from './src/cli/io.ts';
import { stopOnInterrupt } from './src/cli/run/interrupt.ts';
const io = processIo();
const { signal } = stopOnInterrupt(io, { stopping: () => {}, logPath: '' });
writeFileSync('pid', String(process.pid));
const connection = setInterval(() => {}, 1000);
if (process.argv[2] === 'work') {
  for (let left = 10; left > 0; await delay(30)) {
    io.stderr.write('working');
    if (signal.aborted || existsSync('enough')) left--;
  }
  writeFileSync('out', signal.aborted ? 'stopped' : 'done');
} else io.stdout.write(await askPassphrase('known', { options: { input: true }, io }).catch(({ code }) => String(code)));
clearInterval(connection);
`;

let directory: string;
beforeAll(async () => {
  directory = await builtProgram('program.mjs', PROGRAM);
});
afterAll(() => rm(directory, { recursive: true, force: true }));

let terminal: Terminal;
afterEach(async () => {
  // It may have been closed already.
  await terminal.close().catch(() => {});
  for (const name of ['out', 'code', 'enough']) await rm(join(directory, name), { force: true });
});

/** A line of shell text in the directory of the program, in which "$0" is Node.js. */
async function open(line: string): Promise<void> {
  terminal = await openTerminal(['sh', '-c', `cd ${directory}; ${line}`, process.execPath], { TERM: 'screen-256color' }, 20_000);
}

describe('a question', () => {
  test.each([
    ['Enter', 'sesame'],
    ['C-c', 'ABORTED'],
  ])('is seen while standard output is a file, which has the result alone after %s', async (key, result) => {
    await open('"$0" program.mjs >out');
    await terminal.until(/Passphrase of the backup/);
    await terminal.type('sesame');
    await terminal.press(key);
    await terminal.until(/exit code 0/);
    expect(await readFile(join(directory, 'out'), 'utf8')).toBe(result);
  });

  test('is ended by a signal', async () => {
    await open('"$0" program.mjs');
    await terminal.until(/Passphrase of the backup/);
    process.kill(Number(await readFile(join(directory, 'pid'), 'utf8')), 'SIGTERM');
    expect(await terminal.until(/exit code 0/)).toContain('ABORTED');
  });
});

describe('a terminal that hangs up', () => {
  const textOf = (name: string): Promise<string> => readFile(join(directory, name), 'utf8').catch(() => '');

  /** The shell stays to note the exit code, and the program hears of it twice. */
  async function hungUp(command: string, shown: RegExp): Promise<{ out: string; code: string }> {
    await open(`trap : HUP; ${command}; echo $? >code`);
    await terminal.until(shown);
    const pid = await textOf('pid');
    await terminal.close();
    for (let times = 0; times < 2; times++, await delay(50)) await execa('sh', ['-c', `kill -HUP ${pid}`], { reject: false });
    await writeFile(join(directory, 'enough'), '');
    for (let looks = 0; looks < 200 && (await textOf('code')) === ''; looks++) await delay(50);
    return { out: await textOf('out'), code: (await textOf('code')).trim() };
  }

  test('stops the work in order', async () => {
    expect(await hungUp('"$0" program.mjs work', /working/)).toEqual({ out: 'stopped', code: '0' });
  });

  test('ends a question as Ctrl-C does', async () => {
    // The signal itself may come when the program has nothing left to do.
    expect(await hungUp('"$0" program.mjs >out', /Passphrase/)).toEqual({ out: 'ABORTED', code: expect.stringMatching(/^(0|129)$/) });
  });

  test('is nothing to a run under nohup', async () => {
    const command = '{ until grep -s working nohup.out; do sleep 0.05; done & }; nohup "$0" program.mjs work';
    expect(await hungUp(command, /working/)).toEqual({ out: 'done', code: '0' });
  });
});
