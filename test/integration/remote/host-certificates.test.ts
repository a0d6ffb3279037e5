import { execFile } from 'node:child_process';
import { appendFile, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { isSlipwayError, type SlipwayError } from '../../../src/base/errors.ts';
import type { Target } from '../../../src/remote/target.ts';
import { connect } from '../../helpers/connect.ts';
import { generateKey, startSshd, type Sshd } from '../../helpers/sshd.ts';

const exec = promisify(execFile);
const ofHost = ['-h', '-n', 'cp-1,127.0.0.1'];
let directory: string;
let authority: string;
let sshd: Sshd | undefined;

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'slipway-authority-'));
  authority = join(directory, 'authority');
  await generateKey(authority, 'ed25519');
});
afterAll(() => rm(directory, { recursive: true }));

let hostKey: string;
let keys = 0;
beforeEach(() => {
  hostKey = join(directory, `host-${keys++}`);
});
afterEach(async () => {
  await sshd?.stop();
  sshd = undefined;
});

/** A server with a key and a certificate for it; known_hosts has the authority alone. */
async function certified({ flags = ofHost, signer = authority, type = 'ed25519', config = [] as string[] } = {}): Promise<Sshd> {
  await generateKey(hostKey, type);
  await exec('ssh-keygen', ['-q', '-s', signer, '-I', 'test', ...flags, `${hostKey}.pub`]);
  sshd = await startSshd([`HostKey ${hostKey}`, `HostCertificate ${hostKey}-cert.pub`, ...config], []);
  await writeFile(sshd.knownHosts, `@cert-authority [127.0.0.1]:* ${await readFile(`${authority}.pub`, 'utf8')}`);
  return sshd;
}

async function works(target: Target): Promise<void> {
  const runner = await connect(target);
  expect((await runner.run('echo hi')).stdout).toBe('hi\n');
  await runner.close();
}

async function refusal(target: Target): Promise<SlipwayError> {
  const error = await connect(target).then(
    (runner) => runner.close().then(() => undefined),
    (reason: unknown) => reason,
  );
  if (!isSlipwayError(error)) throw new Error(`not refused: ${String(error)}`);
  return error;
}

test.each(['ed25519', 'ecdsa', 'rsa'])('a host key of type %s that an authority of known_hosts vouches for is accepted', async (type) => {
  const server = await certified({ type });
  const before = await readFile(server.knownHosts, 'utf8');
  await works(server.target());
  expect(await readFile(server.knownHosts, 'utf8')).toBe(before);
});

test.each([
  ['ecdsa', 256],
  ['ecdsa', 521],
  ['rsa', 2048],
])('an authority can have a key of type %s (%d bits)', async (type, bits) => {
  const signer = join(directory, `${type}-${bits}`);
  await exec('ssh-keygen', ['-q', '-t', type, '-b', String(bits), '-N', '', '-f', signer]);
  const server = await certified({ signer });
  await writeFile(server.knownHosts, `@cert-authority * ${await readFile(`${signer}.pub`, 'utf8')}`);
  await works(server.target());
});

test.each([
  ['KexAlgorithms curve25519-sha256@libssh.org'],
  ['KexAlgorithms ecdh-sha2-nistp256,ecdh-sha2-nistp384'],
  ['KexAlgorithms ecdh-sha2-nistp384'],
  ['KexAlgorithms ecdh-sha2-nistp521'],
  ['Ciphers aes256-gcm@openssh.com'],
  ['Ciphers aes192-ctr\nMACs hmac-sha2-512-etm@openssh.com'],
])('a certificate is seen where sshd has %j', async (line) => {
  await works((await certified({ config: [line] })).target());
});

test('a server that exchanges keys by no elliptic curve is told to offer one for its certificate', async () => {
  const server = await certified({ config: ['KexAlgorithms diffie-hellman-group16-sha512'] });
  expect(await refusal(server.target())).toMatchObject({
    code: 'SSH_NO_COMMON_ALGORITHM',
    message: expect.stringContaining('certificate'),
  });
});

