import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { refuseUnreplaceable, refuseUnwritable } from '../../../src/cli/commands/options.ts';
import { main } from '../../../src/cli/main.ts';
import { fakeIo } from '../init/io.ts';

const directory = mkdtempSync(join(tmpdir(), 'slipway-outputs-'));
afterAll(() => rmSync(directory, { recursive: true }));
const at = (name: string): string => join(directory, name);

writeFileSync(at('file'), 'metadata: { name: demo }\nspec: { hosts: [{ name: cp-1, address: 192.0.2.1, roles: [control-plane] }] }\n');
mkdirSync(at('directory'));
symlinkSync('file', at('link'));
execFileSync('mkfifo', [at('pipe')]);

test.each([
  ['new', true, true],
  ['file', true, true],
  ['link', true, false],
  ['pipe', true, false],
  ['directory', false, false],
  ['file/below', false, false],
  ['missing/below', false, false],
])('%s can be written in place: %s, and replaced: %s', async (name, ...can) => {
  const tried = await Promise.allSettled([refuseUnwritable(at(name), '--out'), refuseUnreplaceable(at(name), '--out')]);
  expect(tried.map(({ status }) => status === 'fulfilled')).toEqual(can);
});

test.each(['doctor', 'backup', 'bundle create'])('%s puts no file in the place of a pipe or a device', async (command) => {
  const io = fakeIo({ interactive: false, env: { XDG_STATE_HOME: directory, XDG_CACHE_HOME: directory } });
  expect(await main([...command.split(' '), '-f', at('file'), '--output', at('pipe')], io)).toBe(3);
  expect(io.err().replaceAll(/\s+/g, ' ')).toContain('it is not a regular file');
});
