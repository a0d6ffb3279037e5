// The second half of npm run build: the program with its libraries in dist/cli, in chunks of which a command loads those that it needs, and each of them compiled
// for this Node.js. bin/load.js loads them.
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { Script } from 'node:vm';
import { build, transform } from 'esbuild';
import { bytecodePath, chunks, compiled, sealed } from '../bin/load.js';
import { tuneV8 } from '../dist/src/base/tuning.js';
import { bundling } from './bundling.mjs';

const { outputFiles } = await build({
  ...bundling,
  entryPoints: [join(import.meta.dirname, '../src/cli/main.ts')],
  outdir: chunks,
  // esbuild splits nothing else.
  format: 'esm',
  splitting: true,
  write: false,
});

const sources = await Promise.all(outputFiles.map(async ({ path, text }) => ({ path, source: await asFunction(text) })));
for (const directory of [chunks, compiled]) rmSync(directory, { recursive: true, force: true });
for (const { path, source } of sources) write(path, source);
compile();
// Commands change flags of V8 when they begin, and load more chunks later.
tuneV8();
compile();

function compile() {
  for (const { path, source } of sources) write(bytecodePath(basename(path)), sealed(source, bytecodeOf(source, path)));
}

function write(path, content) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
}

/** Node.js takes compiled code for scripts alone, not for modules. */
async function asFunction(text) {
  const { code } = await transform(text, {
    format: 'cjs',
    supported: { 'dynamic-import': false },
    define: { 'import.meta.dirname': '__dirname' },
    logLevel: 'error',
  });
  return `(function (module, require, __filename, __dirname) { 'use strict';\n${code}})`;
}

/** Of all its functions, which V8 would compile when they are first called. It takes back only what was put out under its own flags. */
function bytecodeOf(source, filename) {
  setFlagsFromString('--no-lazy');
  const script = new Script(source, { filename });
  setFlagsFromString('--lazy');
  return script.createCachedData();
}
