// npm run executable [-- arm64]: Slipway with its libraries, its texts and Node.js in one file, packaging/dist/slipway, for this processor or the one that is named.
// Prints the path of the file. Node.js calls this a single executable application.
import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { bundling } from './bundling.mjs';
import { nodeDirectory, packageDirectory } from './node.mjs';

/** The newest that needs no library which small systems lack (26 wants libatomic). */
const NODE = '24.24.0';

if (process.platform !== 'linux') {
  console.error('The executable is a program for Linux, and can be made only there: run this on Linux, or in a container.');
  process.exit(1);
}

const root = join(import.meta.dirname, '..');
const output = join(import.meta.dirname, 'dist');
const arch = process.argv[2] ?? process.arch;

const text = (path) => readFileSync(join(root, path), 'utf8');
const files = readdirSync(join(root, 'templates'), { recursive: true }).filter((name) => statSync(join(root, 'templates', name)).isFile());
const templates = files.filter((name) => name.endsWith('.hbs'));
const texts = Object.fromEntries(['docs/errors.md', ...files.map((name) => `templates/${name}`)].map((path) => [path, text(path)]));

/** In the place of src/base/package-root.ts: there is no package beside the program. */
const inside = `const texts = ${JSON.stringify(texts)};
export const packageText = (path) => texts[path];
export const templateNames = () => ${JSON.stringify(templates)};
export const ownVersion = () => ${JSON.stringify(JSON.parse(text('package.json')).version)};`;

mkdirSync(output, { recursive: true });
const scratch = mkdtempSync(join(output, '.making-'));
try {
  const program = join(scratch, 'slipway.cjs');
  await build({
    ...bundling,
    stdin: {
      contents: "import { start } from './src/cli/main.ts'; start();",
      resolveDir: root,
    },
    outfile: program,
    format: 'cjs',
    plugins: [
      ...bundling.plugins,
      { name: 'texts', setup: ({ onLoad }) => onLoad({ filter: /src\/base\/package-root\.ts$/ }, () => ({ contents: inside })) },
    ],
  });
  const node = nodeDirectory(NODE, arch);
  const blob = join(scratch, 'blob');
  // What is compiled in advance only the same processor can use.
  const settings = { main: program, output: blob, disableExperimentalSEAWarning: true, useCodeCache: arch === process.arch };
  writeFileSync(join(scratch, 'settings.json'), JSON.stringify(settings));
  execFileSync(join(nodeDirectory(NODE), 'bin/node'), ['--experimental-sea-config', join(scratch, 'settings.json')], { stdio: 'pipe' });
  // Put in its place when it is whole: somebody may be running the one before.
  const file = join(scratch, 'slipway');
  copyFileSync(join(node, 'bin/node'), file);
  // It warns of names of sections that nobody looks for.
  console.warn = () => {};
  const { default: postject } = await import(join(packageDirectory('postject', '1.0.0-alpha.6'), 'dist/api.js'));
  await postject.inject(file, 'NODE_SEA_BLOB', readFileSync(blob), { sentinelFuse: 'NODE_SEA_FUSE_fce680ab2cc467b6e072b8b5df1996b2' });
  copyFileSync(join(node, 'LICENSE'), join(output, 'LICENSE-node'));
  renameSync(file, join(output, 'slipway'));
  console.log(join(output, 'slipway'));
} finally {
  rmSync(scratch, { recursive: true });
}
