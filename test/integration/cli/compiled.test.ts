import { readdirSync } from 'node:fs';
import { cp, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { execa } from 'execa';
import { packageRoot } from '../../../src/base/package-root.ts';

const chunks = readdirSync(join(packageRoot(), 'dist/cli'));

/** Says of each chunk whether V8 has taken its bytecode. */
const WATCHING = `const vm = require('node:vm');
vm.Script = class extends vm.Script {
  constructor(source, options) {
    super(source, options);
    console.error(this.cachedDataRejected === false ? 'taken' : 'compiled anew: ' + options.filename);
  }
};`;

test('nothing that the build has compiled is compiled again, be it loaded before a command begins or after', async () => {
  const run = `const { load } = require('./bin/load.js'); load('./main.js').main(['version']).then(() => process.argv.slice(1).forEach(load));`;
  const names = chunks.map((name) => `./${name}`);
  const { stderr } = await execa(process.execPath, ['-e', WATCHING + run, ...names], { cwd: packageRoot(), lines: true });
  expect(stderr).toEqual(chunks.map(() => 'taken'));
});

test('bytecode that is damaged, or of another source, is not run', async () => {
  const copy = await mkdtemp(join(tmpdir(), 'slipway-compiled-'));
  for (const top of ['bin', 'package.json', 'dist/cli', 'dist/compiled'])
    await cp(join(packageRoot(), top), join(copy, top), { recursive: true });
  await symlink(join(packageRoot(), 'node_modules'), join(copy, 'node_modules'));
  const help = async (): Promise<string> => (await execa(process.execPath, [join(copy, 'bin/slipway.js'), '--help'])).stdout;
  const change = async (directory: string, how: (bytes: Buffer) => Buffer | string): Promise<void> => {
    for (const file of readdirSync(join(copy, directory), { recursive: true, encoding: 'utf8' }).filter((name) => name.endsWith('.js')))
      await writeFile(join(copy, directory, file), how(await readFile(join(copy, directory, file))));
  };
  const whole = await help();

  await change('dist/cli', (source) => source.toString().replaceAll('Usage:', 'USAGE:'));
  expect([whole, await help()]).toEqual([expect.stringContaining('Usage:'), whole.replace('Usage:', 'USAGE:')]);

  await cp(join(packageRoot(), 'dist/cli'), join(copy, 'dist/cli'), { recursive: true });
  await change('dist/compiled', (bytes) => bytes.fill(0, bytes.length >> 1));
  expect(await help()).toBe(whole);
  await rm(copy, { recursive: true });
});
