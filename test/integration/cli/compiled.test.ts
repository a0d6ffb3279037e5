import { readdirSync } from 'node:fs';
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