test('a certificate is for the HostKeyAlias, where there is one', async () => {
  const server = await certified({ flags: ['-h', '-n', 'first'] });
  await writeFile(server.knownHosts, `@cert-authority first,second ${await readFile(`${authority}.pub`, 'utf8')}`);
  await works(server.target({ hostKeyAlias: 'first' }));
  expect((await refusal(server.target({ hostKeyAlias: 'second' }))).evidence).toContain('not for second');
});

test('a certificate is seen through a jump host too', async () => {
  const server = await certified();
  const jump = await startSshd([], ['ed25519']);
  await works(server.target({ jump: [jump.target({ name: 'jump' })] }));
  await jump.stop();
});

describe('a certificate proves nothing', () => {
  test.each([
    ['when it has expired', ['-V', '20200101:20200201', ...ofHost], /it was valid until 2020-0/],
    ['before its time', ['-V', '20900101:20910101', ...ofHost], /it is not valid before 20(89|90)-/],
    ['for another host', ['-h', '-n', 'cp-2,cp-3'], /it is for cp-2, cp-3, not for 127\.0\.0\.1/],
    ['when it is for a user', ['-n', '127.0.0.1'], /it is for a user/],
  ])('%s', async (_, flags, reason) => {
    const server = await certified({ flags });
    expect(await refusal(server.target())).toMatchObject({ code: 'HOST_KEY_UNKNOWN', evidence: expect.stringMatching(reason) });
  });

  test('when another authority signed it', async () => {
    const signer = join(directory, 'other');
    await generateKey(signer, 'ed25519');
    const server = await certified({ signer });
    expect(await refusal(server.target())).toMatchObject({
      code: 'HOST_KEY_UNKNOWN',
      evidence: expect.stringContaining('another CA (SHA256:'),
    });
  });

  test('when its authority is revoked, by known_hosts or by RevokedHostKeys', async () => {
    const server = await certified();
    expect(await refusal(server.target({ revokedHostKeys: `${authority}.pub` }))).toMatchObject({ code: 'HOST_KEY_REVOKED' });
    await appendFile(server.knownHosts, `@revoked * ${await readFile(`${authority}.pub`, 'utf8')}`);
    expect(await refusal(server.target())).toMatchObject({ code: 'HOST_KEY_UNKNOWN' });
  });
});

test('a host without a certificate is unknown although known_hosts has an authority for it', async () => {
  sshd = await startSshd([], ['ed25519']);
  await writeFile(sshd.knownHosts, `@cert-authority * ${await readFile(`${authority}.pub`, 'utf8')}`);
  expect(await refusal(sshd.target())).toMatchObject({ code: 'HOST_KEY_UNKNOWN', evidence: expect.stringContaining('has no certificate') });
});

test.each(['list', 'KRL'])('a known key that a %s of RevokedHostKeys has is refused', async (kind) => {
  sshd = await startSshd([], ['ed25519']);
  const [own, other, list] = [join(sshd.directory, 'host_ed25519.pub'), `${authority}.pub`, join(sshd.directory, 'revoked')];
  const revoke = async (...files: string[]): Promise<void> => {
    if (kind === 'KRL') await exec('ssh-keygen', ['-q', '-k', '-f', list, ...files]);
    else await writeFile(list, `# gone\n${(await Promise.all(files.map((file) => readFile(file, 'utf8')))).join('')}`);
  };
  await revoke(other);
  await works(sshd.target({ revokedHostKeys: list }));
  await revoke(other, own);
  expect(await refusal(sshd.target({ revokedHostKeys: list }))).toMatchObject({ code: 'HOST_KEY_REVOKED', where: { file: list } });
});

test('where RevokedHostKeys cannot be read, no host is trusted', async () => {
  sshd = await startSshd([], ['ed25519']);
  expect(await refusal(sshd.target({ revokedHostKeys: '/nowhere/revoked' }))).toMatchObject({
    code: 'KNOWN_HOSTS_UNREADABLE',
    where: { file: '/nowhere/revoked' },
  });
});
