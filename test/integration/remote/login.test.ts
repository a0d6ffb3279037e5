import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { appendFile, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { userInfo } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, afterEach, beforeAll, describe, expect, jest, test } from '@jest/globals';
import ssh2 from 'ssh2';
import { isSlipwayError, SlipwayError } from '../../../src/base/errors.ts';
import type { ConnectOptions } from '../../../src/remote/connect.ts';
import type { Prompts, Target } from '../../../src/remote/target.ts';
import { prompts as promptsOf } from '../../../src/cli/ask/prompts.ts';
import { connect } from '../../helpers/connect.ts';
import { freePort, generateKey, startSshd, type Sshd } from '../../helpers/sshd.ts';
import { startSshServer, type SshServer, type SshServerOptions } from '../../helpers/ssh-server.ts';
import { fakeIo } from '../../unit/init/io.ts';

const exec = promisify(execFile);
let sshd: Sshd;
const servers: SshServer[] = [];

beforeAll(async () => {
  sshd = await startSshd();
});

afterAll(() => sshd.stop());
afterEach(() => Promise.all(servers.splice(0).map((server) => server.stop())));

async function serverWith(options: SshServerOptions): Promise<SshServer> {
  const server = await startSshServer(options);
  servers.push(server);
  return server;
}

type Question = Parameters<Prompts['secret']>[0];

function prompter(answer: (question: Question) => string | undefined): Prompts & { questions: Question[] } {
  const questions: Question[] = [];
  return {
    questions,
    secret: async (question) => {
      questions.push(question);
      return answer(question);
    },
    hostKey: async () => false,
  };
}

/** What a run without a person has. */
function fromEnvironment(secrets: Record<string, string>): Prompts {
  return promptsOf({ ...fakeIo({ interactive: false }), secrets }, { options: { input: true, yes: true } });
}

async function works(target: Target, options: ConnectOptions = {}): Promise<void> {
  const runner = await connect(target, options);
  try {
    expect((await runner.run('echo hi')).stdout).toBe('hi\n');
  } finally {
    await runner.close();
  }
}

async function refusal(target: Target, options: ConnectOptions = {}): Promise<SlipwayError> {
  const error = await connect(target, options).then(
    (runner) => runner.close().then(() => undefined),
    (reason: unknown) => reason,
  );
  if (!isSlipwayError(error)) throw new Error(`not refused: ${String(error)}`);
  return error;
}

/** A key that sshd lets in. */
async function admittedKey(name: string, type: string, passphrase = ''): Promise<string> {
  const path = join(sshd.directory, name);
  await generateKey(path, type, passphrase);
  await appendFile(join(sshd.directory, 'authorized_keys'), await readFile(`${path}.pub`));
  return path;
}

