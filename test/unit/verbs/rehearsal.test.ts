import { describe, expect, test } from '@jest/globals';
import { isSlipwayError, SlipwayErrors } from '../../../src/base/errors.ts';
import { pinnedPods } from '../../../src/checks/upgrade/pinned-pods.ts';
import type { Rehearsal } from '../../../src/checks/upgrade/rehearsal.ts';
import type { EngineEvent } from '../../../src/engine/events.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { drainedBatches } from '../../../src/phases/upgrade/drain-nodes.ts';
import { NODES_PROBE } from '../../../src/view/nodes.ts';
import { rehearse } from '../../../src/checks/guards/rehearsal.ts';
import { nodesProbe } from '../../helpers/node-lines.ts';
import { API_DOWN, scriptedApi, withApi, type Collections } from '../../helpers/scripted-api.ts';
import { scriptedHost } from '../../helpers/scripted-host.ts';
import { going } from '../phases/going.ts';

interface Found {
  /** The output of the probes. */
  printed?: string;
  /** Requests for this collection fail. */
  down?: string;
  api?: Collections;
}

const EMPTY = {
  pods: [],
  poddisruptionbudgets: [],
  persistentvolumes: [],
  validatingwebhookconfigurations: [],
  mutatingwebhookconfigurations: [],
};

