import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, expect, test } from '@jest/globals';
import { resolveTarget } from '../../../src/remote/ssh-config.ts';
import type { Target } from '../../../src/remote/target.ts';
import { connect } from '../../helpers/connect.ts';
import { startSshd, type Sshd } from '../../helpers/sshd.ts';

let sshd: Sshd;
afterEach(() => sshd.stop());

/** The server as a target whose algorithms come from this ssh_config. */
async function configured(text: string): Promise<Target> {
  const configFile = join(sshd.directory, 'ssh_config');
  await writeFile(configFile, text);
  const { algorithms } = await resolveTarget({ address: 'cp-1', become: 'none', hostKeys: 'strict', jump: [] }, { configFile });
  return sshd.target({ algorithms });
}

const login = async (target: Target): Promise<void> => (await connect(target)).close();

test.each([
  ['KexAlgorithms diffie-hellman-group14-sha1', 'KexAlgorithms +diffie-hellman-group14-sha1', 'ed25519'],
  ['Ciphers aes128-ctr\nMACs hmac-sha1,hmac-sha1-etm@openssh.com', 'MACs hmac-sha1', 'ed25519'],
  ['HostKeyAlgorithms ssh-rsa', 'HostKeyAlgorithms +ssh-rsa', 'rsa'],
])('a server that has SHA-1 only (%s) is refused unless ssh_config asks for it', async (server, client, keyType) => {
  sshd = await startSshd([server], [keyType]);
  await expect(login(sshd.target())).rejects.toMatchObject({ code: 'SSH_NO_COMMON_ALGORITHM' });
  await login(await configured(client));
});

test('what ssh_config does not allow is not used, whatever the server has', async () => {
  sshd = await startSshd(['Ciphers aes128-ctr'], ['ed25519']);
  await login(await configured('Ciphers aes256-ctr,aes128-ctr'));
  await expect(login(await configured('Ciphers aes256-ctr'))).rejects.toMatchObject({ code: 'SSH_NO_COMMON_ALGORITHM' });
});
