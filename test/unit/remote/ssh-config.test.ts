import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir, userInfo } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { resolveTarget, type SharedSettings, type TargetFields } from '../../../src/remote/ssh-config.ts';
import type { Target } from '../../../src/remote/target.ts';

let directory: string;

beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'slipway-ssh-config-'));
});

afterAll(() => rmSync(directory, { recursive: true }));

let files = 0;

/** Resolves with an ssh_config of its own; the fields are the smallest possible but for the changes. */
function resolve(config: string, changes: Partial<TargetFields> = {}): Promise<Target> {
  const configFile = join(directory, `config-${files++}`);
  writeFileSync(configFile, config);
  return resolveTarget({ address: 'cp-1', become: 'sudo', hostKeys: 'strict', jump: [], ...changes }, { configFile });
}

const home = (path: string): string => join(homedir(), path);

test('without any configuration the defaults of OpenSSH count', async () => {
  const target = await resolve('', { address: '10.0.0.11' });
  expect(target).toMatchObject({
    name: '10.0.0.11',
    address: '10.0.0.11',
    port: 22,
    user: userInfo().username,
    identityFiles: [],
    agent: true,
    become: 'sudo',
    hostKeys: 'strict',
    jump: [],
    connectTimeoutMs: 15_000,
  });
  expect(target.algorithms).toBeUndefined();
  expect(target.knownHosts.slice(0, 2)).toEqual([home('.ssh/known_hosts'), home('.ssh/known_hosts2')]);
  expect(target.knownHosts).toContain('/etc/ssh/ssh_known_hosts');
});

test('a directory among what is included is no obstacle, as it is none to ssh', async () => {
  mkdirSync(join(directory, 'config.d/old'), { recursive: true });
  const configFile = join(directory, 'including');
  writeFileSync(configFile, `Include ${directory}/config.d/*\nUser all\n`);
  const target = await resolveTarget({ address: 'cp-1', become: 'sudo', hostKeys: 'strict', jump: [] }, { configFile, shared: new Map() });
  expect(target.user).toBe('all');
});

test('ssh is asked once for all hosts of which its files say nothing in particular', async () => {
  const configFile = join(directory, 'shared');
  writeFileSync(configFile, 'Host special *.example\n  User own\nHost *\n  User all\n  Port 2222\n');
  const shared: SharedSettings = new Map();
  const of = (address: string): Promise<Target> =>
    resolveTarget({ address, become: 'sudo', hostKeys: 'strict', jump: [] }, { configFile, shared });
  const found = await Promise.all(['10.0.0.1', 'special', 'a.example', '10.0.0.2'].map(of));
  expect(found.map(({ address, user, port }) => `${user}@${address}:${port}`)).toEqual([
    'all@10.0.0.1:2222',
    'own@special:2222',
    'own@a.example:2222',
    'all@10.0.0.2:2222',
  ]);
  rmSync(configFile);
  expect((await of('10.0.0.3')).user).toBe('all');
  await expect(of('special')).rejects.toThrow('ssh cannot read its configuration for special');
});

