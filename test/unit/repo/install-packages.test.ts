import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { execa } from 'execa';
import { packageRoot } from '../../../src/base/package-root.ts';

/** What apt and systemctl said, and the policy that is left. */
async function install(name: string, { apt = '', policy = '' } = {}): Promise<{ said: string; left: string | undefined }> {
  const directory = await mkdtemp(join(tmpdir(), 'slipway-packages-'));
  const file = join(directory, 'policy');
  try {
    const programs = { 'apt-get': `./policy; echo $?; ${apt}`, systemctl: 'echo "$@"', ...(policy === '' ? {} : { policy }) };
    for (const [program, text] of Object.entries(programs))
      await writeFile(join(directory, program), `#!/bin/sh\n${text}`, { mode: 0o755 });
    const options = { cwd: directory, env: { PATH: `${directory}:${process.env['PATH']}` }, reject: false };
    const { stdout } = await execa('sh', [join(packageRoot(), 'test/install-packages.sh'), file, name], options);
    return { said: stdout, left: await readFile(file, 'utf8').catch(() => undefined) };
  } finally {
    await rm(directory, { recursive: true });
  }
}

test.each([
  ['ends', ''],
  ['is interrupted', 'kill -INT $PPID $$'],
])('a set-up that %s leaves neither its policy nor an SSH server for the next boot', async (_, apt) => {
  expect(await install('openssh-server', { apt })).toEqual({ said: '101\n--quiet disable ssh.socket ssh.service', left: undefined });
});

test('the policy and the SSH server that a machine had stay as they are', async () => {
  expect(await install('jq', { policy: 'exit 0' })).toEqual({ said: '0', left: '#!/bin/sh\nexit 0' });
});
