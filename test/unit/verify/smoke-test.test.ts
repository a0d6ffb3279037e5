import { describe, expect, test } from '@jest/globals';
import { encryption } from '../../../src/checks/verify/encryption.ts';
import { execLogs } from '../../../src/checks/verify/exec-logs.ts';
import { privileged } from '../../../src/checks/verify/privileged.ts';
import { scheduling } from '../../../src/checks/verify/scheduling.ts';
import { removeLeftovers } from '../../../src/checks/verify/smoke-test-leftovers.ts';
import { waitForEchoPods } from '../../../src/checks/verify/smoke-test-pods.ts';
import type { SmokeTest } from '../../../src/checks/verify/verify.ts';
import type { Cluster } from '../../../src/config/cluster.ts';
import { scriptedApi } from '../../helpers/scripted-api.ts';
import { scriptedHost } from '../../helpers/scripted-host.ts';
import { clusterOf } from '../preflight/hosts.ts';
import { context } from './situation.ts';

const smokeTest = (parts: Partial<SmokeTest>): SmokeTest => ({
  namespace: 'n',
  kube: scriptedApi({}),
  shell: async () => '',
  pods: ['w-1', 'w-2'].map((node, i) => ({ name: `echo-${i + 1}`, node })),
  ...parts,
});

const pod = (name: string, status: object, nodeName?: string): object => ({ metadata: { name }, spec: { nodeName }, status });
const ready = (name: string): object =>
  pod(name, { phase: 'Running', podIP: '10.244.0.5', conditions: [{ type: 'Ready', status: 'True' }] }, 'w-1');
const waiting = (name: string, reason: string, message = ''): object =>
  pod(name, { phase: 'Pending', containerStatuses: [{ state: { waiting: { reason, message } } }] }, 'w-1');
const warning = (name: string, message: string): object => ({ involvedObject: { name }, message });

describe('the test pods', () => {
  /** What is reported of each when the first watch finds these, and a second one finds all ready. */
  async function outcomes(first: object[], events: object[], grace = 0): Promise<(string | undefined)[]> {
    const names = ['echo-0', 'echo-1'];
    const watches = [first, names.map(ready)];
    const kube = scriptedApi({ pods: () => watches.shift()!, events });
    const pods = await waitForEchoPods(
      { kube, namespace: 'n' },
      { pods: { a: { name: 'echo-0' }, b: { name: 'echo-1' } }, patience: 1, grace },
    );
    return Object.values(pods).map(({ address, problem }) => address ?? problem);
  }
  const creating = waiting('echo-0', 'ContainerCreating');

  test('are explained by their last warning where they give only a reason', async () => {
    const events = [warning('echo-0', 'no plugin'), warning('echo-0', 'cni0 has\nanother address'), warning('echo-1', 'Error')];
    expect(await outcomes([creating, waiting('echo-1', 'ErrImageNeverPull', 'the image is not present')], events)).toEqual([
      'Pending: ContainerCreating: cni0 has another address',
      'Pending: ErrImageNeverPull the image is not present',
    ]);
  });

  test('are reported when they are missing, or when the kubelet has rejected them', async () => {
    expect(await outcomes([pod('echo-1', { phase: 'Failed', reason: 'OutOfpods' })], [])).toEqual([
      'it was not created',
      'Failed: OutOfpods',
    ]);
  });

  test('get more time when they are only slow', async () => {
    expect(await outcomes([creating, ready('echo-1')], [warning('echo-1', 'this has passed')], 240)).toEqual(['10.244.0.5', '10.244.0.5']);
  });

  test.each([
    ['the kubelet warns', [creating, ready('echo-1')], [warning('echo-0', 'no plugin')], 240],
    ['no kubelet has taken one', [pod('echo-0', { phase: 'Pending' }), ready('echo-1')], [], 240],
    ['another one has failed', [creating, waiting('echo-1', 'ErrImageNeverPull')], [], 240],
    ['there is none to give', [creating, ready('echo-1')], [], 0],
  ])('get no more time when %s', async (...[, pods, events, grace]) => {
    expect((await outcomes(pods, events, grace))[0]).toMatch(/^Pending/);
  });
});

