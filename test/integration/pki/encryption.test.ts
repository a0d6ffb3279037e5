import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp, mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { main } from '../../../src/cli/main.ts';
import { openState, type State } from '../../../src/pki/state.ts';
import { decryptState, encryptState, openAnyState } from '../../../src/verbs/open/state.ts';
import { fakeIo } from '../../unit/init/io.ts';
import './cheap-passphrases.mjs';
import { compileRooms } from './compile.ts';

const PASSPHRASE = 'correct horse battery staple';
const passphrase = async (): Promise<string> => PASSPHRASE;
const PRIVATE = ['authorities/kubernetes.1.key', 'secrets/encryption-key.1'];

let parent: string;
let plain: string;
let contents: Map<string, Buffer>;
beforeAll(async () => {
  parent = await mkdtemp(join(tmpdir(), 'slipway-encryption-'));
  plain = join(parent, 'plain', 'prod.state');
  await mkdir(join(parent, 'plain'));
  contents = await using(await openState(plain, { cluster: 'prod' }), async (state) => {
    await state.createCa('kubernetes');
    await state.createSecret('encryption-key');
    return state.files();
  });
});
afterAll(() => rm(parent, { recursive: true }));

async function using<T>(state: State, work: (state: State) => Promise<T>): Promise<T> {
  try {
    return await work(state);
  } finally {
    await state.close();
  }
}

/** A copy of the directory beside a cluster file whose only host is nowhere. */
async function copy(name: string): Promise<string> {
  const directory = join(parent, name, 'prod.state');
  await cp(plain, directory, { recursive: true });
  const host = '{ address: 127.0.0.1, privateAddress: 10.0.0.1, roles: [control-plane], ssh: { port: 1 } }';
  await writeFile(join(parent, name, 'cluster.yaml'), `metadata: { name: prod }\nspec: { hosts: [${host}] }\n`);
  return directory;
}

/** The private files that lie in the clear, whatever they are called. */
async function inTheClear(directory: string): Promise<string[]> {
  const names = await readdir(directory, { recursive: true, withFileTypes: true });
  const secrets = PRIVATE.map((name) => contents.get(name)!);
  const found: string[] = [];
  for (const entry of names) {
    const path = join(entry.parentPath, entry.name);
    if (!entry.isFile()) continue;
    const bytes = await readFile(path);
    if (secrets.some((secret) => bytes.includes(secret))) found.push(path.slice(directory.length + 1));
  }
  return found.sort();
}

describe('an encrypted state directory', () => {
  const slipway = async (name: string, words: readonly string[], secrets: Record<string, string>, env: Record<string, string> = {}) => {
    const io = fakeIo({ interactive: false, env: { HOME: parent, XDG_STATE_HOME: parent, XDG_CACHE_HOME: parent, ...env } });
    const code = await main([...words, '-f', join(parent, name, 'cluster.yaml')], { ...io, secrets });
    return { code, out: io.out(), err: io.err() };
  };

  test('opens with its passphrase for every command, and before any host is asked', async () => {
    const directory = await copy('commands');
    expect(await inTheClear(directory)).toEqual(PRIVATE);
    const right = { SLIPWAY_STATE_PASSPHRASE: PASSPHRASE };
    expect(await slipway('commands', ['state', 'encrypt'], right)).toMatchObject({
      code: 0,
      err: expect.stringContaining('are encrypted'),
    });
    expect(await inTheClear(directory)).toEqual([]);
    const file = join(parent, 'passphrase');
    await writeFile(file, `${PASSPHRASE}\n`);
    const made = await slipway('commands', ['kubeconfig'], {}, { SLIPWAY_STATE_PASSPHRASE_FILE: file });
    expect(made).toMatchObject({ code: 0, out: expect.stringContaining('client-key-data') });
    const wrong = await slipway('commands', ['status'], { SLIPWAY_STATE_PASSPHRASE: 'another' });
    expect(wrong).toMatchObject({ code: 3, err: expect.stringContaining('[STATE_PASSPHRASE_WRONG]') });
    expect(wrong.err).not.toContain('127.0.0.1');
    expect(await slipway('commands', ['status'], {})).toMatchObject({ code: 3, err: expect.stringContaining('SLIPWAY_STATE_PASSPHRASE') });
    expect(await slipway('commands', ['state', 'decrypt'], right)).toMatchObject({ code: 0 });
    expect((await readdir(directory, { recursive: true })).sort()).toEqual((await readdir(plain, { recursive: true })).sort());
  });

  test('gets new keys in no other form, and is read by nobody who opened it before', async () => {
    const directory = await copy('changes');
    const before = await openState(directory, { cluster: 'prod' });
    await encryptState(directory, { cluster: 'prod', passphrase });
    await expect(before.createSecret('service-account.key')).rejects.toMatchObject({ code: 'STATE_CHANGED' });
    await before.close();
    await using(await openAnyState(directory, { cluster: 'prod', passphrase }), async (state) => {
      await state.createSecret('service-account.key');
      expect((await state.secretBytes('service-account.key')).toString()).toContain('PRIVATE KEY');
      await state.advance(new Set(['encryption-key']), new Map());
    });
    const names = (await readdir(join(directory, 'secrets'))).sort();
    expect(names).toEqual(['encryption-key.1.age', 'encryption-key.2.age', 'service-account.key.1.age']);
  });
});

test('a directory whose encryption or decryption was killed has all of it, and the next run ends what was begun', async () => {
  const rooms = join(parent, 'rooms');
  await mkdir(rooms);
  await compileRooms(['base', 'formats', 'engine', 'pki', 'backup'], rooms);
  const encrypted = await copy('encrypted');
  await encryptState(encrypted, { cluster: 'prod', passphrase });
  const run = async (mode: string, directory: string, killAt: number): Promise<boolean> => {
    const child = spawn(process.execPath, [join(import.meta.dirname, 'writer.mjs'), rooms, directory, mode, String(killAt)], {
      env: { ...process.env, PASSPHRASE },
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    const [, signal] = (await once(child, 'close')) as [number | null, string | null];
    return signal === 'SIGKILL';
  };
  // In the middle of the first file, and of a later one.
  for (const { mode, from, points } of [
    { mode: 'encrypt', from: plain, points: [25, 31] },
    { mode: 'decrypt', from: encrypted, points: [18, 24] },
  ]) {
    for (const killAt of points) {
      const directory = join(parent, `${mode}-${killAt}`, 'prod.state');
      await cp(from, directory, { recursive: true });
      expect({ mode, killAt, killed: await run(mode, directory, killAt) }).toEqual({ mode, killAt, killed: true });
      await using(await openAnyState(directory, { cluster: 'prod', passphrase }), async (state) => {
        expect(await state.files()).toEqual(contents);
        await state.lock();
      });
      expect({ mode, killAt, clear: await inTheClear(directory) }).toEqual({ mode, killAt, clear: [] });
    }
  }
  await decryptState(encrypted, { cluster: 'prod', passphrase });
  expect(await inTheClear(encrypted)).toEqual(PRIVATE);
});
