import { exec } from 'node:child_process';
import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { isSlipwayError, type SlipwayError } from '../../../src/base/errors.ts';
import type { ConnectOptions } from '../../../src/remote/connect.ts';
import type { HostKeyQuestion, Prompts, Target } from '../../../src/remote/target.ts';
import { connect } from '../../helpers/connect.ts';
import { startSshServer, type SshServer } from '../../helpers/ssh-server.ts';

let server: SshServer;
let other: SshServer;
let directory: string;

beforeAll(async () => {
  server = await startSshServer({ hostKeyTypes: ['ecdsa', 'ed25519'], methods: ['password'], password: 'hunter2' });
  other = await startSshServer({ hostKeyTypes: ['ed25519', 'ecdsa'] });
});

afterAll(() => Promise.all([server.stop(), other.stop()]));

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'slipway-keys-'));
  server.credentials.length = 0;
});

afterEach(() => rm(directory, { recursive: true }));

/** A person who knows the password; the answer to host keys is given. */
function prompter(accept: boolean): Prompts & { questions: HostKeyQuestion[] } {
  const questions: HostKeyQuestion[] = [];
  return {
    questions,
    secret: async () => 'hunter2',
    hostKey: async (question) => {
      questions.push(question);
      return accept;
    },
  };
}

async function knownHosts(text: string): Promise<string> {
  const file = join(directory, 'known_hosts');
  await writeFile(file, text);
  return file;
}

/** A line for the server's address that holds the other server's key. */
function wrongLine(type: string): string {
  return `[127.0.0.1]:${server.port} ${other.hostKeyLines[type]!.split(' ').slice(1).join(' ')}`;
}

