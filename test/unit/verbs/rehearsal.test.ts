import { describe, expect, test } from '@jest/globals';
import { isSlipwayError, SlipwayErrors } from '../../../src/base/errors.ts';
import { pinnedPods } from '../../../src/checks/upgrade/pinned-pods.ts';
import type { Rehearsal } from '../../../src/checks/upgrade/rehearsal.ts';
import type { EngineEvent } from '../../../src/engine/events.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { drainedBatches } from '../../../src/phases/upgrade/drain-nodes.ts';
import type { Runner } from '../../../src/remote/runner.ts';
import { NODES_PROBE } from '../../../src/view/nodes.ts';
import { rehearse } from '../../../src/verbs/guards/rehearsal.ts';
import { going } from '../phases/going.ts';

/** What is in the way, and what is only told, when the observer prints this. */
async function rehearsed(
  printed: string,
  context: Context = going('1.36.3', '1.37.2'),
  skipCheck: readonly string[] = [],
): Promise<{ refused: string[]; told: string[] }> {
  const told: string[] = [];
  const runner = () => Promise.resolve({ run: () => Promise.resolve({ stdout: healthy + printed }) } as unknown as Runner);
  const emit = (event: EngineEvent): void => void (event.code === 'warning' && told.push(event.message));
  try {
    await rehearse(context, { runner, emit, skipCheck, stop: new AbortController().signal });
    return { refused: [], told };
  } catch (error) {
    if (!isSlipwayError(error)) throw error;
    return { refused: (error instanceof SlipwayErrors ? error.errors : [error]).map(({ code }) => code), told };
  }
}

const address = going('1.36.3', '1.37.2').cluster.hosts[0]!.privateAddress!;
const healthy = `@check members\n[{"endpoint":"https://${address}:2379","health":true}]\n`;