describe('a key file', () => {
  test.each(['ed25519', 'ecdsa', 'rsa'])('of type %s logs in', async (type) => {
    await works(sshd.target({ identityFiles: [await admittedKey(`plain_${type}`, type)] }));
  });

  test('that is encrypted is decrypted with a passphrase that is asked for once in a run', async () => {
    const path = await admittedKey('encrypted', 'ed25519', 'open sesame');
    const prompts = prompter(() => 'open sesame');
    await Promise.all([
      works(sshd.target({ identityFiles: [path] }), { prompts }),
      works(sshd.target({ identityFiles: [path] }), { prompts }),
    ]);
    await works(sshd.target({ identityFiles: [path] }), { prompts });
    expect(prompts.questions).toEqual([{ kind: 'passphrase', subject: path, host: 'host-1' }]);
  });

  test.each(['ecdsa', 'rsa'])('of type %s in PKCS#8 logs in', async (type) => {
    const path = await admittedKey(`pkcs8_${type}`, type);
    await exec('ssh-keygen', ['-q', '-p', '-m', 'PKCS8', '-N', '', '-f', path]);
    await works(sshd.target({ identityFiles: [path] }));
  });

  test('that is encrypted the old way (PEM) logs in too', async () => {
    const path = await admittedKey('old', 'rsa');
    await exec('ssh-keygen', ['-q', '-p', '-m', 'PEM', '-N', 'open sesame', '-f', path]);
    const prompts = prompter(() => 'open sesame');
    await works(sshd.target({ identityFiles: [path] }), { prompts });
    await rm(`${path}.pub`);
    await works(sshd.target({ identityFiles: [path] }), { prompts });
  });

  test('that is encrypted but not accepted by the server is never asked about', async () => {
    const path = join(sshd.directory, 'stranger');
    await generateKey(path, 'ed25519', 'open sesame');
    const prompts = prompter(() => 'open sesame');
    expect(await refusal(sshd.target({ identityFiles: [path] }), { prompts })).toMatchObject({ code: 'AUTH_REFUSED' });
    expect(prompts.questions).toEqual([]);
  });

  test('with a wrong passphrase, or nobody to ask for it, is named', async () => {
    const path = await admittedKey('locked', 'ed25519', 'open sesame');
    const target = sshd.target({ identityFiles: [path] });
    expect(await refusal(target, { prompts: prompter(() => 'wrong') })).toMatchObject({
      code: 'KEY_PASSPHRASE_WRONG',
      where: { file: path },
    });
    expect(await refusal(target)).toMatchObject({ code: 'KEY_PASSPHRASE_NEEDED', hint: expect.stringContaining(`ssh-add ${path}`) });
  });

  test('is not decrypted anew for each host with a passphrase that is wrong', async () => {
    const target = sshd.target({ identityFiles: [await admittedKey('mistyped', 'ed25519', 'open sesame')] });
    const parse = jest.spyOn(ssh2.utils, 'parseKey');
    const prompts = prompter(() => 'wrong');
    for (const name of 'abc') expect(await refusal({ ...target, name }, { prompts })).toMatchObject({ code: 'KEY_PASSPHRASE_WRONG' });
    const attempts = parse.mock.calls.filter(([, passphrase]) => passphrase === 'wrong').length;
    parse.mockRestore();
    expect(attempts).toBe(1);
    await works(target, { prompts: prompter(() => 'open sesame') });
  });

  test('that is missing or no key is an error in the configuration', async () => {
    const missing = join(sshd.directory, 'missing');
    expect(await refusal(sshd.target({ identityFiles: [missing] }))).toMatchObject({
      code: 'KEY_UNUSABLE',
      category: 'usage',
      where: { file: missing },
    });
    const text = join(sshd.directory, 'text');
    await writeFile(text, 'hello');
    expect(await refusal(sshd.target({ identityFiles: [text] }))).toMatchObject({ code: 'KEY_UNUSABLE', category: 'usage' });
  });

  test('that is missing is passed over as long as there is another, and named when the login is refused', async () => {
    const missing = join(sshd.directory, 'missing');
    await works(sshd.target({ identityFiles: [missing, sshd.identityFile] }));
    const stranger = join(sshd.directory, 'stranger2');
    await generateKey(stranger, 'ed25519');
    const error = await refusal(sshd.target({ identityFiles: [missing, stranger] }));
    expect(error).toMatchObject({ code: 'AUTH_REFUSED', evidence: expect.stringContaining(missing) });
  });

  test('that is refused is reported with the message of the server', async () => {
    const banner = join(sshd.directory, 'banner');
    await writeFile(banner, 'Logins are disabled during maintenance.\n');
    const closed = await startSshd([`Banner ${banner}`, 'DenyUsers *']);
    try {
      expect(await refusal(closed.target())).toMatchObject({
        code: 'AUTH_REFUSED',
        evidence: expect.stringContaining('during maintenance'),
      });
    } finally {
      await closed.stop();
    }
  });

  test('that the server does not know is refused with what was offered and what to do', async () => {
    const path = join(sshd.directory, 'unknown');
    await generateKey(path, 'ed25519');
    const error = await refusal(sshd.target({ identityFiles: [path] }));
    expect(error).toMatchObject({ code: 'AUTH_REFUSED', category: 'unreachable', where: { host: 'host-1' } });
    expect(error.message).toContain(path);
    expect(error.message).toContain('the server accepts: publickey');
    expect(error.hint).toContain('authorized_keys');
    expect(error.hint).toContain('FIDO');
  });

  test('with an OpenSSH certificate is refused with a word about certificates when the server wants one', async () => {
    const authority = join(sshd.directory, 'ca');
    await generateKey(authority, 'ed25519');
    const path = join(sshd.directory, 'certified');
    await generateKey(path, 'ed25519');
    await exec('ssh-keygen', ['-q', '-s', authority, '-I', 'test', '-n', userInfo().username, `${path}.pub`]);
    const error = await refusal(sshd.target({ identityFiles: [path] }));
    expect(error).toMatchObject({ code: 'AUTH_CERTIFICATE_UNSUPPORTED', evidence: `${path}-cert.pub` });
    const server = await serverWith({ methods: ['publickey', 'password'], password: 'hunter2' });
    for (const password of [undefined, 'wrong']) {
      const other = await refusal(server.target({ identityFiles: [path] }), { prompts: prompter(() => password) });
      expect(other).toMatchObject({ code: 'AUTH_REFUSED', evidence: `${path}-cert.pub is a certificate` });
    }
  });
});

