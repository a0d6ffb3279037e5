import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { SlipwayError } from '../../../src/base/errors.ts';
import { etcdMembers } from '../../../src/components/topology.ts';
import type { EngineEvent } from '../../../src/engine/events.ts';
import * as engine from '../../../src/engine/pipeline.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { certificatesOf } from '../../../src/phases/issue-certificates.ts';
import { createCa } from '../../../src/pki/ca.ts';
import { readImportedCa } from '../../../src/pki/imported-ca.ts';
import { rotatedSecrets, stageOf, type Rotatable } from '../../../src/pki/rotation.ts';
import { openState, type State } from '../../../src/pki/state.ts';
import { unsigned } from '../../../src/pki/status.ts';
import { authorities } from '../../../src/pki/types.ts';
import type { OpenCluster } from '../../../src/verbs/open/cluster.ts';
import type { RotateOptions } from '../../../src/verbs/rotate.ts';
import type { VerbPipeline } from '../../../src/verbs/run.ts';
import { contextOf } from '../phases/context.ts';

const HOUR = 3_600_000;
const fresh = contextOf();
const host = fresh.cluster.hosts[0]!;
let root: string;
let state: State;
/** What each run has taken further. */
let runs: string[];
/** So many runs succeed; the next one ends when the state directory has its stage, and no host. */
let lasts: number;
let later: number;
/** Of the authority that signs until the rotation goes on. */
let lacksSignatures: boolean;
let asks: boolean;
/** What the hosts were told to run, with the stage of the encryption key at that time. */
let commands: string[];
let respond: () => Promise<{ code: number }>;
let warnings: EngineEvent[];

/** All that a run does to the state directory, without hosts. */
async function runPipeline(pipeline: VerbPipeline): Promise<unknown> {
  const gathered = await pipeline.gather();
  const rotating = [...gathered.context.intent.advancing];
  runs.push(rotating.map((name) => `${stageOf(state.inventory(), name)} ${name}`).join(', '));
  if (rotating.length === 0 && lacksSignatures) throw unsigned(['cp-1/etcd-peer']);
  if (asks && !(await pipeline.confirm({ steps: [] } as never, gathered))) return { kind: 'declined' };
  const makeShared = pipeline.operator(gathered).local['make-shared']!;
  if (rotating.length > 0) await makeShared({ authorities: [], documents: [], rotating }, undefined as never);
  if (lasts-- === 0) throw new Error('interrupted');
  await pipeline.record?.(gathered);
  return { kind: 'changed', hosts: [], done: 0 };
}
jest.unstable_mockModule('../../../src/engine/pipeline.ts', () => ({ ...engine, runPipeline }));
/** The next stage, as each copy on the hosts had it. */
const copied: string[] = [];
jest.unstable_mockModule('../../../src/verbs/state-copies.ts', () => ({
  keepers: () => [],
  copyState: async () => void copied.push(stageOf(state.inventory(), 'encryption-key')),
}));
const { rotate } = await import('../../../src/verbs/rotate.ts');
const { refuseDroppedKey } = await import('../../../src/verbs/host-snapshots.ts');

function rotated(options: Partial<RotateOptions>, cluster = fresh.cluster): ReturnType<typeof rotate> {
  const gather = async (): Promise<{ context: Context }> => ({ context: { ...fresh, inventory: state.inventory(), now: Date.now() } });
  const store = { here: async () => undefined };
  const open = {
    cluster,
    file: join(root, 'cluster.yaml'),
    state,
    store,
    gather,
    locate: () => ({}),
    emit: (event: EngineEvent) => event.code === 'warning' && warnings.push(event),
    runner: async (name: string) => ({
      run(script: string) {
        commands.push(`${name}, next stage ${stageOf(state.inventory(), 'encryption-key')}: ${script}`);
        return respond();
      },
    }),
  } as unknown as OpenCluster;
  [runs, commands, warnings] = [[], [], []];
  return rotate(open, { names: [], among: rotatedSecrets, confirm: async () => true, ...options });
}

async function interrupted(after: number, ...what: Parameters<typeof rotated>): Promise<void> {
  lasts = after;
  await expect(rotated(...what)).rejects.toThrow('interrupted');
}

/** An authority of this cluster comes to sign elsewhere. */
async function withoutKey(name: 'kubernetes' | 'etcd'): Promise<void> {
  const { certificatePem } = await createCa(name, { cluster: 'company', now: Date.now() });
  await state.installCa(name, await readImportedCa(name, { certificate: certificatePem }, Date.now()));
  for (let stage = 0; stage < 4; stage++) await state.advance(new Set([name]), new Map());
}

