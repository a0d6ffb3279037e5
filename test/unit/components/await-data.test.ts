import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { loadTemplates } from '../../../src/verbs/open/templates.ts';

let root: string;
let script: string;

beforeEach(async () => {
  root = await mkdtemp(join(tmpdir(), 'await-data-'));
  await mkdir(join(root, 'data'));
  script = loadTemplates()('etcd/await-data.sh.hbs', { data: join(root, 'data'), marker: join(root, 'served') });
});
afterEach(() => rm(root, { recursive: true }));

const [DATABASE, LOG] = ['snap/db', 'wal/0-0.wal'];

async function put(files: readonly string[]): Promise<void> {
  for (const path of files.map((file) => join(root, 'data/member', file))) {
    await mkdir(dirname(path), { recursive: true });
    await writeFile(path, 'bytes');
  }
}

test('etcd starts without data for the first time', async () => {
  await expect(promisify(execFile)('sh', ['-c', script])).resolves.toMatchObject({ stdout: '' });
});

test.each([
  ['all its data', [], /^Error: \S+ has lost its etcd data/],
  ['its log', [DATABASE, 'wal/0.tmp'], /^Error: the database or the write-ahead log/],
  ['its database', [LOG], /^Error: the database or the write-ahead log/],
])('an etcd that has served waits for %s', async (_, left, complaint) => {
  await writeFile(join(root, 'served'), '');
  await put(left);
  const waiting = spawn('sh', ['-c', script], { stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(waiting, 'exit');
  const [said] = (await once(waiting.stdout, 'data')) as [Buffer];
  await put([DATABASE, LOG]);
  expect(said.toString()).toMatch(complaint);
  expect(await ended).toEqual([0, null]);
});