describe('an agent', () => {
  let agent: ChildProcess;
  let socket: string;

  beforeAll(async () => {
    socket = join(sshd.directory, 'agent');
    agent = spawn('ssh-agent', ['-D', '-a', socket], { stdio: ['ignore', 'pipe', 'ignore'] });
    await once(agent.stdout!, 'data');
  });

  afterAll(async () => {
    agent.kill();
    await once(agent, 'exit');
  });

  const add = (path: string): Promise<unknown> => exec('ssh-add', ['-q', path], { env: { ...process.env, SSH_AUTH_SOCK: socket } });
  const clear = (): Promise<unknown> => exec('ssh-add', ['-q', '-D'], { env: { ...process.env, SSH_AUTH_SOCK: socket } });

  afterEach(clear);

  test.each(['ed25519', 'ecdsa', 'rsa'])('signs with a key of type %s', async (type) => {
    await add(await admittedKey(`agent_${type}`, type));
    await works(sshd.target({ identityFiles: [], agent: true, agentSocket: socket }));
  });

  test('signs for a key file that it holds, so that no passphrase is asked for', async () => {
    const path = await admittedKey('agent_encrypted', 'ed25519');
    await add(path);
    await exec('ssh-keygen', ['-q', '-p', '-N', 'open sesame', '-f', path]);
    await works(sshd.target({ identityFiles: [path], agent: false, agentSocket: socket }), { prompts: prompter(() => undefined) });
  });

  test('signs for a public key file whose private part only it has', async () => {
    const path = await admittedKey('agent_only', 'ed25519');
    await add(path);
    await rm(path);
    await works(sshd.target({ identityFiles: [`${path}.pub`], agentSocket: socket }));
    await works(sshd.target({ identityFiles: [path], agentSocket: socket }));
  });

  test('does not make a server count many keys before the one that was named', async () => {
    for (let i = 0; i < 7; i++) {
      const path = join(sshd.directory, `many_${i}`);
      await generateKey(path, 'ed25519');
      await add(path);
    }
    await works(sshd.target({ agent: true, agentSocket: socket }));
    const error = await refusal(sshd.target({ identityFiles: [], agent: true, agentSocket: socket }));
    expect(error).toMatchObject({ code: 'AUTH_REFUSED', hint: expect.stringContaining('IdentitiesOnly') });
    expect(error.message).toContain('Too many authentication failures');
  });

  test('with a certificate that the server would take is refused, and the hint says that it cannot be used', async () => {
    const [authority, path] = [join(sshd.directory, 'agent_ca'), join(sshd.directory, 'agent_certified')];
    for (const key of [authority, path]) await generateKey(key, 'ed25519');
    await exec('ssh-keygen', ['-q', '-s', authority, '-I', 'test', '-n', userInfo().username, `${path}.pub`]);
    await appendFile(join(sshd.directory, 'authorized_keys'), `cert-authority ${await readFile(`${authority}.pub`, 'utf8')}`);
    await add(path);
    const error = await refusal(sshd.target({ identityFiles: [], agent: true, agentSocket: socket }));
    expect(error).toMatchObject({ code: 'AUTH_REFUSED', hint: expect.stringContaining('certificates cannot be used') });
  });

  test('that is not there is passed over', async () => {
    await works(sshd.target({ agent: true, agentSocket: join(sshd.directory, 'nobody') }));
  });

  test('that listens and says nothing is passed over with a warning, or given up at an interrupt', async () => {
    const agentSocket = join(sshd.directory, 'mute');
    const mute = createServer((client) => client.resume()).listen(agentSocket);
    await once(mute, 'listening');
    const warnings: string[] = [];
    const log: ConnectOptions['log'] = ({ level, message }) => void (level === 'warn' && warnings.push(message));
    await works(sshd.target({ agent: true, agentSocket, connectTimeoutMs: 5000 }), { log });
    expect(warnings).toEqual([expect.stringContaining(`the SSH agent at ${agentSocket} did not answer`)]);
    const stop = new AbortController();
    mute.once('connection', () => stop.abort());
    const error = await refusal(sshd.target({ agent: true, agentSocket, connectTimeoutMs: 3_600_000 }), { signal: stop.signal });
    expect(error.category).toBe('aborted');
    // Only when nobody is connected any more.
    await once(mute.close(), 'close');
  });
});