describe('an earlier namespace', () => {
  const namespace = (name: string, { minutes = 0, host = 'cp-1', phase = 'Active', content = 'True' }): object => ({
    metadata: { name, labels: { 'slipway.dev/verify': host }, creationTimestamp: new Date(1e12 - minutes * 60_000).toISOString() },
    status: { phase, conditions: [{ type: 'NamespaceContentRemaining', status: content }] },
  });
  const [PODS, ITSELF] = ['/api/v1/namespaces/slipway-verify-old/pods', '/api/v1/namespaces/slipway-verify-old'];

  test.each([
    ['of this host is deleted', 'slipway-verify-old', {}, [PODS, ITSELF]],
    ['of another host may be in use', 'slipway-verify-old', { host: 'cp-2', minutes: 30 }, []],
    ['of another host is deleted after an hour', 'slipway-verify-old', { host: 'cp-2', minutes: 61 }, [PODS, ITSELF]],
    ['that is being deleted gets a minute', 'slipway-verify-old', { phase: 'Terminating' }, []],
    ['that is stuck loses its pods', 'slipway-verify-old', { phase: 'Terminating', minutes: 2 }, [PODS]],
    ['that is stuck without content is skipped', 'slipway-verify-old', { phase: 'Terminating', minutes: 2, content: 'False' }, []],
    ['of a user is kept', 'shop', { minutes: 600 }, []],
  ])('%s', async (...[, name, state, deleted]) => {
    const host = scriptedHost().on(' delete ', '');
    const namespaces = [namespace('slipway-verify-new', {}), namespace('slipway-verify-new-unlabelled', {}), namespace(name, state)];
    await removeLeftovers(scriptedApi({ namespaces }, host), 'slipway-verify-new');
    expect(host.calls.flatMap(({ script }) => /delete --raw (\S+)/.exec(script)?.[1] ?? [])).toEqual(deleted);
  });
});

test.each([
  ['k8s:enc:secretbox:v1:key-1:', 'pass', /secretbox/],
  ['k8s:enc:kms:v2:vault:', 'pass', /kms/],
  ['{"level":"warn","msg":"retrying of unary invoker failed"}\nk8s:enc:secretbox:v1:key-1:', 'pass', /secretbox/],
  ['k8sv1Secretverify', 'fail', /unencrypted/],
  ['', 'fail', /cannot be read/],
])('a Secret in etcd that begins with "%s": %s', async (prefix, ok, message) => {
  expect(await encryption.work(smokeTest({ shell: async () => prefix }), context())).toMatchObject({
    ok,
    message: expect.stringMatching(message),
  });
});

test('kubectl logs fails for the node that it fails on', async () => {
  const output =
    'logs [pod/echo-2/echo] Started\nlogs error: echo-10: refused\nlogs error: echo-1: dial tcp 10.0.0.21:10250: i/o timeout\nexec echo-2 CoreDNS-1.15.0';
  expect(await execLogs.work(smokeTest({ shell: async () => output }), context())).toMatchObject({
    ok: 'fail',
    message: 'w-1: kubectl logs does not work',
    evidence: expect.stringMatching(/^.*echo-1:.*10250.*$/),
  });
});

