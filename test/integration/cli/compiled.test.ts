import { readdirSync, readFileSync } from 'node:fs';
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

test('apply calls its hosts without having loaded what only fetching artifacts needs', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'slipway-loading-'));
  const file = join(directory, 'cluster.yaml');
  const host = '{ address: 127.0.0.1, privateAddress: 10.0.0.11, roles: [control-plane, worker], ssh: { hostKeys: off } }';
  await writeFile(file, `spec:\n  hosts:\n    - ${host}\n`);
  const watching = `const vm = require('node:vm'), { Socket } = require('node:net');
vm.Script = class extends vm.Script { constructor(source, options) { super(source, options); console.log(options.filename); } };
Socket.prototype.connect = () => process.exit(42);
require('./bin/load.js').load('./main.js').main(process.argv.slice(1));`;
  const options = { cwd: packageRoot(), env: { XDG_STATE_HOME: directory }, lines: true, reject: false } as const;
  const { stdout, stderr, exitCode } = await execa(process.execPath, ['-e', watching, 'apply', '--yes', '-f', file], options);
  expect([exitCode, stderr]).toEqual([42, expect.anything()]);

  // From execa, the builds from Go modules, the releases, undici and proper-lockfile.
  const words = ['execaCoreAsync', 'ARTIFACT_GO_TOO_OLD', 'verify-blob', 'when HTTP Tunneling', 'ECOMPROMISED'];
  const wordsIn = (paths: readonly string[]): string[] =>
    words.filter((word) => paths.some((path) => readFileSync(path, 'utf8').includes(word)));
  expect(wordsIn(chunks.map((name) => join(packageRoot(), 'dist/cli', name)))).toEqual(words);
  expect(wordsIn(stdout)).toEqual([]);
  await rm(directory, { recursive: true });
});

test('variables that are meant for other programs do not make it print what it reads as YAML', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'slipway-tokens-'));
  const file = join(directory, 'cluster.yaml');
  await writeFile(file, '# private\nspec:\n  hosts:\n    - { address: 10.0.0.11, roles: [control-plane, worker] }\n');
  const env = { LOG_TOKENS: '1', LOG_STREAM: '1' };
  const { all } = await execa(process.execPath, [join(packageRoot(), 'bin/slipway.js'), 'validate', '-f', file], { env, all: true });
  expect(all).not.toContain('private');
  await rm(directory, { recursive: true });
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