describe.each(['password', 'keyboard-interactive'] as const)('a %s login', (method) => {
  test('asks once in a run, and only after the key was refused', async () => {
    const server = await serverWith({ methods: [method], password: 'hunter2' });
    const prompts = prompter(() => 'hunter2');
    await works(server.target(), { prompts });
    await works(server.target(), { prompts });
    expect(prompts.questions).toEqual([{ kind: 'password', subject: 'admin@host-1', host: 'host-1' }]);
  });

  test('with a wrong password is refused after one try', async () => {
    const server = await serverWith({ methods: ['password', 'keyboard-interactive'], password: 'hunter2' });
    const error = await refusal(server.target(), { prompts: prompter(() => 'wrong') });
    expect(error).toMatchObject({ code: 'AUTH_REFUSED' });
    expect(error.message).toContain('the password was refused');
    expect(error.message).not.toContain('wrong');
    expect(server.credentials).toEqual(['password wrong']);
  });

  test('is not tried when nobody can be asked', async () => {
    const server = await serverWith({ methods: [method], password: 'hunter2' });
    expect(await refusal(server.target())).toMatchObject({ code: 'AUTH_REFUSED' });
    expect(server.credentials).toEqual([]);
  });

  test('that is interrupted at its question is told as that, and no other host asks', async () => {
    const server = await serverWith({ methods: [method], password: 'hunter2' });
    const prompts = prompter(() => {
      throw new SlipwayError('nothing was changed', { code: 'ABORTED', category: 'aborted' });
    });
    const errors = await Promise.all(['a', 'b', 'c'].map((name) => refusal(server.target({ name }), { prompts })));
    expect(errors.map(({ code }) => code)).toEqual(['ABORTED', 'ABORTED', 'ABORTED']);
    expect([prompts.questions.length, server.credentials]).toEqual([1, []]);
  });

  test('with a password that no host accepts is tried on three of them', async () => {
    const server = await serverWith({ methods: [method], password: 'hunter2' });
    const prompts = prompter(() => 'wrong');
    const errors = await Promise.all([...'abcdef'].map((name) => refusal(server.target({ name }), { prompts })));
    expect(server.credentials).toHaveLength(3);
    expect(errors.map(({ code }) => code)).toEqual(Array(6).fill('AUTH_REFUSED'));
    expect(errors.filter(({ message }) => /was not sent the password, since \w, \w, \w refused it/.test(message))).toHaveLength(3);
  });

  test('is not tried again on a host that has refused it, while others go on', async () => {
    const [odd, usual] = [
      await serverWith({ methods: [method], password: 'other' }),
      await serverWith({ methods: [method], password: 'hunter2' }),
    ];
    const prompts = prompter(() => 'hunter2');
    await works(usual.target({ name: 'a' }), { prompts });
    await refusal(odd.target({ name: 'b' }), { prompts });
    expect((await refusal(odd.target({ name: 'b' }), { prompts })).message).toContain('it has refused it before');
    expect(odd.credentials).toHaveLength(1);
    await works(usual.target({ name: 'a' }), { prompts });
  });

  test('goes on after two hosts that have another password', async () => {
    const [odd, usual] = [
      await serverWith({ methods: [method], password: 'other' }),
      await serverWith({ methods: [method], password: 'hunter2' }),
    ];
    const prompts = prompter(() => 'hunter2');
    for (const name of 'ab') await refusal(odd.target({ name }), { prompts });
    await Promise.all([...'cdef'].map((name) => works(usual.target({ name }), { prompts })));
    await refusal(odd.target({ name: 'g' }), { prompts });
    await works(usual.target({ name: 'h' }), { prompts });
  });

  test('follows the key where the server wants both', async () => {
    const server = await serverWith({ methods: ['publickey', method], all: true, password: 'hunter2' });
    await works(server.target(), { prompts: prompter(() => 'hunter2') });
    expect(server.credentials).toEqual(['publickey ssh-ed25519', `${method} hunter2`]);
  });
});

describe('several keys', () => {
  let strangers: string[];
  beforeAll(async () => {
    strangers = [0, 1, 2].map((i) => join(sshd.directory, `several_${i}`));
    for (const path of strangers) await generateKey(path, 'ed25519');
  });

  test('are not offered on where one was enough and the server wants another proof', async () => {
    const strict = await startSshd(
      ['AuthenticationMethods publickey,password', 'PasswordAuthentication yes', 'MaxAuthTries 2'],
      ['ed25519'],
    );
    try {
      const prompts = prompter(() => undefined);
      const identityFiles = [strangers[0]!, strict.identityFile, ...strangers.slice(1)];
      const error = await refusal(strict.target({ identityFiles }), { prompts });
      expect(prompts.questions).toMatchObject([{ kind: 'password' }]);
      expect(error.message).toContain('the server accepts: password');
    } finally {
      await strict.stop();
    }
  });

  test('are offered on where the server wants two', async () => {
    const strict = await startSshd(['AuthenticationMethods publickey,publickey'], ['ed25519']);
    try {
      await appendFile(join(strict.directory, 'authorized_keys'), await readFile(`${strangers[2]}.pub`));
      await works(strict.target({ identityFiles: [strict.identityFile, ...strangers] }));
    } finally {
      await strict.stop();
    }
  });

  test('of which the accepted one cannot sign make nobody type a password', async () => {
    const server = await serverWith({ methods: ['publickey', 'password'], password: 'hunter2' });
    const prompts = prompter(() => 'hunter2');
    const error = await refusal(server.target({ identityFiles: [...strangers, `${server.identityFile}.pub`] }), { prompts });
    expect([error.code, prompts.questions]).toEqual(['KEY_UNUSABLE', []]);
  });
});

