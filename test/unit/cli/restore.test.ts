import { existsSync } from 'node:fs';
import { mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { memberOf, SNAPSHOT, writeBackup } from '../../../src/backup/archive.ts';
import { loadCluster } from '../../../src/config/load.ts';
import { DEFAULT_KUBERNETES_VERSION } from '../../../src/config/schema.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import * as verb from '../../../src/verbs/restore.ts';
import { stepOf } from '../../helpers/spelt.ts';
import { fakeIo } from '../init/io.ts';
import { contextOf } from '../phases/context.ts';

const restoreSnapshot = jest.fn<typeof verb.restoreSnapshot>();
jest.unstable_mockModule('../../../src/verbs/restore.ts', () => ({ ...verb, restoreSnapshot }));
const { main } = await import('../../../src/cli/main.ts');

const CLUSTER = `metadata: { name: demo }
spec:
  hosts: [{ name: cp-1, address: 192.0.2.1, roles: [control-plane] }]
`;
const OLDER = `${CLUSTER}  kubernetes: { version: 1.36.3 }\n`;

let directory: string;
const at = (name: string): string => join(directory, name);
beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'slipway-restore-'));
  restoreSnapshot.mockReset().mockResolvedValue({ kind: 'unchanged' });
});
afterEach(() => rm(directory, { recursive: true }));

/** Restores a backup of that version which has that cluster file; returns what was said. */
async function restored(
  kubernetes: string,
  text: string,
  { files = {}, args = [] }: { files?: Record<string, string>; args?: string[] } = {},
): Promise<string> {
  const identity = await generateX25519Identity();
  await writeFile(at('key'), identity);
  await writeBackup(at('backup'), {
    manifest: { cluster: 'demo', id: '0'.repeat(32), taken: '2026-12-18T03:00:00.000Z', kubernetes, etcd: '3.6.0' },
    members: Object.entries({
      [SNAPSHOT]: 'data',
      'cluster.yaml': text,
      ...files,
      'cluster.lock': '{"version":1,"artifacts":[]}',
      'state/inventory.json': JSON.stringify({ version: 1, cluster: 'demo', authorities: {}, secrets: {}, certificates: {} }),
    }).map(([name, content]) => memberOf(name, content)),
    lock: { recipients: [await identityToRecipient(identity)] },
  });
  const io = fakeIo({ interactive: false, env: { XDG_STATE_HOME: directory, XDG_CACHE_HOME: directory } });
  await main(['restore', at('backup'), '-f', at('cluster.yaml'), '--identity', at('key'), '--confirm', 'demo', ...args], io);
  return io.err();
}

test('a backup from the middle of an upgrade is refused the first time as the second, until its file has the version', async () => {
  expect(await restored('1.37.2', OLDER)).toMatch(/From the backup: .*cluster\.yaml[^]*BACKUP_OTHER_VERSION/);
  expect(restoreSnapshot).not.toHaveBeenCalled();
  await writeFile(at('cluster.yaml'), OLDER.replace('1.36.3', '1.37.2'));
  expect(await restored('1.37.2', OLDER)).toContain('demo is restored to its state');
});

test('the keys of an encrypted state directory are not written without a passphrase', async () => {
  expect(await restored('1.37.2', CLUSTER, { files: { 'state-encrypted': '' } })).toMatch(/PASSPHRASE_NEEDED[^]*SLIPWAY_STATE_PASSPHRASE/);
  expect([existsSync(at('demo.state')), existsSync(at('demo.state.restored'))]).toEqual([false, false]);
});

test('the second plan of a restore is shown', async () => {
  restoreSnapshot.mockImplementation(async ({ cluster }, { confirmRest }) => {
    const context = { ...contextOf(), cluster };
    const action = { kind: 'script', script: ':' } as const;
    const step = stepOf({ id: 'cp-1/p/file', host: 'cp-1', phase: 'p', summary: 'write it', reason: '', lane: 'main', action });
    const plan = { ...makePlan({ phases: [] }, context, {}), steps: [step] };
    expect(await confirmRest({ plan, context, diffs: {} })).toBe(true);
    return { kind: 'unchanged', pending: 2 };
  });
  expect(await restored('1.36.3', OLDER)).toMatch(/On cp-1:\n {2}~ write it[^]*2 more steps: run slipway apply/);
});

