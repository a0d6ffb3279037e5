import { mkdtemp, readFile, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test } from '@jest/globals';
import { build } from 'esbuild';
import { packageRoot } from '../../../src/base/package-root.ts';
import { openTerminal, type Terminal } from '../../helpers/terminal.ts';

/** Asks for a passphrase, and prints how that ended. */
const PROGRAM = `
import { askPassphrase } from './src/cli/ask/backup-keys.ts';
import { processIo } from './src/cli/io.ts';
const io = processIo();
io.stdout.write(await askPassphrase('known', { options: { input: true }, io }).catch(({ code }) => String(code)));
`;

let directory: string;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'slipway-terminal-'));
  await symlink(join(packageRoot(), 'node_modules'), join(directory, 'node_modules'));
  await build({
    ...{ bundle: true, platform: 'node', format: 'esm', packages: 'external', outfile: join(directory, 'program.mjs') },
    stdin: { contents: PROGRAM, resolveDir: packageRoot() },
  });
});
afterAll(() => rm(directory, { recursive: true, force: true }));

let terminal: Terminal;
afterEach(() => terminal.close());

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
});
