import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import * as os from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, jest, test } from '@jest/globals';
import { fakeIo } from '../init/io.ts';

// As under `docker run --user 4711`: passwd has no line for the user.
const userInfo = (): never => {
  throw Object.assign(new Error('uv_os_get_passwd returned ENOENT'), { code: 'ERR_SYSTEM_ERROR', info: { code: 'ENOENT' } });
};
jest.unstable_mockModule('node:os', () => ({ ...os, userInfo }));
const directory = mkdtempSync(join(os.tmpdir(), 'slipway-nameless-'));
writeFileSync(join(directory, 'ssh'), '#!/bin/sh\necho "No user exists for uid 4711" >&2\nexit 255\n', { mode: 0o755 });
process.env['PATH'] = `${directory}:${process.env['PATH']}`;
afterAll(() => rmSync(directory, { recursive: true }));

test('a user without a name has the defaults, as one without ssh has', async () => {
  const { resolveTarget } = await import('../../../src/remote/ssh-config.ts');
  const target = await resolveTarget({ address: 'cp-1', user: 'admin', become: 'sudo', hostKeys: 'strict', jump: [] });
  expect(target).toMatchObject({ address: 'cp-1', port: 22, user: 'admin', identityFiles: [] });
});

test('a user without a name opens a cluster, and is known to others by number', async () => {
  const { withSession } = await import('../../../src/cli/run/session.ts');
  const { globalOptions } = await import('../../../src/cli/commands/options.ts');
  const file = join(directory, 'cluster.yaml');
  writeFileSync(file, 'spec: { hosts: [{ address: 10.0.0.11, roles: [control-plane] }] }\n');
  const io = fakeIo({ interactive: false, env: { XDG_STATE_HOME: directory, XDG_CACHE_HOME: directory } });
  let operator = '';
  await withSession('status', { options: globalOptions({ file }), io }, async ({ lock }) => ((operator = lock.operator), 0));
  expect(operator).toBe(`${process.getuid!()}@${os.hostname()}`);
});