const generationOf = (name: Rotatable): number => state.inventory().secrets[name]!.generation;

beforeEach(async () => {
  const now = Date.now();
  [later, lasts, lacksSignatures, asks] = [0, Infinity, false, false];
  respond = async () => ({ code: 0 });
  jest.spyOn(Date, 'now').mockImplementation(() => now + later);
  root = await mkdtemp(join(tmpdir(), 'slipway-rotate-'));
  state = await openState(join(root, 'state'), { cluster: 'c' });
  for (const name of authorities) await state.createCa(name);
  for (const name of rotatedSecrets) await state.createSecret(name);
  for (const spec of certificatesOf(fresh, host)) await state.issue(host.name, spec);
});
afterEach(async () => {
  jest.restoreAllMocks();
  await state.close();
  await rm(root, { recursive: true });
});

describe('a rotation that was interrupted', () => {
  test('gives pods their time for new tokens from when the API servers have switched', async () => {
    await interrupted(2, { names: ['service-account.key'] });
    later = 72 * HOUR;
    const until = Date.now() + 25 * HOUR;
    expect(await rotated({})).toMatchObject({ acceptedUntil: until });
    later += 24 * HOUR;
    expect(await rotated({})).toMatchObject({ acceptedUntil: until });
    later += 2 * HOUR;
    expect(await rotated({})).toMatchObject({ acceptedUntil: undefined });
    expect([runs, generationOf('service-account.key')]).toEqual([['', 'drop service-account.key'], 2]);
  });

  test('has left its new key in the copy on the hosts', async () => {
    const { cluster } = contextOf('  backup: { recipients: [age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj] }');
    await interrupted(1, {}, cluster);
    expect(copied).toEqual(['add', 'use']);
  });

  test('still waits, once, for pods that would not believe the new authority', async () => {
    await withoutKey('kubernetes');
    const options = { names: ['kubernetes'], among: authorities } as const;
    await interrupted(1, options);
    expect([(await rotated(options)).waitsFor, runs]).toEqual(['pods', ['']]);
    expect([(await rotated(options)).waitsFor, runs]).toEqual([undefined, ['', 'use kubernetes', 'drop kubernetes']]);
  });
});

describe('after a rotation whose former key was never dropped', () => {
  beforeEach(async () => {
    await rotated({});
    later = 2000 * HOUR;
  });

  test('the same command drops it, and says that it has made nothing', async () => {
    expect(await rotated({})).toMatchObject({ resumed: ['service-account.key'] });
    expect(rotatedSecrets.map(generationOf)).toEqual([2, 2]);
  });

  test('--now leaves no key that was in use', async () => {
    expect(await rotated({ endTokens: true })).toMatchObject({ resumed: [], acceptedUntil: undefined });
    expect(rotatedSecrets.map(generationOf)).toEqual([3, 3]);
    expect(rotatedSecrets.map((name) => stageOf(state.inventory(), name))).toEqual(['add', 'add']);
  });
});

test('a snapshot from the middle of a rotation is refused once the former key is dropped, though it names the new one', async () => {
  const open = { cluster: fresh.cluster, state, runner: async () => ({ run: async () => ({ code: 0 }) }) } as unknown as OpenCluster;
  const snapshot = (): Parameters<typeof refuseDroppedKey>[1] => ({
    host: 'cp-1',
    path: '/s.db',
    taken: new Date(Date.now()).toISOString(),
  });
  const options = { names: ['encryption-key'] } as const;
  await interrupted(2, options);
  const middle = snapshot();
  await refuseDroppedKey(open, middle);
  later += HOUR;
  await rotated(options);
  const afterwards = snapshot();
  later += HOUR;
  await interrupted(2, options);
  await expect(refuseDroppedKey(open, middle)).rejects.toMatchObject({ code: 'RESTORE_KEY_DROPPED' });
  await refuseDroppedKey(open, afterwards);
});