describe('ssh_config', () => {
  test('gives address, user, port, time limit, key and known_hosts files', async () => {
    const target = await resolve(`Host cp-*
  HostName %h.example
  User admin
  Port 2222
  IdentityFile ~/keys/%r@%h
  UserKnownHostsFile ~/kh1 /tmp/kh2
  ConnectTimeout 3
  GlobalKnownHostsFile /tmp/kh3`);
    expect(target).toMatchObject({
      name: 'cp-1',
      address: 'cp-1.example',
      user: 'admin',
      port: 2222,
      connectTimeoutMs: 3000,
      identityFiles: [home('keys/admin@cp-1.example')],
      knownHosts: [home('kh1'), '/tmp/kh2', '/tmp/kh3'],
    });
  });

  test.each([
    ['IdentityFile /mnt/c/Users/me/.ssh/id_ed25519', ['/mnt/c/Users/me/.ssh/id_ed25519']],
    ['IdentityFile ~/.ssh/id_ed25519\nHost *\n  IdentityFile ~/.ssh/github', [home('.ssh/id_ed25519'), home('.ssh/github')]],
  ])('names keys also where they are called like the usual ones: %j', async (lines, identityFiles) => {
    expect(await resolve(`Host cp-1\n  ${lines}`)).toMatchObject({ identityFiles });
  });

  test('may name a known_hosts file with a space in its path', async () => {
    const { knownHosts } = await resolve('UserKnownHostsFile "~/My Keys/kh" /tmp/kh2\nGlobalKnownHostsFile /dev/null kh3');
    expect(knownHosts).toEqual([home('My Keys/kh'), '/tmp/kh2', '/dev/null', 'kh3']);
  });

  test('that names only a usual key, which this machine does not have, leaves the other usual ones', async () => {
    expect(await resolve('IdentityFile ~/.ssh/id_ecdsa_sk')).toMatchObject({ identityFiles: [] });
  });

  test('gives way to explicit fields', async () => {
    const target = await resolve(
      'Host cp-1\n  User admin\n  Port 2222\n  IdentityFile ~/other\n  UserKnownHostsFile ~/kh1\n  ProxyJump elsewhere',
      {
        name: 'first',
        user: 'me',
        port: 22,
        identityFile: '~/mine',
        knownHosts: '~/my-hosts',
        jump: ['bastion'],
      },
    );
    expect(target).toMatchObject({ name: 'first', user: 'me', port: 22, identityFiles: [home('mine')], knownHosts: [home('my-hosts')] });
    expect(target.jump.map(({ address }) => address)).toEqual(['bastion']);
  });

  test.each([
    ['IdentityAgent none', { agent: false, agentSocket: 'none' }],
    ['IdentityAgent ~/agent.sock', { agent: true, agentSocket: home('agent.sock') }],
    ['IdentityAgent $PATH', { agent: true, agentSocket: process.env['PATH'] }],
    ['IdentityAgent $NO_SUCH_VARIABLE', { agent: false, agentSocket: 'none' }],
    ['IdentitiesOnly yes', { agent: false }],
    ['CertificateFile ~/key-cert.pub', { certificates: [home('key-cert.pub')] }],
    ['PubkeyAuthentication no\n  IdentityFile ~/key', { agent: false, usualKeys: false, identityFiles: [] }],
    ['PreferredAuthentications keyboard-interactive,password', { agent: false, usualKeys: false }],
    ['PreferredAuthentications password,publickey', { agent: true }],
    ['HostKeyAlias first', { hostKeyAlias: 'first' }],
    ['RevokedHostKeys ~/revoked', { revokedHostKeys: home('revoked') }],
  ])('understands %s', async (line, expected) => {
    expect(await resolve(`Host *\n  ${line}`)).toMatchObject(expected);
  });

  test.each([
    ['Ciphers aes256-ctr,aes128-gcm@openssh.com', { cipher: ['aes256-ctr', 'aes128-gcm@openssh.com'] }],
    ['KexAlgorithms sntrup761x25519-sha512@openssh.com,curve25519-sha256', { kex: ['curve25519-sha256'] }],
    ['HostKeyAlgorithms ssh-ed25519-cert-v01@openssh.com,ssh-ed25519', { serverHostKey: ['ssh-ed25519'] }],
    ['HostKeyAlgorithms rsa-sha2-512-cert-v01@openssh.com', { serverHostKey: ['rsa-sha2-512'] }],
    // One that OpenSSH has among others was not asked for; one that stands alone was, and so was one that is added.
    ['MACs hmac-sha1,umac-64@openssh.com,hmac-sha2-256', { hmac: ['hmac-sha2-256'] }],
    ['MACs hmac-sha1', { hmac: ['hmac-sha1'] }],
    ['HostKeyAlgorithms ssh-ed25519,ssh-rsa', { serverHostKey: ['ssh-ed25519', 'ssh-rsa'] }],
  ])('limits the algorithms by %s', async (line, algorithms) => {
    expect((await resolve(`Host cp-1\n  ${line}`)).algorithms).toEqual(algorithms);
  });

  test('with algorithms of which none is known here is refused, and the hint names some that are', async () => {
    await expect(resolve('Host *\n  MACs umac-128@openssh.com')).rejects.toMatchObject({
      code: 'SSH_CONFIG_UNSUPPORTED',
      message: 'ssh_config sets MACs for cp-1 to umac-128@openssh.com, none of which Slipway supports',
      hint: expect.stringContaining('hmac-sha2-256'),
    });
  });

  test('that cannot be read is an error with what ssh says', async () => {
    await expect(resolve('Host *\n  NoSuchKeyword yes')).rejects.toMatchObject({
      code: 'SSH_CONFIG_INVALID',
      category: 'usage',
      evidence: expect.stringMatching(/nosuchkeyword/i),
    });
  });

  test('with a ProxyCommand is refused, unless a jump host is given', async () => {
    const config = 'Host cp-1\n  ProxyCommand nc %h %p';
    await expect(resolve(config)).rejects.toMatchObject({ code: 'SSH_CONFIG_UNSUPPORTED', category: 'usage' });
    expect((await resolve(config, { jump: ['bastion'] })).jump).toHaveLength(1);
  });
});

