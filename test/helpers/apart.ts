import { mkdtemp, rmdir } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { packageRoot } from '../../src/base/package-root.ts';

/** `lab MODULE EXPRESSION` evaluates an expression with a module of the built lab as `m`; of an error it prints code and hint. */
const lab = `lab() {
  "$NODE" --input-type=module -e "import * as m from '$LAB/$1.js'; try { await $2 } catch (e) { console.log(e.code, e.hint) }"
}`;

/** What a script prints that has a network and mounts of its own, and an empty directory to work in. */
export async function apart(script: string): Promise<string> {
  const env = { NODE: process.execPath, LAB: join(packageRoot(), 'dist/src/lab'), ROOT: packageRoot() };
  const directory = await mkdtemp(join(tmpdir(), 'slipway-apart-'));
  const text = `${lab}\nmount -t tmpfs tmpfs "$0"\ncd "$0"\n${script}`;
  try {
    return (await execa('unshare', ['--net', '--mount', 'sh', '-euc', text, directory], { env })).stdout;
  } finally {
    await rmdir(directory);
  }
}