/** The errors and the warnings for a cluster that has this. */
async function rehearsed(
  { printed = '', down = 'nothing', api = {} }: Found,
  context: Context = going('1.36.3', '1.37.2'),
  skipCheck: readonly string[] = [],
): Promise<{ refused: string[]; told: string[] }> {
  const told: string[] = [];
  const host = scriptedHost()
    .on('@check', healthy + printed)
    .on(`/${down}?`, API_DOWN);
  withApi({ ...EMPTY, ...api }, host);
  const runner = async () => host;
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

/** A running pod with the label `app: web`. `owner` is the kind of its controller; empty: it has none. */
const pod = (name: string, nodeName: string, { namespace = 'default', owner = 'ReplicaSet', spec = {} } = {}): object => ({
  metadata: { namespace, name, labels: { app: 'web' }, ownerReferences: owner === '' ? [] : [{ kind: owner, controller: true }] },
  spec: { nodeName, ...spec },
  status: { phase: 'Running' },
});

/** A PodDisruptionBudget for those pods. */
const budget = (name: string, { allowed = 0, wanted = 2, healthy: currentHealthy = 2, expected = 2 } = {}): object => ({
  metadata: { namespace: 'default', name },
  spec: { selector: { matchLabels: { app: 'web' } } },
  status: { disruptionsAllowed: allowed, desiredHealthy: wanted, currentHealthy, expectedPods: expected },
});

const guarded = (budgets: object[], pods: object[]): Found => ({ api: { poddisruptionbudgets: budgets, pods } });

const webhook = (endpoints: object[] | null): Found => ({
  api: {
    validatingwebhookconfigurations: [
      {
        metadata: { name: 'gate' },
        webhooks: [
          { name: 'a', clientConfig: { service: { namespace: 'policy', name: 'gate' } }, rules: [{ resources: ['deployments', 'pods'] }] },
        ],
      },
    ],
    endpointslices: [{ metadata: { name: 'gate-1' }, endpoints }],
  },
});

const onW1 = { nodeSelector: { 'kubernetes.io/hostname': 'w-1' } };

const pinned = async (batches: string[][], { api = {} }: Found) =>
  pinnedPods.run({ ...going('1.36.3', '1.37.2'), drained: batches.flat(), batches, kube: scriptedApi(api) } as unknown as Rehearsal);

describe('the rehearsal of an upgrade', () => {
  test.each<[string, Found]>([
    ['a budget holds pods on a node that is not drained', guarded([budget('web')], [pod('web-1', 'elsewhere')])],
    ['a budget is in another namespace', guarded([budget('web')], [pod('web-1', 'w-1', { namespace: 'shop' })])],
    ['a smoke test is deleting its pods', guarded([], [pod('echo-1', 'w-1', { namespace: 'slipway-verify-abc', owner: '' })])],
    ['a webhook has a ready endpoint', webhook([{ conditions: { ready: false } }, { conditions: { ready: true } }])],
  ])('finds nothing where %s', async (_, found) => {
    expect(await rehearsed(found)).toEqual({ refused: [], told: [] });
  });

  test.each<[string, Found]>([
    ['UPGRADE_BUDGETS', guarded([budget('web')], [pod('web-1', 'w-1'), pod('web-2', 'w-2')])],
    // The other pod that it counts was evicted long ago.
    ['UPGRADE_BUDGETS', guarded([budget('web', { wanted: 1, healthy: 1 })], [pod('web-1', 'w-1')])],
    ['UPGRADE_LONE_PODS', guarded([], [pod('alone', 'w-1', { owner: '' })])],
    ['UPGRADE_WEBHOOKS', webhook([{ conditions: { ready: false } }])],
    ['UPGRADE_WEBHOOKS', webhook(null)],
    ['UPGRADE_MEMBERS', { printed: `@check members\n[{"endpoint":"https://${address}:2379","health":false}]\n` }],
    ['UPGRADE_STORED_VERSIONS', { printed: '@check stored-versions\nscheduling.k8s.io/v1alpha2 workloads\n' }],
  ])('refuses what it would get stuck at: %s', async (code, found) => {
    expect(await rehearsed(found)).toEqual({ refused: [code], told: [] });
    const forced = { ...going('1.36.3', '1.37.2'), intent: { verb: 'upgrade', upgrade: { force: true, timeout: 300 } } };
    expect(await rehearsed(found, forced)).toEqual({ refused: [], told: [expect.any(String)] });
  });

  const nodeSelectorTerms = [{ matchFields: [{ key: 'metadata.name', operator: 'NotIn', values: ['w-2'] }] }];
  const affinity = { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } };

  test.each([
    ['its node alone has the label', onW1, true],
    ['the only other one is tainted', { affinity }, true],
    ['it tolerates that', { affinity, tolerations: [{ operator: 'Exists' }] }, false],
    ['it may run anywhere', {}, false],
  ])('sees whether a budget would hold the second pod of a node for ever: %s', async (_, spec, stuck) => {
    const refused = async (...names: string[]) =>
      (
        await rehearsed(
          guarded(
            [budget('web', { allowed: 1 })],
            names.map((name) => pod(name, 'w-1', { spec })),
          ),
        )
      ).refused;
    expect(await refused('web-1', 'web-2')).toEqual(stuck ? ['UPGRADE_PINNED_PODS'] : []);
    expect(await refused('web-1')).toEqual([]);
  });

  test.each([
    ['both hold some back', [['w-1', 'w-2']], 1, 'w-1 w-1 w-2 w-2', true],
    ['what may be away can be taken from both', [['w-1', 'w-2']], 2, 'w-1 w-1 w-2 w-2', true],
    ['the first that goes empties its node', [['w-1', 'w-2']], 1, 'w-1 w-2', false],
    ['one has none, and comes back', [['w-1', 'w-2']], 1, 'w-1 w-1 w-1', false],
    ['they are drained one at a time', [['w-1'], ['w-2']], 1, 'w-1 w-1 w-2 w-2', false],
  ])('sees whether the only two nodes for the pods of a budget wait for each other: %s', async (...[, batches, allowed, nodes, stuck]) => {
    const pods = nodes.split(' ').map((node, i) => pod(`web-${i}`, node));
    const found = await pinned(batches, guarded([budget('web', { allowed })], pods));
    expect(found).toMatchObject(stuck ? [{ severity: 'error', hint: expect.stringContaining('--max-unavailable 1') }] : []);
  });

  test.each([
    ['both let it go', 1, pod('web-1', 'w-1'), true],
    ['one is closed at the moment', 0, pod('web-1', 'w-1'), true],
    ['its node is not drained', 1, pod('web-1', 'elsewhere'), false],
    ['it belongs to a DaemonSet', 1, pod('web-1', 'w-1', { owner: 'DaemonSet' }), false],
    ['it is a static pod', 1, pod('web-1', 'w-1', { owner: 'Node' }), false],
  ])('sees whether a pod under two budgets is in the way: %s', async (...[, allowed, one, stuck]) => {
    const found = guarded([budget('web', { allowed: 1 }), budget('all', { allowed })], [one]);
    expect((await rehearsed(found, undefined, ['budgets'])).refused).toEqual(stuck ? ['UPGRADE_DOUBLE_BUDGETS'] : []);
  });

  test('says of pods that cannot leave their node that an operator may lift their budget', async () => {
    const pods = ['osd-0', 'osd-1'].map((name) => pod(name, 'w-1', { spec: onW1 }));
    expect(await pinned([['w-1']], guarded([budget('osd', { allowed: 1 })], pods))).toMatchObject([
      { hint: expect.stringContaining('unless an operator lifts the budget') },
    ]);
  });

  test('leaves a budget that lets no pod go to the check of budgets', async () => {
    expect(await pinned([['w-1']], guarded([budget('web')], [pod('web-1', 'w-1', { spec: onW1 })]))).toEqual([]);
  });

  test('lists the pods once for all checks', async () => {
    let lists = 0;
    await rehearsed({ api: { poddisruptionbudgets: [budget('web')], pods: () => [pod(`web-${lists++}`, 'elsewhere')] } });
    expect(lists).toBe(1);
  });

  test('knows which nodes are drained at once', () => {
    const context = going('1.36.3', '1.37.2');
    const cluster = { ...context.cluster, rollout: { ...context.cluster.rollout, maxUnavailable: 2 } };
    expect(drainedBatches(context)).toEqual([['cp-1'], ['w-1'], ['w-2']]);
    expect(drainedBatches({ ...context, cluster })).toEqual([['cp-1'], ['w-1', 'w-2']]);
  });

  test('leaves out the check that is named, and no other', async () => {
    const found = guarded([budget('web')], [pod('alone', 'w-1', { owner: '' })]);
    expect((await rehearsed(found, undefined, ['budgets'])).refused).toEqual(['UPGRADE_LONE_PODS']);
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
    const probes = { ...state.probes, [NODES_PROBE.name]: nodesProbe(`${state.probes[NODES_PROBE.name]}\n${lines}`) };
    const changed = { ...context, states: { ...context.states, 'cp-1': { ...state, probes } } };
    expect(drainedBatches(changed).flat().includes('w-1')).toBe(moves);
  });

  test.each([
    ['a taint that it has not', 'dedicated=batch:NoSchedule', false],
    ['its own taint', 'node-role.kubernetes.io/control-plane=:NoSchedule', true],
  ])('knows whether the pods of a control plane move where all others have %s', (_, taint, moves) => {
    const context = going('1.36.3', '1.37.2');
    const state = context.states['cp-1']!;
    const probes = {
      ...state.probes,
      [NODES_PROBE.name]: nodesProbe(`${state.probes[NODES_PROBE.name]}\ntaint w-1 ${taint}\ntaint w-2 ${taint}`),
    };
    const changed = { ...context, states: { ...context.states, 'cp-1': { ...state, probes } } };
    expect(drainedBatches(changed).flat().includes('cp-1')).toBe(moves);
  });

  test('does not ask for pods to move where a patch leaves them', async () => {
    expect(await rehearsed(guarded([budget('web')], [pod('web-1', 'w-1')]), going('1.36.1', '1.36.3'))).toEqual({ refused: [], told: [] });
  });

  test('refuses to begin with a node that is away, or a host without room', async () => {
    const context = going('1.36.3', '1.37.2');
    const { probes, ...state } = context.states['cp-1']!;
    const away = { ...probes, [NODES_PROBE.name]: nodesProbe(`${probes[NODES_PROBE.name]}\nready w-1 False runtime is down`) };
    expect(await rehearsed({}, { ...context, states: { ...context.states, 'cp-1': { ...state, probes: away } } })).toEqual({
      refused: ['UPGRADE_NODES'],
      told: [],
    });
    const full = { ...context.facts['w-1']!, disks: [{ path: '/opt', free: 2 ** 20, total: 2 ** 40 }] };
    expect(await rehearsed({}, { ...context, facts: { ...context.facts, 'w-1': full } })).toEqual({ refused: ['UPGRADE_ROOM'], told: [] });
  });

  test('tells of a budget that lets no pod go before another one is healthy, and of questions without an answer', async () => {
    const found = guarded([budget('web', { wanted: 1, healthy: 1 })], [pod('web-1', 'w-1'), pod('web-2', '')]);
    expect(await rehearsed({ ...found, down: 'persistentvolumes', printed: '@check stored-versions\n@failed no leader\n' })).toEqual({
      refused: [],
      told: [
        'could not check: Pods to be evicted have no local data (connection refused)',
        'could not check: The new version can read all stored objects (no leader)',
        'the PodDisruptionBudget default/web requires 1 healthy pods, and 1 of 2 are healthy now: default/web-1 on w-1 cannot be evicted until more are',
      ],
    });
  });

  test('warns of APIs that the new version has no more', async () => {
    const line = (release: string): string =>
      `apiserver_requested_deprecated_apis{group="example.io",removed_release="${release}",resource="things",subresource="",version="v1beta1"} 1\n`;
    const client = 'client\texample.io/v1beta1/things\t1.37\tsystem:serviceaccount:ci:deploy\thelm/3.1 (linux)\n';
    const { refused, told } = await rehearsed({ printed: `@check removed-apis\n${line('1.37')}${client}${line('1.38')}` });
    expect([refused, told]).toEqual([
      [],
      [
        'example.io/v1beta1/things is in use, and Kubernetes 1.37 no longer serves it: it was requested by system:serviceaccount:ci:deploy (helm/3.1)',
      ],
    ]);
  });

  test('names pods whose files stay behind, where pods have to move', async () => {
    const mounting = (name: string, volume: object): object => pod(name, 'w-1', { spec: { volumes: [{ name, ...volume }] } });
    const pods = [
      mounting('cache', { emptyDir: {} }),
      mounting('memory', { emptyDir: { medium: 'Memory' } }),
      mounting('db', { persistentVolumeClaim: { claimName: 'disk' } }),
      mounting('web', { persistentVolumeClaim: { claimName: 'remote' } }),
    ];
    const volume = { metadata: { name: 'a' }, spec: { local: {}, claimRef: { namespace: 'default', name: 'disk' } } };
    const files = { api: { pods, persistentvolumes: [volume] } };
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
    expect((await rehearsed({}, { ...context, inventory: { ...inventory, authorities: ending } })).told).toEqual([
      `the CA ${name} expires in 100 days`,
    ]);
  });
});