describe('the rehearsal of an upgrade', () => {
  test('finds nothing in a cluster that is well', async () => {
    const well = '@check budgets\nelsewhere default/web-1 web 2 2 2\n@check lone-pods\nalone w-1 slipway-verify-abc/echo-1\n';
    expect(await rehearsed(well)).toEqual({ refused: [], told: [] });
  });

  test.each([
    ['UPGRADE_BUDGETS', '@check budgets\nw-1 default/web-1 web 2 2 2\nw-2 default/web-2 web 2 2 2\n'],
    // The other pod that it counts was evicted long ago.
    ['UPGRADE_BUDGETS', '@check budgets\nw-1 default/web-1 web 1 1 2\n'],
    ['UPGRADE_LONE_PODS', '@check lone-pods\nalone w-1 default/alone\n'],
    ['UPGRADE_WEBHOOKS', '@check webhooks\nwebhook policy/gate gate deployments,pods,\n'],
    ['UPGRADE_MEMBERS', `@check members\n[{"endpoint":"https://${address}:2379","health":false}]\n`],
    ['UPGRADE_STORED_VERSIONS', '@check stored-versions\nscheduling.k8s.io/v1alpha2 workloads\n'],
  ])('refuses what it would get stuck at: %s', async (code, printed) => {
    expect(await rehearsed(printed)).toEqual({ refused: [code], told: [] });
    const forced = { ...going('1.36.3', '1.37.2'), upgrading: { force: true, timeout: 300 } };
    expect(await rehearsed(printed, forced)).toEqual({ refused: [], told: [expect.any(String)] });
  });

  test.each([
    ['its node alone has the label', '{"kubernetes.io/hostname":"w-1"}\t\t', true],
    [
      'the only other one is tainted',
      '\t{"nodeSelectorTerms":[{"matchFields":[{"key":"metadata.name","operator":"NotIn","values":["w-2"]}]}]}\t',
      true,
    ],
    [
      'it tolerates that',
      '\t{"nodeSelectorTerms":[{"matchFields":[{"key":"metadata.name","operator":"NotIn","values":["w-2"]}]}]}\t[{"operator":"Exists"}]',
      false,
    ],
    ['it may run anywhere', '\t\t', false],
  ])('sees whether a budget would hold the second pod of a node for ever: %s', async (_, placement, stuck) => {
    const pod = (n: number): string => `default/web 1 default/web-${n}\tw-1\tReplicaSet\t${placement}\n`;
    expect((await rehearsed(`@check pinned-pods\n${pod(1)}${pod(2)}`)).refused).toEqual(stuck ? ['UPGRADE_PINNED_PODS'] : []);
    expect((await rehearsed(`@check pinned-pods\n${pod(1)}`)).refused).toEqual([]);
  });

  test.each([
    ['both hold some back', [['w-1', 'w-2']], 1, 'w-1 w-1 w-2 w-2', true],
    ['what may be away can be taken from both', [['w-1', 'w-2']], 2, 'w-1 w-1 w-2 w-2', true],
    ['the first that goes empties its node', [['w-1', 'w-2']], 1, 'w-1 w-2', false],
    ['one has none, and comes back', [['w-1', 'w-2']], 1, 'w-1 w-1 w-1', false],
    ['they have their turns one by one', [['w-1'], ['w-2']], 1, 'w-1 w-1 w-2 w-2', false],
  ])('sees whether the only two nodes for the pods of a budget wait for each other: %s', (...[, batches, allowed, nodes, stuck]) => {
    const told = nodes.split(' ').map((node) => `default/web ${allowed}\t${node}\tReplicaSet\t\t\t`);
    const found = pinnedPods.run({ ...going('1.36.3', '1.37.2'), drained: batches.flat(), batches, told } as unknown as Rehearsal);
    expect(found).toMatchObject(stuck ? [{ severity: 'error', hint: expect.stringContaining('--max-unavailable 1') }] : []);
  });

  test.each([
    ['both let it go', 1, 'w-1\tReplicaSet', true],
    ['one is closed at the moment', 0, 'w-1\tReplicaSet', true],
    ['its node is not drained', 1, 'elsewhere\tReplicaSet', false],
    ['nobody evicts it', 1, 'w-1\tDaemonSet', false],
    ['it is a static pod', 1, 'w-1\tNode', false],
  ])('sees whether a pod under two budgets is in the way: %s', async (...[, allowed, where, stuck]) => {
    const lines = ['default/web 1', `default/all ${allowed}`].map((budget) => `${budget} default/web-1\t${where}\t\t\t\n`).join('');
    const refused = stuck ? ['UPGRADE_DOUBLE_BUDGETS'] : [];
    expect((await rehearsed(`@check pinned-pods\n${lines}`)).refused).toEqual(refused);
    expect((await rehearsed(`@check double-budgets\n${lines}`, undefined, ['pinned-pods'])).refused).toEqual(refused);
  });

  test('says of pods that cannot leave their node that an operator may lift their budget', () => {
    const told = [0, 1].map((n) => `rook-ceph/osd 1 rook-ceph/osd-${n}\tw-1\tReplicaSet\t{"kubernetes.io/hostname":"w-1"}\t\t`);
    const found = pinnedPods.run({ ...going('1.36.3', '1.37.2'), drained: ['w-1'], batches: [['w-1']], told } as unknown as Rehearsal);
    expect(found).toMatchObject([{ hint: expect.stringContaining('unless an operator lifts the budget') }]);
  });

  test('leaves a budget that lets no pod go to the check of budgets', async () => {
    const pod = 'default/web 0 default/web-1\tw-1\tReplicaSet\t{"kubernetes.io/hostname":"w-1"}\t\t\n';
    expect((await rehearsed(`@check pinned-pods\n${pod}`)).refused).toEqual([]);
  });

  test('knows which nodes are drained at once', () => {
    const context = going('1.36.3', '1.37.2');
    const cluster = { ...context.cluster, rollout: { ...context.cluster.rollout, maxUnavailable: 2 } };
    expect(drainedBatches(context)).toEqual([['cp-1'], ['w-1'], ['w-2']]);
    expect(drainedBatches({ ...context, cluster })).toEqual([['cp-1'], ['w-1', 'w-2']]);
  });

  test('leaves out the check that is named, and no other', async () => {
    const printed = '@check budgets\nw-1 storage/manager-1 manager-1 1 1 1\n@check lone-pods\nalone w-1 default/alone\n';
    expect((await rehearsed(printed, undefined, ['budgets'])).refused).toEqual(['UPGRADE_LONE_PODS']);
  });

  test.each([
    ['cordoned', 'cordoned w-2 yes', false],
    ['tainted by hand', 'taint w-2 dedicated=batch:NoSchedule', false],
    ['cordoned, and it is tainted itself', 'cordoned w-2 yes\ntaint w-1 dedicated=batch:NoSchedule', false],
    ['cordoned by an upgrade', 'cordoned w-2 yes\nupgraded w-2 yes\ntaint w-2 node.kubernetes.io/unschedulable=:NoSchedule', true],
    ['only avoided', 'taint w-2 slow=yes:PreferNoSchedule', true],
  ])('knows whether the pods of a worker move where the only other one is %s', (_, lines, moves) => {
    const context = going('1.36.3', '1.37.2');
    const state = context.states['cp-1']!;
    const probes = { ...state.probes, [NODES_PROBE.name]: `${state.probes[NODES_PROBE.name]}\n${lines}` };
    const changed = { ...context, states: { ...context.states, 'cp-1': { ...state, probes } } };
    expect(drainedBatches(changed).flat().includes('w-1')).toBe(moves);
  });

  test.each([
    ['a taint that it has not', 'dedicated=batch:NoSchedule', false],
    ['its own taint', 'node-role.kubernetes.io/control-plane=:NoSchedule', true],
  ])('knows whether the pods of a control plane move where all others have %s', (_, taint, moves) => {
    const context = going('1.36.3', '1.37.2');
    const state = context.states['cp-1']!;
    const probes = { ...state.probes, [NODES_PROBE.name]: `${state.probes[NODES_PROBE.name]}\ntaint w-1 ${taint}\ntaint w-2 ${taint}` };
    const changed = { ...context, states: { ...context.states, 'cp-1': { ...state, probes } } };
    expect(drainedBatches(changed).flat().includes('cp-1')).toBe(moves);
  });

  test('does not ask for pods to move where a patch leaves them', async () => {
    expect(await rehearsed('@check budgets\nw-1 default/web-1 web 2 2 2\n', going('1.36.1', '1.36.3'))).toEqual({ refused: [], told: [] });
  });

  test('refuses to begin with a node that is away, or a host without room', async () => {
    const context = going('1.36.3', '1.37.2');
    const { probes, ...state } = context.states['cp-1']!;
    const away = { ...probes, [NODES_PROBE.name]: probes[NODES_PROBE.name]!.replace('ready w-1 True', 'ready w-1 False runtime+is+down') };
    expect(await rehearsed('', { ...context, states: { ...context.states, 'cp-1': { ...state, probes: away } } })).toEqual({
      refused: ['UPGRADE_NODES'],
      told: [],
    });
    const full = { ...context.facts['w-1']!, disks: [{ path: '/opt', free: 2 ** 20, total: 2 ** 40 }] };
    expect(await rehearsed('', { ...context, facts: { ...context.facts, 'w-1': full } })).toEqual({ refused: ['UPGRADE_ROOM'], told: [] });
  });

  test('tells of a budget that lets no pod go before another one is healthy, and of questions without an answer', async () => {
    const printed =
      '@check budgets\nw-1 default/web-1 web 1 1 2\n- default/web-2 web 1 1 2\n@check lone-pods\n@failed connection refused\n';
    expect(await rehearsed(printed)).toEqual({
      refused: [],
      told: [
        'could not check: Every pod to be evicted has a controller (connection refused)',
        'could not check: Pods to be evicted have no local data (connection refused)',
        'the PodDisruptionBudget default/web requires 1 healthy pods, and 1 of 2 are healthy now: default/web-1 on w-1 cannot be evicted until more are',
      ],
    });
  });

  test('warns of APIs that the new version has no more', async () => {
    const line = (release: string): string =>
      `apiserver_requested_deprecated_apis{group="example.io",removed_release="${release}",resource="things",subresource="",version="v1beta1"} 1\n`;
    const client = 'client\texample.io/v1beta1/things\t1.37\tsystem:serviceaccount:ci:deploy\thelm/3.1 (linux)\n';
    const { refused, told } = await rehearsed(`@check removed-apis\n${line('1.37')}${client}${line('1.38')}`);
    expect([refused, told]).toEqual([
      [],
      [
        'example.io/v1beta1/things is in use, and Kubernetes 1.37 no longer serves it: it was requested by system:serviceaccount:ci:deploy (helm/3.1)',
      ],
    ]);
  });

  test('names pods whose files stay behind, where pods have to move', async () => {
    const files =
      '@check lone-pods\nlocal default/disk\nempty w-1 default/cache\nclaim w-1 default/db default/disk\nclaim w-1 default/web default/remote\n';
    expect((await rehearsed(files)).told).toEqual([
      'data in emptyDir volumes is lost when its pod moves: default/cache',
      'volumes on the disk of a node do not move: default/db has to wait for its node',
    ]);
    expect(await rehearsed(files, going('1.36.1', '1.36.3'))).toEqual({ refused: [], told: [] });
  });

  test('tells of an authority that ends before what it signs', async () => {
    const context = going('1.36.3', '1.37.2');
    const { inventory } = context;
    const [name, authority] = Object.entries(inventory.authorities)[0]!;
    const ending = { ...inventory.authorities, [name]: { ...authority, notAfter: context.now + 100 * 86_400_000 } };
    expect((await rehearsed('', { ...context, inventory: { ...inventory, authorities: ending } })).told).toEqual([
      `the CA ${name} expires in 100 days`,
    ]);
  });
});