describe('a Deployment', () => {
  function checked(pods: object[], failure?: string) {
    const conditions = failure === undefined ? [] : [{ type: 'ReplicaFailure', status: 'True', message: failure }];
    const host = scriptedHost().on('/deployments/scheduled', JSON.stringify({ status: { conditions } }));
    return scheduling.work(smokeTest({ kube: scriptedApi({ pods, events: [] }, host) }), context());
  }
  const unschedulable = { type: 'PodScheduled', status: 'False', reason: 'Unschedulable', message: '0/3 nodes are available' };

  test.each([
    ['on w-1', [ready('a')], undefined],
    ['the pods of a Deployment are not created', [], undefined],
    ['the cluster admits no pod of a Deployment', [], 'pods "scheduled-1" is forbidden: exceeded quota: small'],
    ['the pods of a Deployment are not created', [], 'pods is forbidden: User replicaset-controller cannot create resource pods'],
    ['the pod of a Deployment is not scheduled', [pod('a', { phase: 'Pending' })], undefined],
    ['no node accepts a pod: 0/3 nodes are available', [pod('a', { phase: 'Pending', conditions: [unschedulable] })], undefined],
    ['w-1: the pod of a Deployment does not start: Pending ErrImageNeverPull', [waiting('a', 'ErrImageNeverPull')], undefined],
  ])('is reported as: %s', async (message, pods, failure) => {
    expect(await checked(pods, failure)).toMatchObject({ ok: message === 'on w-1' ? 'pass' : 'fail', message });
  });

  test('whose image the kubelet withholds gets a hint how to restore it', async () => {
    expect((await checked([waiting('a', 'ErrImageNeverPull')])).hint).toMatch(/image_manager.*image-pause:kept/);
  });
});

describe('privileged pods', () => {
  const REFUSED = 'Error from server (Forbidden): pods "privileged" is forbidden: violates PodSecurity "baseline:latest": privileged';
  const NEVER = 'The Pod "privileged" is invalid: spec.containers[0].securityContext.privileged: Forbidden: disallowed by cluster policy';
  const withArgs = (args: string): Cluster => clusterOf(`  components: { kube-apiserver: { args: { ${args} } } }\n`);

  /** `here` and `elsewhere` are kubectl's errors in the two namespaces; empty: the pod is accepted. */
  function checked({ here = '', elsewhere = REFUSED, created = ready('privileged'), cluster = clusterOf() }) {
    const reply = (stderr: string) => ({ code: stderr === '' ? 0 : 1, stderr });
    const host = scriptedHost()
      .on('/n-unlabelled/pods?dryRun=All', reply(elsewhere))
      .on('create --raw /api/v1/namespaces/n/pods', reply(here));
    return privileged.work(smokeTest({ kube: scriptedApi({ pods: [created], events: [] }, host) }), context({ cluster }));
  }

  test('start where they are allowed, and are refused elsewhere', async () => {
    expect(await checked({})).toEqual({ ok: 'pass', message: 'started on w-1, refused by a namespace without labels' });
  });

  test.each([
    [{ here: NEVER, elsewhere: NEVER }, /^the API server rejects privileged pods in all namespaces$/],
    [{ elsewhere: '' }, /^a namespace without labels accepts a privileged pod/],
    [{ elsewhere: 'Error: admission webhook "x" denied the request' }, /^a namespace without labels refuses .* for a reason other than/],
    [{ here: REFUSED }, /^a privileged pod cannot be created in a namespace that allows it$/],
    [
      { created: waiting('privileged', 'CreateContainerError', 'no') },
      /^w-1: a privileged pod does not start: Pending CreateContainerError no$/,
    ],
  ])('name the half that is wrong: %j', async (situation, message) => {
    const result = await checked(situation);
    expect(result).toMatchObject({ ok: 'fail', message: expect.stringMatching(message), hint: expect.anything() });
    expect(result.findings).toHaveLength(1);
  });

  test('are not judged without a pod, nor against the cluster file', async () => {
    expect(await privileged.work(smokeTest({ pods: [] }), context())).toMatchObject({ message: 'not tried: no pod runs' });
    const cluster = withArgs('disable-admission-plugins: PodSecurity');
    expect(await checked({ elsewhere: '', cluster })).toEqual({ ok: 'pass', message: 'started on w-1' });
    const applies = (value: string) => privileged.applies!(context({ cluster: withArgs(`allow-privileged: ${value}`) }));
    expect([privileged.applies!(context()), ...['false', '1', '0'].map(applies)]).toEqual([true, false, true, false]);
  });
});