describe('jump hosts', () => {
  test('of the cluster file are understood in every spelling, and keep their own settings of ssh_config', async () => {
    const { jump } = await resolve('Host b2\n  HostName b2.example\n  User bastion\n  IdentityFile ~/b2', {
      identityFile: '~/mine',
      jump: ['op@b1:2201', 'b2', '[fe80::1]:23', 'ssh://x@b4'],
    });
    expect(jump).toMatchObject([
      { name: 'b1', user: 'op', address: 'b1', port: 2201, identityFiles: [home('mine')], usualKeys: true, become: 'none', jump: [] },
      { name: 'b2', user: 'bastion', address: 'b2.example', port: 22, identityFiles: [home('b2'), home('mine')], usualKeys: false },
      { address: 'fe80::1', port: 23 },
      { address: 'b4', user: 'x' },
    ]);
  });

  test('are offered their own key first, whatever it is called', async () => {
    const config = 'Host b1\n  IdentitiesOnly yes\n  IdentityFile /keys/.ssh/id_rsa';
    const { jump } = await resolve(config, { identityFile: '~/mine', jump: ['b1'] });
    expect(jump).toMatchObject([{ identityFiles: ['/keys/.ssh/id_rsa', home('mine')], agent: false }]);
  });

  test('of ProxyJump are gone through in order, after those of the first of them', async () => {
    const { jump } = await resolve('Host cp-1\n  ProxyJump b1,b2\nHost b1\n  ProxyJump b0\nHost b2\n  ProxyJump none');
    expect(jump.map(({ address }) => address)).toEqual(['b0', 'b1', 'b2']);
  });

  test.each([
    ['%r@gate-%n', { user: 'admin', address: 'gate-cp-1' }],
    ['me@corp.com@bastion:2201', { user: 'me@corp.com', address: 'bastion', port: 2201 }],
  ])('of ProxyJump %s are those that ssh takes', async (text, hop) => {
    expect((await resolve(`Host cp-1\n  ProxyJump ${text}`, { user: 'admin' })).jump).toMatchObject([hop]);
  });

  test('that lead in a circle are refused', async () => {
    await expect(resolve('Host cp-1 b1 b2\n  ProxyJump b1,b2')).rejects.toMatchObject({ code: 'SSH_CONFIG_UNSUPPORTED' });
  });

  test.each(['a b', '@', 'host:port', ''])('written as "%s" are refused', async (jump) => {
    await expect(resolve('', { jump: [jump] })).rejects.toMatchObject({ code: 'ADDRESS_INVALID' });
  });
});

test.each(['-oProxyCommand=x', 'a b', 'a;b', ''])('the address "%s" is refused before ssh sees it', async (address) => {
  await expect(resolve('', { address })).rejects.toMatchObject({ code: 'ADDRESS_INVALID', category: 'usage' });
});
