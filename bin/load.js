// Loads what packaging/bundle.mjs has made. Compiling the program would be half of the work of a short command, so the build has done it.
'use strict';
const { readFileSync, statSync } = require('node:fs');
const { join } = require('node:path');
const { cachedDataVersionTag } = require('node:v8');
const { Script } = require('node:vm');
const { crc32 } = require('node:zlib');

const chunks = join(__dirname, '../dist/cli');
const compiled = join(__dirname, '../dist/compiled');
/** V8 looks at its own version alone, and may not survive what another build of Node.js has compiled. */
const build = `${process.version}-${process.arch}-${statSync(process.execPath).size}`;

/** Where a chunk is, compiled for this Node.js and the flags that V8 has at the moment. */
const bytecodePath = (name) => join(compiled, `${build}-${cachedDataVersionTag()}`, name);

/** Eight bytes, behind which bytecode stays aligned. V8 compares no more than the length of the source, and crashes on damaged bytecode. */
const sealOf = (source, bytecode) => Buffer.from(Uint32Array.of(crc32(source), crc32(bytecode)).buffer);

/** What the file of a compiled chunk holds. */
const sealed = (source, bytecode) => Buffer.concat([sealOf(source, bytecode), bytecode]);

/** Undefined where there is none that can be read, is whole, and was made of this source. */
function bytecodeFor(name, source) {
  try {
    const file = readFileSync(bytecodePath(name));
    const [seal, bytecode] = [file.subarray(0, 8), file.subarray(8)];
    return seal.equals(sealOf(source, bytecode)) ? bytecode : undefined;
  } catch {
    return undefined;
  }
}

const modules = new Map();

/** `require` for chunks, such as `./main.js`. Those that were not compiled for this Node.js are compiled now. */
function load(name) {
  if (!name.startsWith('./')) return require(name);
  if (!modules.has(name)) {
    const filename = join(chunks, name);
    const source = readFileSync(filename);
    const run = new Script(source.toString(), { filename, cachedData: bytecodeFor(name, source) }).runInThisContext();
    modules.set(name, { exports: {} });
    run(modules.get(name), load, filename, chunks);
  }
  return modules.get(name).exports;
}

module.exports = { bytecodePath, chunks, compiled, load, sealed };
