import { mkdtemp, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { packageRoot } from '../../../src/base/package-root.ts';
import { commands } from '../../../src/cli/commands/index.ts';
import { main } from '../../../src/cli/main.ts';
import { documents, schemaFileOf, schemaText, type DocumentKind } from '../../../src/cli/result/documents.ts';
import { documentIn } from '../../helpers/documents.ts';
import { fakeIo } from '../init/io.ts';

const kinds = Object.keys(documents) as DocumentKind[];

let directory: string;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'slipway-documents-'));
  await writeFile(join(directory, 'cluster.yaml'), 'spec: { hosts: [{ address: 10.0.0.1, roles: [control-plane, worker] }] }');
});
afterAll(() => rm(directory, { recursive: true }));

async function run(line: string): Promise<{ code: number; out: string; err: string }> {
  const io = fakeIo({ interactive: false, env: { XDG_STATE_HOME: directory, XDG_CACHE_HOME: directory } });
  const code = await main(line.replace('FILE', join(directory, 'cluster.yaml')).split(' '), io);
  return { code, out: io.out(), err: io.err() };
}

// Those that want hosts are held to their schemas wherever a test runs them on some: see labWith.
describe('what programs read', () => {
  test.each([
    ['validate -f FILE', 'Validation'],
    ['artifacts list -f FILE', 'ArtifactList'],
    ['explain network', 'Field'],
    ['logs', 'RunList'],
    ['version', 'Version'],
    ['validate -f missing.yaml', 'Error'],
    ['status --nonsense', 'Error'],
  ])('of %s is a %s, as its schema has it', async (line, kind) => {
    const { out } = await run(`${line} -o json`);
    expect(documentIn(out).kind).toBe(kind);
    expect(parse((await run(`${line} -o yaml`)).out)).toEqual(JSON.parse(out));
  });

  test.each(kinds)('%s has a fresh schema (npm run build && node test/generate.mjs)', async (kind) => {
    expect(await readFile(join(packageRoot(), schemaFileOf(kind)), 'utf8')).toBe(schemaText(kind));
  });

  test('is printed by some command, whatever has a schema', () => {
    expect(new Set(['Error', ...commands.flatMap(({ documents: printed = [] }) => printed)])).toEqual(new Set(kinds));
  });

  test('is not promised where there is none', async () => {
    const { code, err } = await run('kubeconfig -f FILE -o json');
    expect([code, err]).toEqual([3, expect.stringContaining("unknown option '-o'")]);
  });
});

test('with --quiet there is nothing but the result and errors', async () => {
  expect(await run('artifacts list -q -f FILE --arch amd64')).toMatchObject({ code: 0, err: '' });
  expect((await run('plan -q -f missing.yaml')).err).toContain('[CLUSTER_FILE_MISSING]');
});

test('a run that fails before it has events leaves none of the one before', async () => {
  const events = join(directory, 'events');
  await writeFile(events, '{"code":"run.finished","ok":true}\n', { mode: 0o644 });
  await run(`plan -f missing.yaml --events ${events}`);
  const { size, mode } = await stat(events);
  expect([size, mode & 0o777]).toEqual([0, 0o600]);
});