test('nothing comes back beside a cluster file of another version', async () => {
  await writeFile(at('cluster.yaml'), OLDER);
  expect(await restored('1.37.2', CLUSTER)).toContain('BACKUP_OTHER_VERSION');
  expect([existsSync(at('demo.state')), existsSync(at('cluster.lock'))]).toEqual([false, false]);
});

test('a cluster file without a version comes back with that of the backup, where the default is another by now', async () => {
  expect(await restored('1.36.3', CLUSTER)).toContain('demo is restored to its state');
  expect((await loadCluster(at('cluster.yaml'))).cluster.kubernetes.version).toBe('1.36.3');
  await rm(at('cluster.yaml'));
  await restored(DEFAULT_KUBERNETES_VERSION, CLUSTER);
  expect(await readFile(at('cluster.yaml'), 'utf8')).toBe(CLUSTER);
});

describe('what is fixed for the life of a cluster', () => {
  const withNetwork = (field: string): string => `${OLDER}  network: { ${field} }\n`;
  const EDITED = withNetwork('podCidr: 10.200.0.0/16');
  const fixed = {
    'network.podCidr': '10.244.0.0/16',
    'network.nodeCidrMaskSize': '24',
    'network.serviceCidr': '10.96.0.0/16',
    'network.clusterDomain': 'cluster.local',
    'network.flannel.store': 'kubernetes',
  };
  const files = { 'fixed.json': JSON.stringify(fixed) };

  test.each([
    ['podCidr: 10.200.0.0/16', 'podCidr is 10.200.0.0/16', '10.244.0.0/16'],
    ['nodeCidrMaskSize: 25', 'nodeCidrMaskSize is 25', '24'],
    ['serviceCidr: 10.97.0.0/16', 'serviceCidr is 10.97.0.0/16', '10.96.0.0/16'],
    ['clusterDomain: k8s.internal', 'clusterDomain is k8s.internal', 'cluster.local'],
    ['flannel: { store: etcd }', 'flannel.store is etcd', 'kubernetes'],
  ])('%s is refused before anything comes back', async (field, is, was) => {
    await writeFile(at('cluster.yaml'), withNetwork(field));
    expect(await restored('1.36.3', OLDER, { files })).toContain(
      `network.${is}, but the backed-up cluster was created with ${was} [FIELD_FIXED]`,
    );
    expect(restoreSnapshot).not.toHaveBeenCalled();
    expect(existsSync(at('demo.state'))).toBe(false);
  });

  test('what ran counts, not an edit in the cluster file of the backup', async () => {
    expect(await restored('1.36.3', EDITED, { files })).toMatch(/From the backup: [^]*was created with 10\.244\.0\.0\/16 \[FIELD_FIXED]/);
    await writeFile(at('cluster.yaml'), OLDER);
    expect(await restored('1.36.3', EDITED, { files })).toContain('demo is restored to its state');
  });

  test('the comparison can be skipped, and values that cannot be read do not block a restore', async () => {
    await writeFile(at('cluster.yaml'), EDITED);
    expect(await restored('1.36.3', OLDER, { files })).toContain('--skip-check fixed-fields');
    expect(await restored('1.36.3', OLDER, { files, args: ['--skip-check', 'fixed-fields'] })).toContain('demo is restored to its state');
    expect(await restored('1.36.3', OLDER, { files: { 'fixed.json': '[' } })).toContain('demo is restored to its state');
  });
});

test('the plan shows what changes in files', async () => {
  restoreSnapshot.mockImplementation(async ({ cluster }, { confirm }) => {
    const context = { ...contextOf(), cluster };
    const action = { kind: 'file', path: '/etc/etcd/etcd.yaml', mode: '0600', owner: 'root:root', content: { text: 'new' } } as const;
    const step = stepOf({ id: 'cp-1/p/file', host: 'cp-1', phase: 'p', summary: 'write it', reason: '', lane: 'main', action });
    const plan = { ...makePlan({ phases: [] }, context, {}), steps: [step] };
    await confirm({ plan, context, diffs: { [step.id]: '@@ -1 +1 @@\n-old line\n+new line' } });
    return { kind: 'unchanged' };
  });
  expect(await restored('1.36.3', OLDER)).toContain('+new line');
});

test('a file that cannot come back is not told of as if hosts had been changed', async () => {
  await symlink('cluster.lock', at('cluster.lock'));
  expect(await restored('1.37.2', CLUSTER)).toMatch(/CLUSTER_FILE_UNWRITABLE[^]*No host was changed/);
});