describe('a new local snapshot', () => {
  const members = etcdMembers(fresh.cluster).map(({ name }) => name);
  const taken = members.map((name) => `${name}, next stage forget: systemctl restart slipway-snapshot.service`);

  test('is taken on every etcd member once the old encryption key is dropped, and for no other key', async () => {
    await rotated({});
    expect([commands, warnings]).toEqual([taken, []]);
    await rotated({ names: ['service-account.key'], endTokens: true });
    expect(commands).toEqual([]);
  });

  test('is taken by the next run after an interruption', async () => {
    respond = () => Promise.reject(new SlipwayError('interrupted', { code: 'ABORTED', category: 'aborted' }));
    await expect(rotated({ names: ['encryption-key'] })).rejects.toThrow('interrupted');
    respond = async () => ({ code: 0 });
    await rotated({});
    expect([commands, generationOf('encryption-key')]).toEqual([taken, 2]);
  });

  test.each([
    ['the service fails', async () => ({ code: 1 })],
    ['the host is lost', () => Promise.reject(new SlipwayError('lost', { code: 'REMOTE_CONNECTION_LOST', category: 'unreachable' }))],
  ])('is a warning with the command to run when %s', async (_, failing) => {
    respond = failing;
    expect((await rotated({})).finish.kind).toBe('changed');
    expect(stageOf(state.inventory(), 'encryption-key')).toBe('add');
    expect(warnings).toMatchObject(
      members.map((name) => ({ host: name, hint: expect.stringContaining('systemctl start slipway-snapshot.service') })),
    );
  });
});

describe('with a file of the user’s in the place of a key', () => {
  const withFlags = (flags: string): Context['cluster'] => contextOf(`  components: { kube-apiserver: { args: { ${flags} } } }`).cluster;
  const kms = 'encryption-provider-config: /etc/own/kms.yaml';

  test.each<[string, Rotatable[]]>([
    [kms, ['encryption-key']],
    ['service-account-key-file: /etc/own/sa.pub', ['service-account.key']],
    [`${kms}, service-account-signing-key-file: /etc/own/sa.key`, []],
  ])('%s: its rotation is refused', async (flags, names) => {
    await expect(rotated({ names }, withFlags(flags))).rejects.toMatchObject({ code: 'ROTATION_NOT_OURS' });
    expect(runs).toEqual([]);
  });

  test('the other key is rotated alone', async () => {
    await rotated({ endTokens: true }, withFlags(`${kms}, service-account-key-file: /etc/kubernetes/pki/service-account.pub`));
    expect(rotatedSecrets.map(generationOf)).toEqual([2, 1]);
  });

  test('a snapshot need not name our key', async () => {
    const open = { cluster: withFlags(kms), state, runner: async () => ({ run: async () => ({ code: 1 }) }) } as unknown as OpenCluster;
    await expect(refuseDroppedKey(open, { host: 'cp-1', path: '/s.db', taken: new Date().toISOString() })).resolves.toBeUndefined();
  });
});

describe('an authority is replaced without a certificate of its own', () => {
  const options = { names: ['etcd'], among: authorities } as const;

  test('when it has ended, and does not vouch for the next', async () => {
    later = 3651 * 24 * HOUR;
    await rotated(options);
    expect(runs).toEqual(['use etcd', 'drop etcd']);
    expect(state.inventory().authorities.etcd).not.toHaveProperty('bridgeSha256');
  });

  test.each([
    ['says no', async () => false],
    ['cannot be asked', () => Promise.reject(new Error('no terminal'))],
  ])('but not when the operator %s', async (_, confirm) => {
    await state.secretDocument('etcd-client-ca.crt', () => 'of before');
    const kept = async (): Promise<unknown> => [await state.files(), (await readdir(state.directory, { recursive: true })).sort()];
    const before = await kept();
    [later, asks] = [3651 * 24 * HOUR, true];
    await rotated({ ...options, confirm }).catch((error: Error) => expect(error.message).toBe('no terminal'));
    expect([runs, await kept(), stageOf(state.inventory(), 'etcd')]).toEqual([['use etcd'], before, 'add']);
  });

  test('when it signs elsewhere, and is not asked any more', async () => {
    await withoutKey('etcd');
    await interrupted(1, options);
    lacksSignatures = true;
    await rotated(options);
    // With all hosts, and without those that are bare.
    expect(runs).toEqual(['', '', 'use etcd', 'drop etcd']);
  });
});

test('an authority that was given is left alone unless it is named, and that is told', async () => {
  await withoutKey('etcd');
  await interrupted(1, { among: authorities });
  expect(await rotated({ among: authorities })).toMatchObject({ spared: ['etcd'] });
  expect(state.inventory().authorities.etcd).toHaveProperty('ca');
  expect(await rotated({ names: ['etcd'], among: authorities })).toMatchObject({ spared: [] });
});
