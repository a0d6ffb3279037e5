import { copyFile, mkdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { defaultCacheDirectory } from '../../src/artifacts/directories.ts';
import { requireHost, requireRecord } from '../../src/lab/record.ts';
import { slipwayBin, testLab, type TestLab } from '../helpers/lab.ts';
import { openTerminal, type Terminal } from '../helpers/terminal.ts';

const INSTALL_MS = 10 * 60_000;

let lab: TestLab;
let terminal: Terminal | undefined;
beforeAll(async () => {
  // A bare host, so that the installation also takes its packages from the mirror.
  lab = await testLab('first-run', { hosts: 1 });
});
afterAll(async () => {
  await terminal?.close();
  await lab.down();
});

async function answer(question: RegExp, text = '') {
  await terminal!.until(question);
  if (text !== '') await terminal!.type(text);
  await terminal!.press('Enter');
}

test('slipway install asks its questions in a terminal, and ends with a running cluster', async () => {
  const home = join(lab.directory, 'home');
  await mkdir(join(home, '.ssh'), { recursive: true, mode: 0o700 });
  await copyFile(join(lab.directory, 'id_ed25519'), join(home, '.ssh/id_ed25519'));
  const { address } = requireHost(await requireRecord(lab.name), 'cp-1');
  const env = { HOME: home, XDG_CACHE_HOME: join(defaultCacheDirectory(), '..'), TERM: 'screen' };
  terminal = await openTerminal(['env', '-C', home, process.execPath, slipwayBin, 'install'], env, INSTALL_MS);

  await answer(/Hosts:/, address);
  await answer(/Name of the cluster:/, 'first');
  await answer(/Off-host backup destination:/);
  await answer(/Is that its key\?/, 'y');
  await answer(/❯ Yes: write/);
  await answer(/of cluster first\?/, 'y');

  expect(await terminal.until(/exit code \d+/)).toMatch(/exit code 0$/);
  expect(await lab.kubectl('get nodes --no-headers')).toMatch(/^cp-1 +Ready /);
  const [, schema] = /^# yaml-language-server: \$schema=(.+)$/m.exec(await readFile(join(home, 'cluster.yaml'), 'utf8'))!;
  expect(JSON.parse(await readFile(join(home, schema!), 'utf8'))).toHaveProperty('properties.spec');
});
