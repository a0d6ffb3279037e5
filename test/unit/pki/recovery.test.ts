import { X509Certificate } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import type { Store } from '../../../src/artifacts/store.ts';
import { advance, operator } from '../../../src/phases/context/operator.ts';
import { DOCUMENTS } from '../../../src/phases/issue-certificates.ts';
import type { HostCopy } from '../../../src/pki/host-copies.ts';
import { recoveredFiles } from '../../../src/pki/recovery.ts';
import { beingRecovered, rotatedSecrets, stageOf, stagesTaken, type Rotatable } from '../../../src/pki/rotation.ts';
import { openState, type State } from '../../../src/pki/state.ts';
import { authorities } from '../../../src/pki/types.ts';
import { contextOf } from '../phases/context.ts';
import { spec } from './specs.ts';

const context = contextOf();
const ID = '0123456789abcdef0123456789abcdef';
const REFS = [
  ...['authority:kubernetes', 'authority:etcd', 'authority:front-proxy', 'authority-key:kubelet-client'],
  ...DOCUMENTS.filter((name) => name !== 'cluster-id').map((name) => `document:${name}`),
];

let root: string;
let opened: State[];
let lost: State;

async function newState(): Promise<State> {
  const state = await openState(join(root, String(opened.length)), { cluster: 'c' });
  opened.push(state);
  return state;
}

async function installedState(): Promise<State> {
  const state = await newState();
  await operator({ context, state, store: {} as Store }).local['make-shared']!({ authorities, documents: DOCUMENTS }, undefined as never);
  return state;
}

/** What a control plane has from this state directory. */
async function onHost(state: State, host = 'cp-1'): Promise<(HostCopy & { ref: string })[]> {
  const { materials } = operator({ context, state, store: {} as Store });
  return Promise.all(REFS.map(async (ref) => ({ ref, host, path: ref, text: String(await materials.bytes(ref)) })));
}

async function recovered(found: readonly (HostCopy & { ref: string })[]): Promise<State> {
  const copies = new Map(REFS.map((ref) => [ref, found.filter((copy) => copy.ref === ref)]));
  const state = await newState();
  await state.putBack(recoveredFiles({ copies, cluster: 'c', id: ID, stages: stagesTaken(lost.inventory()), now: Date.now() }));
  // Opening it again checks every file against the inventory.
  await openState(state.directory, { cluster: 'c' });
  return state;
}

async function rotate(state: State, names: readonly Rotatable[], stages: number): Promise<void> {
  for (let stage = 0; stage < stages; stage++) await advance(new Set(names), { context, state });
}

beforeEach(async () => {
  opened = [];
  root = await mkdtemp(join(tmpdir(), 'slipway-recovery-'));
  lost = await installedState();
});
afterEach(async () => {
  for (const state of opened) await state.close();
  await rm(root, { recursive: true });
});

test.each([0, 1, 2, 3, 4, 6])(
  'after %i rotation stages, hosts would get the files that they have, and accept the directory',
  async (stages) => {
    await rotate(lost, [...authorities, ...rotatedSecrets], stages);
    const found = await onHost(lost);
    const state = await recovered(found);
    expect(await onHost(state)).toEqual(found);
    expect(stagesTaken(state.inventory())).toBeGreaterThanOrEqual(stagesTaken(lost.inventory()));
    expect(beingRecovered(state.inventory())).toEqual(authorities);
  },
);

test('a key rotation that was under way can be finished with the same keys', async () => {
  await rotate(lost, rotatedSecrets, 2);
  const state = await recovered(await onHost(lost));
  expect(rotatedSecrets.map((name) => stageOf(state.inventory(), name))).toEqual(['drop', 'drop']);
  for (const each of [lost, state]) await rotate(each, rotatedSecrets, 1);
  expect(await onHost(state)).toEqual(await onHost(lost));
});

test('hosts at different stages and a damaged host yield every key that is in use', async () => {
  const behind = await onHost(lost, 'cp-2');
  const damaged = behind.map((copy) => ({ ...copy, host: 'cp-3', text: copy.text.slice(0, 40) }));
  await rotate(lost, [...authorities, ...rotatedSecrets], 1);
  const ahead = await onHost(lost);
  expect(await onHost(await recovered([...damaged, ...behind, ...ahead]))).toEqual(ahead);
});

test('conflicting encryption keys are refused, and so is a missing one', async () => {
  const ref = 'document:encryption-config.yaml';
  const found = await onHost(lost);
  const other = (await onHost(await installedState(), 'cp-2')).filter((copy) => copy.ref === ref);
  await expect(recovered([...found, ...other])).rejects.toMatchObject({
    code: 'RECOVERY_KEYS_DIFFER',
    message: expect.stringContaining('cp-2'),
  });
  await expect(recovered(found.filter((copy) => copy.ref !== ref))).rejects.toMatchObject({ code: 'RECOVERY_KEYS_MISSING' });
});

test('the successor of a lost CA signs as soon as it exists, and nothing of the old CAs is left after the rotation', async () => {
  const state = await recovered(await onHost(lost));
  await expect(state.issue('cp-1', spec())).rejects.toMatchObject({ code: 'RECOVERY_UNFINISHED' });
  await rotate(state, authorities, 1);
  const early = new X509Certificate((await state.issue('cp-1', spec())).certificatePem);
  await rotate(state, authorities, 3);
  expect(early.verify(new X509Certificate(await state.signingCertificate('kubernetes')).publicKey)).toBe(true);
  expect(beingRecovered(state.inventory())).toEqual([]);
  for (const name of authorities) expect(await state.caCertificate(name)).not.toContain(await lost.caCertificate(name));
});
