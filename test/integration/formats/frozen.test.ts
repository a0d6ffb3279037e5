// Opens what earlier commits wrote: see test/fixtures/formats/README.md.
import { mkdir, mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { verifyBundleFile } from '../../../src/artifacts/bundle-file.ts';
import { bundleSource } from '../../../src/artifacts/bundle.ts';
import { formatLock, readLock } from '../../../src/artifacts/lock-file.ts';
import { createStore } from '../../../src/artifacts/store.ts';
import { readBackup, SNAPSHOT } from '../../../src/backup/archive.ts';
import { sha256Of } from '../../../src/base/digest.ts';
import { packageRoot } from '../../../src/base/package-root.ts';
import { loadCluster } from '../../../src/config/load.ts';
import { inspectScript, parseState, VAR } from '../../../src/engine/state.ts';
import { parseFacts } from '../../../src/facts/parse.ts';
import { factsScript } from '../../../src/facts/script.ts';
import { INSTALLED_PROBE } from '../../../src/phases/reset/scripts.ts';
import { openAnyState } from '../../../src/verbs/open/state.ts';

const scratch = await mkdtemp(join(tmpdir(), 'slipway-formats-'));
afterAll(() => rm(scratch, { recursive: true, force: true }));

const fixture = (commit: string, name: string): string => join(packageRoot(), 'test/fixtures/formats', commit, name);

async function unpacked(commit: string, name: string): Promise<string> {
  const directory = await mkdtemp(join(scratch, `${commit}-`));
  await execa('tar', ['-xzf', fixture(commit, name), '-C', directory]);
  return directory;
}

const openFixtureState = async (directory: string) =>
  openAnyState(directory, { cluster: 'fixture', passphrase: async () => 'throw-away fixture passphrase' });

describe.each([
  ['dcc32a10', '1.36.3'],
  ['6b6f7f8f', '1.37.3'],
])('written by commit %s,', (commit, kubernetes) => {
  test('the cluster file loads', async () => {
    const { cluster } = await loadCluster(fixture(commit, 'cluster.yaml'));
    expect(cluster).toMatchObject({ name: 'fixture', kubernetes: { version: kubernetes } });
    expect(cluster.hosts.map(({ address }) => address)).toEqual(['192.0.2.11', '192.0.2.12', '192.0.2.13', '192.0.2.14']);
  });

  test('the lock is read whole', async () => {
    const path = fixture(commit, 'cluster.lock');
    expect(formatLock(await readLock(path))).toBe(await readFile(path, 'utf8'));
  });

  test('the bundle gives every file of that lock', async () => {
    const [path, lockPath] = [fixture(commit, 'cluster.bundle'), fixture(commit, 'cluster.lock')];
    const { artifacts } = await readLock(lockPath);
    expect((await verifyBundleFile(path)).artifacts).toEqual(artifacts);
    const cacheDirectory = join(scratch, `${commit}-cache`);
    await mkdir(cacheDirectory, { mode: 0o700 });
    const store = createStore({ cacheDirectory, source: bundleSource(path), lockPath, lockedOnly: true });
    await store.resolve(artifacts.map(({ files, ...artifact }) => ({ ...artifact, files: Object.keys(files) })));
    for (const locked of artifacts)
      for (const file of Object.keys(locked.files))
        expect(await readFile(await store.path(locked, file), 'utf8')).toBe(`${file} ${locked.version}\n`);
  });

  test('the state directory opens with its whole inventory and its keys', async () => {
    const directory = await unpacked(commit, 'state.tar.gz');
    const state = await openFixtureState(directory);
    expect(JSON.parse(await readFile(join(directory, 'inventory.json'), 'utf8'))).toEqual({
      version: 1,
      cluster: 'fixture',
      ...state.inventory(),
    });
    expect(await state.caKey('kubernetes')).toContain('PRIVATE KEY');
    expect(await state.secretBytes('encryption-key')).not.toHaveLength(0);
  });

  test('the records on a host are read', async () => {
    const records = await unpacked(commit, 'host.tar.gz');
    const onHost = async (script: string) => {
      const input = `mount -t tmpfs tmpfs /var/lib; cp -a ${records} ${VAR}\n${script}`;
      return (await execa('unshare', ['--mount', 'sh'], { input })).stdout;
    };
    const facts = parseFacts(await onHost(factsScript({ peers: [] })), Date.now(), 'cp-1');
    expect(facts).toMatchObject({ recordsVersion: 1, cluster: { name: 'fixture', host: 'cp-1' } });
    const nothing = { roots: [], directories: [], units: [], users: [], sysctls: [], questions: {} };
    const state = parseState(await onHost(inspectScript({ ...nothing, probes: { ours: INSTALLED_PROBE.script } })), []);
    expect(state.probes['ours']).toContain(`path ${VAR}/owned`);
    expect(state.recorded).toHaveProperty(['cp-1/etcd/unit']);
  });
});

test('a cluster file of commit dcc32a10 may still name a source for an artifact that was retired since', async () => {
  const { cluster } = await loadCluster(fixture('dcc32a10', 'overrides.yaml'));
  expect(cluster.artifacts.overrides).toEqual({ runc: 'go' });
});

describe('written by commit 6b6f7f8f,', () => {
  test('the encrypted state directory has the same keys as the plain one', async () => {
    const [plain, encrypted] = await Promise.all(
      ['state.tar.gz', 'state-encrypted.tar.gz'].map(async (name) => (await openFixtureState(await unpacked('6b6f7f8f', name))).files()),
    );
    expect(encrypted).toEqual(plain);
  });

  test.each(['manual.backup', 'scheduled.backup'])('%s has the snapshot, the cluster file and the state directory', async (name) => {
    const identities = [(await readFile(fixture('6b6f7f8f', 'backup-identity.txt'), 'utf8')).trim()];
    const backup = await readBackup(fixture('6b6f7f8f', name), { identities });
    expect([...backup.files.keys()]).toEqual(
      expect.arrayContaining(['cluster.yaml', 'cluster.lock', 'fixed.json', 'state/inventory.json']),
    );
    const chunks = [];
    for await (const chunk of backup.snapshot()) chunks.push(chunk);
    expect(sha256Of(Buffer.concat(chunks))).toBe(backup.manifest.files.find((file) => file.name === SNAPSHOT)!.sha256);
  });
});
