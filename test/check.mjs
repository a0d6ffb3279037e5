// npm run check: the type checker on the source, the linter and the formatter on all code, and whether generated files are current. Runs all of them.
import { installDependencies, requireNode, root, step } from './setup.mjs';

requireNode();
await installDependencies();
const { $ } = await import('zx');
const run = $({ cwd: root, stdio: 'inherit', nothrow: true, preferLocal: true });

const checks = [
  // Compiling also gives test/generate.mjs the modules that it imports.
  ['types', () => run`tsc -p tsconfig.build.json`],
  ['lint', () => run`eslint . --max-warnings 0`],
  ['format', () => run`prettier . --check --cache --cache-location node_modules/.cache/formatted --log-level warn`],
  ['generated files', () => run`${process.execPath} test/generate.mjs --check`],
];

const failed = [];
for (const [name, check] of checks) {
  const { exitCode } = await step(name, check);
  if (exitCode !== 0) failed.push(name);
}
console.log(failed.length === 0 ? 'All checks passed.' : `Failed: ${failed.join(', ')}.`);
process.exitCode = failed.length === 0 ? 0 : 1;
