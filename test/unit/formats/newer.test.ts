import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { readContents } from '../../../src/artifacts/bundle-file.ts';
import { parseLock } from '../../../src/artifacts/lock-file.ts';
import { bytesOf, tar } from '../../../src/artifacts/tar.ts';
import { packageRoot } from '../../../src/base/package-root.ts';
import { main } from '../../../src/cli/main.ts';
import { formats } from '../../../src/formats/versions.ts';
import { parseInventory } from '../../../src/pki/inventory.ts';
import { fakeIo } from '../init/io.ts';

const directory = await mkdtemp(join(tmpdir(), 'slipway-newer-'));
afterAll(() => rm(directory, { recursive: true }));

const NEWER = '{ "version": 2, "unknown": true }';

async function readNewerBundle() {
  const path = join(directory, 'newer.bundle');
  await writeFile(path, tar([{ name: 'CONTENTS.yaml', mode: 0o644, content: bytesOf('version: 2\nunknown: true\n') }]).read());
  return readContents(path);
}

test.each([
  ['ARTIFACT_LOCK_TOO_NEW', async () => parseLock(NEWER, 'cluster.lock')],
  ['ARTIFACT_BUNDLE_TOO_NEW', readNewerBundle],
  ['STATE_TOO_NEW', async () => parseInventory(NEWER, { cluster: 'prod', file: 'inventory.json' })],
])('newer data is refused with %s, and not called damaged', async (code, open) => {
  await expect(open()).rejects.toMatchObject({ code, category: 'refused', hint: expect.not.stringMatching(/delete|remove/i) });
});

test('artifacts lock leaves a newer lock as it is', async () => {
  await writeFile(join(directory, 'cluster.yaml'), 'spec:\n  hosts: [{ address: 192.0.2.11, roles: [control-plane] }]\n');
  await writeFile(join(directory, 'cluster.lock'), NEWER);
  const io = fakeIo({ interactive: false });
  expect(await main(['artifacts', 'lock', '-f', join(directory, 'cluster.yaml')], io)).toBe(5);
  expect(io.err()).toContain('[ARTIFACT_LOCK_TOO_NEW]');
  expect(await readFile(join(directory, 'cluster.lock'), 'utf8')).toBe(NEWER);
});

test('the manual lists every format with its current version', async () => {
  const page = await readFile(join(packageRoot(), 'docs/formats.md'), 'utf8');
  for (const { version, code } of Object.values(formats)) expect(page).toContain(`| ${version} | \`${code}\` |`);
});
