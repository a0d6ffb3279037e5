import { describe, expect, test } from '@jest/globals';
import { remove } from '../../../playbooks/remove.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { emptyState } from '../../../src/engine/state.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { refuseLiveNodes } from '../../../src/checks/guards/live-nodes.ts';
import { readLocalData, refuseStrandingData } from '../../../src/checks/guards/local-data.ts';
import { NODES_PROBE } from '../../../src/view/nodes.ts';
import { nodesProbe } from '../../helpers/node-lines.ts';
import { scriptedHost } from '../../helpers/scripted-host.ts';
import { contextOf } from '../phases/context.ts';

const page = (items: readonly object[], next?: string): string => JSON.stringify({ metadata: { continue: next }, items });

/** w-2 is to be removed. All nodes are in zone a. */
function removing(ready = 'True', nodes = ['cp-1', 'w-1', 'w-2']): Context {
  const lines = nodes.flatMap((name) => [`ready ${name} ${ready}`, `label ${name} kubernetes.io/hostname=${name}`, `label ${name} zone=a`]);
  return {
    ...contextOf(),
    observer: 'cp-1',
    limit: ['w-2'],
    states: { 'cp-1': { ...emptyState, probes: { [NODES_PROBE.name]: nodesProbe(lines.join('\n')) } } },
  };
}

describe('removing a node with volumes', () => {
  const on = (value: string, key = 'kubernetes.io/hostname'): object => ({
    nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions: [{ key, operator: 'In', values: [value] }] }] } },
  });
  const volume = (spec: object, phase = 'Bound'): object => ({
    metadata: { name: 'disk' },
    spec: { claimRef: { namespace: 'shop', name: 'db-0-data' }, persistentVolumeReclaimPolicy: 'Retain', ...spec },
    status: { phase },
  });
  const pod = (...volumes: object[]): object => ({ metadata: { namespace: 'shop', name: 'db-0' }, spec: { nodeName: 'w-2', volumes } });
  const CLAIM = { name: 'data', persistentVolumeClaim: { claimName: 'db-0-data' } };

  /** The volume is on the second page of its list. */
  async function read(stored: object, pods = [pod(CLAIM)], context = removing()): Promise<Context> {
    const host = scriptedHost('cp-1')
      .on(/persistentvolumes.*continue=more/, page([stored]))
      .on('persistentvolumes', page([], 'more'))
      .on('spec.nodeName%3Dw-2', page(pods));
    return { ...context, intent: { verb: 'remove', localData: await readLocalData(context, { runner: async () => host }) } };
  }
  const stepsOf = (context: Context) => makePlan(remove({ dead: false, force: false, timeout: 300 }), context, context.states).steps;
  const deletions = (context: Context): string[] => stepsOf(context).flatMap(({ deletes = [] }) => deletes.map(({ what }) => what));

  test.each<[string, object, string]>([
    ['a local volume', volume({ local: {}, ...on('w-2') }), 'claim shop/db-0-data, used by pod shop/db-0'],
    ['a CSI volume of that node', volume({ csi: {}, ...on('w-2') }), 'claim shop/db-0-data, used by pod shop/db-0'],
    ['a hostPath volume without node affinity', volume({ hostPath: {} }), 'claim shop/db-0-data, used by pod shop/db-0'],
    ['a retained volume', volume({ local: {}, ...on('w-2') }, 'Released'), 'released and retained'],
  ])('is refused for %s, unless --delete-data is given', async (_, stored, use) => {
    const context = await read(stored);
    expect(() => refuseStrandingData(context)).toThrow(
      expect.objectContaining({ code: 'REMOVE_STRANDS_DATA', category: 'refused', evidence: `PersistentVolume disk on w-2: ${use}` }),
    );
    expect(() => refuseStrandingData({ ...context, deleteData: true })).not.toThrow();
    expect(deletions({ ...context, deleteData: true })).toEqual([expect.stringContaining('PersistentVolume disk')]);
  });

  test.each<[string, object]>([
    ['a network volume', volume({ nfs: {} })],
    ['a disk that other nodes of the zone can attach', volume({ csi: {}, ...on('a', 'zone') })],
    ['an unused local volume', volume({ local: {}, ...on('w-2') }, 'Available')],
  ])('is allowed with %s', async (_, stored) => {
    expect((await read(stored)).intent.localData).toEqual([]);
  });

  test('is allowed with a local volume of another node', async () => {
    expect((await read(volume({ local: {}, ...on('w-1') }), [])).intent.localData).toEqual([]);
  });

  test('is refused when no pod uses the volume, also after the Node object was deleted', async () => {
    const context = await read(volume({ local: {}, ...on('w-2') }), [], removing('True', ['cp-1', 'w-1']));
    expect(() => refuseStrandingData(context)).toThrow('would strand the data of 1 local volume');
  });

  test('never deletes the claim that a released volume once had: the name may belong to a new one', async () => {
    const context = await read(volume({ local: {}, ...on('w-2') }, 'Released'));
    expect(JSON.stringify(stepsOf({ ...context, deleteData: true }))).not.toContain('db-0-data');
  });

  test('names emptyDir and ephemeral volumes in the plan, and is not refused for them', async () => {
    const volumes = [
      { name: 'cache', emptyDir: {} },
      { name: 'shm', emptyDir: { medium: 'Memory' } },
      { name: 'data', ephemeral: {} },
    ];
    const context = await read(volume({ local: {}, ...on('w-2') }), [pod(...volumes)]);
    expect(() => refuseStrandingData(context)).not.toThrow();
    expect(deletions(context)).toEqual(['emptyDir or ephemeral data of pod shop/db-0 (cache and data)']);
  });

  test('is refused when the volumes cannot be listed', async () => {
    const host = scriptedHost('cp-1').on('persistentvolumes', { code: 1, stderr: 'timeout' });
    await expect(readLocalData(removing(), { runner: async () => host })).rejects.toMatchObject({
      category: 'refused',
      evidence: 'timeout',
    });
  });
});

describe('remove --dead', () => {
  /** Returns how often the leases were read. w-1 renews its own all the time. */
  async function check(context: Context, renewTime: (read: number) => string, dead = true): Promise<number> {
    const lease = (name: string, time: string): object => ({ metadata: { name }, spec: { renewTime: time, leaseDurationSeconds: 0.05 } });
    const host = scriptedHost('cp-1');
    host.on('leases', () => page([lease('w-1', String(host.calls.length)), lease('w-2', renewTime(host.calls.length))]));
    await refuseLiveNodes({ dead })(context, { runner: async () => host, emit: () => {}, stop: new AbortController().signal });
    return host.calls.length;
  }

  test.each(['True', 'False'])('is refused when the lease is renewed before it expires (Ready: %s)', async (ready) => {
    await expect(check(removing(ready), (read) => (read < 10 ? 'before' : 'after'))).rejects.toMatchObject({
      code: 'REMOVE_UNSAFE',
      category: 'refused',
      where: { host: 'w-2' },
    });
  });

  test('continues for a Ready node whose lease expires', async () => {
    expect(await check(removing(), () => 'before')).toBe(11);
  });

  test('does not wait when the node controller has seen the lease expire, nor without --dead', async () => {
    expect([await check(removing('Unknown'), String), await check(removing(), String, false)]).toEqual([0, 0]);
  });
});