describe('a login that asks for more than the password', () => {
  const code = "One-time password (OATH) for `admin': ";

  test('has a person answer the rest, anew each time', async () => {
    const server = await serverWith({ methods: ['keyboard-interactive'], questions: { 'Password: ': 'hunter2', [code]: '123456' } });
    const prompts = prompter(({ kind }) => (kind === 'password' ? 'hunter2' : '123456'));
    await works(server.target(), { prompts });
    await works(server.target(), { prompts });
    const answer = { kind: 'answer', subject: `admin@host-1 ${code.trim()}`, host: 'host-1' };
    expect(prompts.questions).toEqual([{ kind: 'password', subject: 'admin@host-1', host: 'host-1' }, answer, answer]);
  });

  test('as a second proof has another answer than the first, whatever it is called', async () => {
    const server = await serverWith({
      ...{ methods: ['password', 'keyboard-interactive'], all: true, password: 'hunter2' },
      questions: { 'Password: ': '123456' },
    });
    await works(server.target(), { prompts: prompter(({ kind }) => (kind === 'password' ? 'hunter2' : '123456')) });
  });

  test('is told nothing where the environment has only the password, and the refusal says what was asked', async () => {
    const server = await serverWith({ methods: ['keyboard-interactive'], questions: { [code]: '123456', 'Password: ': 'hunter2' } });
    const error = await refusal(server.target(), { prompts: fromEnvironment({ SLIPWAY_SSH_PASSWORD: 'hunter2' }) });
    expect(error.message).toContain(`could not answer the prompt "${code.replace(': ', '')}"`);
    expect(server.credentials).toEqual([]);
  });

  test('does not count against the password where the second question has no answer', async () => {
    const server = await serverWith({ methods: ['keyboard-interactive'], questions: { 'Password: ': 'hunter2', [code]: '123456' } });
    const prompts = fromEnvironment({ SLIPWAY_SSH_PASSWORD: 'hunter2' });
    for (const name of 'abcd')
      expect((await refusal(server.target({ name }), { prompts })).message).toMatch(/offered: \S+; could not answer the prompt/);
  });
});

test('the password of the environment is for hosts, and another one for jump hosts', async () => {
  const [jump, last] = [
    await serverWith({ methods: ['password'], password: 'of the jump host' }),
    await serverWith({ methods: ['password'], password: 'hunter2' }),
  ];
  const target = last.target({ jump: [jump.target({ name: 'jump' })] });
  const error = await refusal(target, { prompts: fromEnvironment({ SLIPWAY_SSH_PASSWORD: 'hunter2' }) });
  expect(error).toMatchObject({ code: 'AUTH_REFUSED', where: { host: 'jump' } });
  expect(jump.credentials).toEqual([]);
  await works(target, { prompts: fromEnvironment({ SLIPWAY_SSH_PASSWORD: 'hunter2', SLIPWAY_JUMP_PASSWORD: 'of the jump host' }) });
  expect([jump.credentials, last.credentials]).toEqual([['password of the jump host'], ['password hunter2']]);
});

describe('a host that cannot be reached', () => {
  test('because nothing listens is told at once', async () => {
    const error = await refusal(sshd.target({ port: await freePort() }));
    expect(error).toMatchObject({
      code: 'REMOTE_UNREACHABLE',
      category: 'unreachable',
      hint: expect.stringContaining('Nothing is listening'),
    });
  });

  test('because its name does not resolve', async () => {
    expect(await refusal(sshd.target({ address: 'no-such-host.invalid' }))).toMatchObject({ code: 'REMOTE_UNREACHABLE' });
  });

  test('because the login is interrupted', async () => {
    const stop = new AbortController();
    stop.abort();
    expect(await refusal(sshd.target(), { signal: stop.signal })).toMatchObject({ code: 'ABORTED', category: 'aborted' });
  });
});
