import { expect, test } from '@jest/globals';
import { execa } from 'execa';
import { packageRoot } from '../../../src/base/package-root.ts';

test('the executable is made on no other system than Linux', async () => {
  // esbuild is loaded first: it is installed for the real system alone.
  const onMac = `await import('esbuild');
Object.defineProperty(process, 'platform', { value: 'darwin' });
await import('./packaging/executable.mjs');`;
  const { exitCode, stderr } = await execa(process.execPath, ['--input-type=module', '-e', onMac], { cwd: packageRoot(), reject: false });
  expect([exitCode, stderr]).toEqual([1, expect.stringMatching(/^The executable is a program for Linux.*$/)]);
});
