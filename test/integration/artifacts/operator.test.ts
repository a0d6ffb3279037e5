import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { remember } from '../../../src/artifacts/cache.ts';
import { createStore, type Store } from '../../../src/artifacts/store.ts';
import type { LockedArtifact } from '../../../src/artifacts/types.ts';
import { execute, type Outcome } from '../../../src/engine/execute.ts';
import { operator } from '../../../src/phases/context/operator.ts';
import { artifactOf } from '../../../src/phases/deliver-artifacts.ts';
import type { State } from '../../../src/pki/state.ts';
import { shellHost } from '../../helpers/shell-host.ts';
import { stepOf } from '../../helpers/spelt.ts';
import { contextOf } from '../../unit/phases/context.ts';
import { scratch, textSource } from './fixture.ts';

const context = contextOf();
const path = process.env['PATH'];
let directory: string;
let remove: () => Promise<void>;
let store: Store;
let artifacts: LockedArtifact[];

beforeEach(async () => {
  ({ path: directory, remove } = await scratch());
  store = createStore({ cacheDirectory: join(directory, 'cache'), source: textSource({ kubelet: 'binary '.repeat(500_000) }) });
  artifacts = await store.resolve(['kubelet', 'runc'].map((name) => artifactOf(context, context.cluster.hosts[0]!, name)));
});
afterEach(async () => {
  process.env['PATH'] = path;
  await remove();
});

/** What hosts with these commands are sent of an artifact. */
function sentTo(commands: readonly string[]) {
  const facts = Object.fromEntries(Object.entries(context.facts).map(([name, known]) => [name, { ...known, commands }]));
  const { materials } = operator({ context: { ...context, facts, lock: { version: 1, artifacts } }, store, state: {} as State });
  return (name: string, host = 'w-1') => materials.archive(name, '', host);
}

describe('a machine without zstd', () => {
  test('sends gzip, the same bytes to all hosts, and looks for zstd once for them', async () => {
    process.env['PATH'] = directory;
    const asked = jest.spyOn(store, 'archive');
    const sent = sentTo(['gzip', 'zstd']);
    const first = await sent('kubelet');
    expect(first.compression).toBe('gzip');
    expect(await sent('kubelet', 'cp-1')).toEqual(first);
    expect(asked.mock.calls.map(([, compression]) => compression)).toEqual(['zstd', 'gzip']);
    expect((await readdir(join(directory, 'cache', 'archives'))).filter((name) => name.includes('.zst'))).toEqual([]);
  });

  test('sends what was packed with it earlier as it is', async () => {
    await sentTo(['gzip', 'zstd'])('runc');
    process.env['PATH'] = directory;
    const both = await Promise.all(['kubelet', 'runc'].map((name) => sentTo(['gzip', 'zstd'])(name)));
    expect(both.map(({ compression }) => compression)).toEqual(['gzip', 'zstd']);
  });

  test('is told to install it for a host that has nothing else', async () => {
    process.env['PATH'] = directory;
    await expect(sentTo(['zstd'])('kubelet')).rejects.toMatchObject({ code: 'ARTIFACT_TOOL_MISSING' });
  });
});

test('an archive that has rotted in the cache fails one delivery, and is made anew for the next', async () => {
  const host = shellHost('w-1', { root: directory, run: 'r' });
  const action = { kind: 'artefact', name: 'kubelet', version: '1' } as const;
  const step = stepOf({ id: 'w-1/kubelet', host: 'w-1', phase: 'p', summary: 'deliver', reason: 'missing', lane: 'delivery', action });
  const newRun = () => operator({ context: { ...context, lock: { version: 1, artifacts } }, store, state: {} as State });
  const deliver = (): Promise<Outcome> =>
    execute(
      { digest: '', phases: [], steps: [step] },
      { ...newRun(), run: 'r', runner: async () => host, emit: () => {}, stop: new AbortController().signal, stopHost: () => {} },
    );
  const archive = await newRun().materials.archive('kubelet', '1', 'w-1');
  await writeFile(archive.path, Buffer.alloc(archive.size));
  // As a disk does it: size and times tell nothing.
  await remember(archive.path);

  expect((await deliver()).failures).toMatchObject([{ evidence: expect.stringContaining('checksum mismatch after the transfer') }]);
  expect(await deliver()).toMatchObject({ done: 1, failures: [] });
});
