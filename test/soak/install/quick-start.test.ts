import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { packageRoot } from '../../../src/base/package-root.ts';
import { readRecord } from '../../../src/lab/record.ts';
import { labName, slipwayBin, slipwayIn } from '../../helpers/lab.ts';
import { openTerminal } from '../../helpers/terminal.ts';

const PATIENCE_MS = 10 * 60_000;

test('what docs/getting-started.md has to be typed makes a cluster on this machine, and takes it away', async () => {
  const page = await readFile(join(packageRoot(), 'docs/getting-started.md'), 'utf8');
  const [, typed] = /^## A cluster on this machine$.*?^```sh\n(.*?)^```/ms.exec(page)!;
  const name = labName('quick');
  const directory = await mkdtemp(join(tmpdir(), 'slipway-quick-'));
  await mkdir(join(directory, 'bin'));
  // The lab of whoever runs the tests has the name that the page leaves out.
  const named = `#!/bin/sh\n[ "$1" != lab ] || set -- "$@" --name ${name}\n[ "$2" != up ] || set -- "$@" --mirror-only\nexec ${process.execPath} ${slipwayBin} "$@"\n`;
  await writeFile(join(directory, 'bin/slipway'), named, { mode: 0o755 });
  const env = { PATH: `${join(directory, 'bin')}:${process.env['PATH']}`, TERM: 'screen' };
  const terminal = await openTerminal(['env', '-C', directory, 'bash', '-euc', typed!], env, PATIENCE_MS);
  try {
    await terminal.until(/Do this to the 3 hosts|exit code/);
    await terminal.type('y');
    await terminal.press('Enter');
    expect(await terminal.until(/exit code \d+/)).toMatch(/exit code 0/);
    expect(await readFile(join(directory, 'kubeconfig'), 'utf8')).toContain('client-key-data');
    expect(await readRecord(name)).toBeUndefined();
  } finally {
    await terminal.close();
    await slipwayIn(directory, ['lab', 'down', '--name', name]);
    await rm(directory, { recursive: true });
  }
});