async function works(target: Target, options: ConnectOptions): Promise<void> {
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

describe('a known key', () => {
  test('is accepted without a question', async () => {
    const prompts = prompter(false);
    await works(server.target(), { prompts });
    expect(prompts.questions).toEqual([]);
  });

  test.each(['ed25519', 'ecdsa'])('of type %s alone is the one that the server is asked for', async (type) => {
    const file = await knownHosts(server.hostKeyLines[type]!);
    await works(server.target({ knownHosts: [file] }), { prompts: prompter(false) });
  });
});

describe.each<Target['hostKeys']>(['strict', 'accept-new'])('a changed key (%s)', (hostKeys) => {
  test('is refused before any password is sent, and the error says where it stands and how to remove it', async () => {
    const file = await knownHosts(`# first line\n${wrongLine('ed25519')}`);
    const prompts = prompter(true);
    const error = await refusal(server.target({ hostKeys, knownHosts: [file] }), { prompts });
    expect(error).toMatchObject({ code: 'HOST_KEY_CHANGED', category: 'unreachable', where: { host: 'host-1', file, line: 2 } });
    expect(error.hint).toContain(`ssh-keygen -R '[127.0.0.1]:${server.port}' -f ${file}`);
    expect(error.message).toMatch(/SHA256:\S+.*SHA256:\S+/);
    expect(server.credentials).toEqual([]);
    expect(prompts.questions).toEqual([]);
  });

  test('is refused also when the server has lost the type that is known', async () => {
    const file = await knownHosts(wrongLine('ecdsa'));
    const single = await startSshServer({ hostKeyTypes: ['ed25519'], methods: ['password'], password: 'hunter2' });
    await writeFile(file, wrongLine('ecdsa').replace(String(server.port), String(single.port)));
    expect(await refusal(single.target({ hostKeys, knownHosts: [file] }), { prompts: prompter(true) })).toMatchObject({
      code: 'HOST_KEY_CHANGED',
    });
    expect(single.credentials).toEqual([]);
    await single.stop();
  });
});

describe('an unknown key', () => {
  test('is refused when nobody can be asked, with its fingerprint', async () => {
    const error = await refusal(server.target({ knownHosts: [join(directory, 'none')] }));
    expect(error).toMatchObject({ code: 'HOST_KEY_UNKNOWN', category: 'unreachable' });
    expect(error.message).toMatch(/ssh-ed25519 SHA256:[A-Za-z0-9+/]{43}$/);
    expect(error.hint).toContain('ssh-keyscan');
    expect(server.credentials).toEqual([]);
  });

  test('is refused when the person says no, and nothing is recorded', async () => {
    const file = await knownHosts('');
    expect(await refusal(server.target({ knownHosts: [file] }), { prompts: prompter(false) })).toMatchObject({ code: 'HOST_KEY_UNKNOWN' });
    expect(await readFile(file, 'utf8')).toBe('');
    expect(server.credentials).toEqual([]);
  });

  test('is recorded when the person says yes, in a new file that is private', async () => {
    const file = join(directory, 'new', 'known_hosts');
    const prompts = prompter(true);
    await works(server.target({ knownHosts: [file] }), { prompts });
    expect(prompts.questions).toMatchObject([{ host: 'host-1', address: `[127.0.0.1]:${server.port}`, type: 'ssh-ed25519' }]);
    expect(await readFile(file, 'utf8')).toBe(server.hostKeyLines['ed25519']);
    expect((await stat(file)).mode & 0o777).toBe(0o600);
    expect((await stat(join(directory, 'new'))).mode & 0o777).toBe(0o700);
    await works(server.target({ knownHosts: [file] }), { prompts });
    expect(prompts.questions).toHaveLength(1);
  });

  test('is recorded on a line of its own although the last line has no end', async () => {
    const file = await knownHosts('# no line end');
    await works(server.target({ hostKeys: 'accept-new', knownHosts: [file] }), { prompts: prompter(false) });
    expect(await readFile(file, 'utf8')).toBe(`# no line end\n${server.hostKeyLines['ed25519']!}`);
  });

  test('is recorded by accept-new without a question', async () => {
    const file = join(directory, 'known_hosts');
    const prompts = prompter(false);
    await works(server.target({ hostKeys: 'accept-new', knownHosts: [file] }), { prompts });
    expect(prompts.questions).toEqual([]);
    expect(await readFile(file, 'utf8')).toBe(server.hostKeyLines['ed25519']);
  });

  test('that cannot be recorded is refused', async () => {
    await writeFile(join(directory, 'file'), '');
    const target = server.target({ hostKeys: 'accept-new', knownHosts: [join(directory, 'file', 'known_hosts')] });
    expect(await refusal(target, { prompts: prompter(true) })).toMatchObject({ code: 'HOST_KEY_NOT_RECORDED', category: 'usage' });
    expect(server.credentials).toEqual([]);
  });
});

describe('a question that is open for longer than the server waits', () => {
  /** The server hangs up on whoever waits (LoginGraceTime), for longer than all pauses between attempts. */
  async function late<T>(answer: T): Promise<T> {
    for (let i = 0; i < 10; i++) {
      server.dropAll();
      await delay(300);
    }
    return answer;
  }

  function slowPerson(accept: boolean): ReturnType<typeof prompter> {
    const quick = prompter(accept);
    return { ...quick, hostKey: (question) => quick.hostKey(question).then(late) };
  }

  test('is asked once, and the key is recorded once', async () => {
    const [file, prompts] = [await knownHosts(''), slowPerson(true)];
    await works(server.target({ knownHosts: [file] }), { prompts });
    expect(prompts.questions).toHaveLength(1);
    expect(await readFile(file, 'utf8')).toBe(server.hostKeyLines['ed25519']);
  });

  test('is asked once where no file keeps the key', async () => {
    const prompts = slowPerson(true);
    await works(server.target({ knownHosts: ['/dev/null'] }), { prompts });
    expect(prompts.questions).toHaveLength(1);
  });

  test('can be answered with no', async () => {
    const prompts = slowPerson(false);
    expect(await refusal(server.target({ knownHosts: [await knownHosts('')] }), { prompts })).toMatchObject({ code: 'HOST_KEY_UNKNOWN' });
    expect(prompts.questions).toHaveLength(1);
    expect(server.credentials).toEqual([]);
  });

  test('can be followed by a password that is as late', async () => {
    const prompts = { ...slowPerson(true), secret: () => late('hunter2') };
    await works(server.target({ knownHosts: [await knownHosts('')] }), { prompts });
  });

  test('does not hold up an interruption', async () => {
    const interruption = new AbortController();
    const hostKey = (): Promise<boolean> => {
      server.dropAll();
      setTimeout(() => interruption.abort(), 500);
      return new Promise(() => {});
    };
    const options = { prompts: { ...prompter(true), hostKey }, signal: interruption.signal };
    expect(await refusal(server.target({ knownHosts: [await knownHosts('')] }), options)).toMatchObject({ code: 'ABORTED' });
  });
});

test('a revoked key is refused although another line knows it', async () => {
  const line = server.hostKeyLines['ed25519']!;
  const file = await knownHosts(`${line}@revoked ${line}`);
  const error = await refusal(server.target({ knownHosts: [file], hostKeys: 'accept-new' }), { prompts: prompter(true) });
  expect(error).toMatchObject({ code: 'HOST_KEY_REVOKED', where: { file, line: 2 } });
  expect(server.credentials).toEqual([]);
});

test('with hostKeys off any key is accepted for a login with a key, nothing is recorded, and every connection warns', async () => {
  const file = await knownHosts(server.hostKeyLines['ed25519']!.replace(String(server.port), String(other.port)));
  const before = await readFile(file, 'utf8');
  const warnings: string[] = [];
  await works(other.target({ hostKeys: 'off', knownHosts: [file] }), {
    prompts: prompter(false),
    log: ({ level, message }) => void (level === 'warn' && warnings.push(message)),
  });
  expect(await readFile(file, 'utf8')).toBe(before);
  expect(warnings).toEqual([expect.stringContaining('not verified')]);
});

test.each(['password', 'keyboard-interactive'] as const)('with hostKeys off no %s login is tried, and nobody is asked', async (method) => {
  const unchecked = await startSshServer({ methods: [method], password: 'hunter2' });
  const asked: unknown[] = [];
  const prompts: Prompts = { secret: async (question) => void asked.push(question), hostKey: async () => false };
  const error = await refusal(unchecked.target({ hostKeys: 'off' }), { prompts });
  expect(error).toMatchObject({ code: 'PASSWORD_WITHHELD', category: 'unreachable', hint: expect.stringContaining('accept-new') });
  expect([asked, unchecked.credentials]).toEqual([[], []]);
  await unchecked.stop();
});

test('keys of several hosts recorded at the same time are all there', async () => {
  const file = join(directory, 'known_hosts');
  const servers = await Promise.all(Array.from({ length: 5 }, () => startSshServer()));
  const runners = await Promise.all(servers.map((one) => connect(one.target({ hostKeys: 'accept-new', knownHosts: [file] }))));
  await Promise.all(runners.map((runner) => runner.close()));
  const lines = (await readFile(file, 'utf8')).split('\n').filter(Boolean);
  expect(lines.sort()).toEqual(servers.map((one) => one.hostKeyLines['ed25519']!.trim()).sort());
  await Promise.all(servers.map((one) => one.stop()));
});

describe('a host with a HostKeyAlias', () => {
  const aliased = async (text: string): Promise<Target> => server.target({ hostKeyAlias: 'first', knownHosts: [await knownHosts(text)] });
  const asFirst = (line: string): string => line.replace(/^\S+/, 'first');

  test('is looked up by that alone, without its port', async () => {
    await works(await aliased(wrongLine('ed25519') + asFirst(server.hostKeyLines['ecdsa']!)), { prompts: prompter(false) });
    expect(await refusal(await aliased(server.hostKeyLines['ed25519']! + asFirst(wrongLine('ed25519'))))).toMatchObject({
      code: 'HOST_KEY_CHANGED',
      hint: expect.stringContaining('ssh-keygen -R first '),
    });
  });

  test('is asked about and recorded by it', async () => {
    const [target, prompts] = [await aliased(''), prompter(true)];
    await works(target, { prompts });
    expect(prompts.questions).toMatchObject([{ address: 'first' }]);
    expect(await readFile(target.knownHosts[0]!, 'utf8')).toMatch(/^first ssh-ed25519 \S+\n$/);
  });

  test('is known after the command of the hint', async () => {
    const target = await aliased('');
    const { hint } = await refusal(target);
    await promisify(exec)(hint!.slice(hint!.indexOf('ssh-keyscan')));
    expect(await readFile(target.knownHosts[0]!, 'utf8')).toMatch(/^(first .*\n)+$/);
    await works(target, { prompts: prompter(false) });
  });
});
