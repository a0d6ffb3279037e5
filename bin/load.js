// Loads what packaging/bundle.mjs has made. Compiling the program would be half of the work of a short command, so the build has done it.
'use strict';
const { existsSync, readFileSync, statSync } = require('node:fs');
const { join } = require('node:path');
const { cachedDataVersionTag } = require('node:v8');
const { Script } = require('node:vm');

const chunks = join(__dirname, '../dist/cli');
const compiled = join(__dirname, '../dist/compiled');
/** V8 looks at its own version alone, and may not survive what another build of Node.js has compiled. */
const build = `${process.version}-${process.arch}-${statSync(process.execPath).size}`;

/** Where a chunk is, compiled for this Node.js and the flags that V8 has at the moment. */
const bytecodePath = (name) => join(compiled, `${build}-${cachedDataVersionTag()}`, name);

const modules = new Map();

/** `require` for chunks, such as `./main.js`. Those that were not compiled for this Node.js are compiled now. */
function load(name) {
  if (!name.startsWith('./')) return require(name);
  if (!modules.has(name)) {
    const [filename, bytecode] = [join(chunks, name), bytecodePath(name)];
    const cachedData = existsSync(bytecode) ? readFileSync(bytecode) : undefined;
    const run = new Script(readFileSync(filename, 'utf8'), { filename, cachedData }).runInThisContext();
    modules.set(name, { exports: {} });
    run(modules.get(name), load, filename, chunks);
  }
  return modules.get(name).exports;
}

module.exports = { bytecodePath, chunks, compiled, load };
