import { spawnSync } from 'node:child_process';
import { describe, expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { join } from '../../../playbooks/join.ts';
import { repair } from '../../../playbooks/repair.ts';
import { planText } from '../../../src/cli/result/plan-text.ts';
import { planDocument } from '../../../src/verbs/plan-document.ts';
import { planSchema } from '../../../src/verbs/plan-schema.ts';
import { etcdClientUrl } from '../../../src/components/topology.ts';
import { rolloutOrderOf } from '../../../src/engine/rollout-order.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { emptyState, type HostState } from '../../../src/engine/state.ts';
import type { Step, WaitAction } from '../../../src/engine/step.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { MEMBERS_PROBE, peerUrl } from '../../../src/view/members.ts';
import { NODES_PROBE } from '../../../src/view/nodes.ts';
import type { OpenCluster } from '../../../src/verbs/open/cluster.ts';
import { editMembers, membersProbe } from '../../helpers/member-lines.ts';
import { nodesProbe } from '../../helpers/node-lines.ts';
import { contextOf, stuck } from './context.ts';
import { telling } from './going.ts';
import { digest, installed } from './installed.ts';

const HOSTS = ['cp-1', 'w-1', 'w-2'];
const COMPONENTS = ['etcd', 'kube-apiserver', 'kube-controller-manager', 'kube-scheduler'];
const FLAGS = `  components: { ${COMPONENTS.map((name) => `${name}: { args: { some-flag: 7 } }`).join(', ')} }`;

/** All three hosts of the fixture are control planes: installed without flags, and to be what `spec` says. */
function controlPlanes(spec: string, change: Record<string, (state: HostState) => HostState> = {}): Context {
  const context = (text: string): Context =>
    contextOf(text, (cluster) => ({ ...cluster, hosts: cluster.hosts.map((host) => ({ ...host, roles: ['control-plane', 'etcd'] })) }));
  const { states } = installed(context(''));
  const members = context('').cluster.hosts.map(({ name, privateAddress }, i) => ({ name, privateAddress, i }));
  const list = members.map(
    ({ name, privateAddress: at, i }) => `member, ${i}abc, started, ${name}, https://${at}:2380, https://${at}:2379, false`,
  );
  const changed = Object.entries(states).map(([name, state]) => {
    const probes = { ...state.probes, [MEMBERS_PROBE.name]: membersProbe(['data', ...list].join('\n')) };
    return [name, (change[name] ?? ((same) => same))({ ...state, probes })] as const;
  });
  return { ...installed(context(spec)).context, states: Object.fromEntries(changed) };
}

const stepsOf = (context: Context, playbook = apply): readonly Step[] => makePlan(playbook, context, context.states).steps;
const unit =
  (name: string, active: string) =>
  (state: HostState): HostState => ({ ...state, units: { ...state.units, [name]: { ...state.units[name]!, active } } });

/** Those of the ids that may begin before the one that stands before them is done. */
function early(steps: readonly Step[], ids: readonly string[]): string[] {
  const lanes = new Map<string, string>();
  const waitsFor = new Map<string, readonly string[]>();
  for (const { id, host, lane, needs } of steps) {
    const last = lanes.get(`${host} ${lane}`);
    waitsFor.set(id, last === undefined ? needs : [...needs, last]);
    lanes.set(`${host} ${lane}`, id);
  }
  const reach = (id: string, seen = new Set<string>()): Set<string> => {
    for (const need of waitsFor.get(id)!) if (!seen.has(need)) reach(need, seen.add(need));
    return seen;
  };
  return ids.filter((id, i) => i > 0 && !reach(id).has(ids[i - 1]!));
}

/** What is fetched may be for others. */
const onHosts = (needs: readonly string[]): string[] => needs.filter((id) => !id.startsWith('operator/'));

const gates = (steps: readonly Step[]): string[] => steps.filter(({ id }) => id.endsWith('/serves')).map(({ id }) => id);

describe('what serves', () => {
  test('is restarted host by host, each behind the health of the one before, and without a deadlock', () => {
    const steps = stepsOf(controlPlanes(FLAGS));
    const units = HOSTS.flatMap((host) => COMPONENTS.map((name) => `${host}/${name}/unit`));
    const all = units.flatMap((id) => [id, id.replace(/unit$/, 'serves')]);
    expect(early(steps, all)).toEqual([]);
    expect(stuck(steps)).toEqual([]);
  });

  test('has the same turns when hands have masked it, or taken its file from systemd, while it runs', () => {
    const unloaded = (state: HostState): HostState => ({
      ...state,
      units: Object.fromEntries(Object.entries(state.units).map(([name, unit]) => [name, { ...unit, loaded: false }])),
    });
    const flags = FLAGS.replace('components: { ', '$&kubelet: { args: { v: 2 } }, ');
    const turns = (steps: readonly Step[]) => steps.filter(({ id }) => /(etcd|kube-apiserver|kubelet)\/(unit|serves)$/.test(id));
    const [usual, masked] = [{}, { 'w-1': unloaded }].map((change) => stepsOf(controlPlanes(flags, change)));
    const shape = (steps: readonly Step[]) =>
      turns(steps).map(({ id, lane, change, action, effect }) => ({ id, lane, change, action, effect }));
    expect(shape(masked!)).toEqual(shape(usual!));
    expect(early(masked!, ['cp-1/etcd/serves', 'w-1/etcd/unit', 'w-1/etcd/serves', 'w-2/etcd/unit'])).toEqual([]);
    expect(stuck(masked!)).toEqual([]);
  });

  test.each(COMPONENTS)('waits for nothing but %s when that alone has another setting', (name) => {
    const steps = stepsOf(controlPlanes(`  components: { ${name}: { args: { some-flag: 7 } } }`));
    const units = HOSTS.flatMap((host) => [`${host}/${name}/unit`, `${host}/${name}/serves`]);
    expect(gates(steps)).toEqual(units.filter((id) => id.endsWith('serves')));
    expect(early(steps, units)).toEqual([]);
  });

  test('keeps its order when the host between is as it should be', () => {
    const done = controlPlanes(FLAGS);
    const between = installed({ ...done, states: {} }).states['w-1']!;
    const states = { ...done.states, 'w-1': { ...between, probes: done.states['w-1']!.probes } };
    const steps = stepsOf({ ...done, states });
    expect(gates(steps).filter((id) => id.startsWith('w-1/'))).toEqual([]);
    expect(steps.find(({ change }) => change === 'w-2/control-plane')!.needs).toContain('cp-1/kube-scheduler/serves');
  });

  test('waits for what is down, which starts at once', () => {
    const steps = stepsOf(controlPlanes(FLAGS, { 'w-2': unit('etcd.service', 'failed') }));
    const ids = ['w-2/etcd/unit', 'w-2/etcd/serves', 'cp-1/etcd/unit', 'cp-1/etcd/serves', 'w-1/etcd/unit'];
    expect(early(steps, ids)).toEqual([]);
    expect(steps.find(({ id }) => id === 'w-2/etcd/unit')!.needs).toEqual([]);
    expect(stuck(steps)).toEqual([]);
  });

  test('does not wait for itself when nothing of it is up', () => {
    const stopped = (state: HostState) => unit('etcd.service', 'activating')(unit('kube-apiserver.service', 'activating')(state));
    const steps = stepsOf(controlPlanes(FLAGS, { 'cp-1': stopped, 'w-1': stopped, 'w-2': stopped }));
    for (const host of HOSTS)
      for (const name of ['etcd', 'kube-apiserver']) expect(steps.find(({ id }) => id === `${host}/${name}/unit`)!.needs).toEqual([]);
    expect(stuck(steps)).toEqual([]);
  });

  test('takes the API server down before its member of etcd, which hands its leadership over, and brings it back with its own settings', () => {
    const change = stepsOf(controlPlanes(FLAGS)).filter((step) => step.change === 'cp-1/control-plane');
    const unitFiles = ['/usr/lib/systemd/system/etcd.service', ...COMPONENTS.slice(1).map((name) => `/etc/systemd/system/${name}.service`)];
    expect(change.map(({ id }) => id)).toEqual([
      ...COMPONENTS.map((name, i) => `cp-1/${name}/file${unitFiles[i]}`),
      'cp-1/etcd/leadership',
      ...COMPONENTS.flatMap((name) => [`cp-1/${name}/unit`, `cp-1/${name}/serves`]),
    ]);
    expect(change[COMPONENTS.length + 1]!.action).toMatchObject({ clients: ['kube-apiserver.service'] });
  });

  test('keeps what it runs from until its turn', () => {
    const steps = stepsOf(controlPlanes(FLAGS));
    const change = steps.filter((step) => step.change === 'w-1/control-plane');
    for (const name of COMPONENTS) {
      const own = steps.filter((step) => step.id.startsWith(`w-1/${name}/`));
      expect(own.map(({ action }) => action.kind)).toEqual(expect.arrayContaining(['file', 'unit', 'wait']));
      expect(change).toEqual(expect.arrayContaining(own));
    }
    const files = HOSTS.flatMap((host) => [
      `${host}/kube-apiserver/file/etc/systemd/system/kube-apiserver.service`,
      `${host}/kube-scheduler/serves`,
    ]);
    expect(early(steps, files)).toEqual([]);
  });

  test('has no gates, and nothing waits, where nothing serves yet', () => {
    const fresh = contextOf(FLAGS, (cluster) => ({
      ...cluster,
      hosts: cluster.hosts.map((host) => ({ ...host, roles: ['control-plane', 'etcd'] })),
    }));
    const steps = makePlan(apply, fresh, {}).steps;
    expect(gates(steps)).toEqual([]);
    expect(steps.filter(({ lane }) => lane === 'rollout')).toEqual([]);
  });

  test('is given back at once what it runs from and hands have taken, with nothing to put back; restarts have their turns', () => {
    const unitFile = '/etc/systemd/system/kube-apiserver.service';
    const without = (state: HostState): HostState => ({
      ...state,
      files: Object.fromEntries(Object.entries(state.files).filter(([path]) => path !== unitFile)),
    });
    const steps = stepsOf(controlPlanes('', { 'w-1': without }));
    const file = steps.find(({ id }) => id === `w-1/kube-apiserver/file${unitFile}`)!;
    expect([file.lane, file.change, file.needs]).toEqual(['main', undefined, []]);
    expect(steps.filter(({ change }) => change !== undefined)).toEqual([]);
    const units = ['w-1/kube-apiserver/unit', 'w-1/kube-apiserver/serves'];
    expect([gates(steps), early(steps, [file.id, ...units])]).toEqual([[units[1]], []]);
    // The others have their turn as ever.
    const both = stepsOf(controlPlanes(FLAGS, { 'w-1': without }));
    expect(new Set(both.flatMap(({ host, change }) => (change === undefined ? [] : [host])))).toEqual(new Set(['cp-1', 'w-2']));
    expect(stuck(both)).toEqual([]);
  });

  const indispensable = (context: Context): WaitAction['indispensable'] =>
    (stepsOf(context).find(({ id }) => id === 'cp-1/etcd/serves')!.action as WaitAction).indispensable;

  test.each([
    [['cp-1', 'w-1'], true],
    [['cp-1', 'w-1', 'w-2'], false],
    [['w-1', 'w-2'], false],
    [[], false],
  ])('is not put back while etcd has its quorum by this member: with %j healthy, %s', (healthy: string[], stays) => {
    const context = controlPlanes(FLAGS);
    const asked = context.cluster.hosts.filter(({ name }) => healthy.includes(name)).map((host) => `--endpoints=${etcdClientUrl(host)}`);
    const etcdctl = `etcdctl() { case "$1" in ${['none', ...asked].join(' | ')}) ;; *) return 1 ;; esac; }\n`;
    const { status } = spawnSync('sh', ['-c', etcdctl + indispensable(context)!.condition.replace(/\S+\/etcdctl/, 'etcdctl')]);
    expect(status).toBe(stays ? 0 : 1);
  });

  test('is put back all the same where etcd could spare no member from the beginning', () => {
    expect(indispensable(controlPlanes(FLAGS, { 'w-2': unit('etcd.service', 'failed') }))).toBeUndefined();
  });

  test('is told in the plan’s document', () => {
    const context = controlPlanes(FLAGS);
    const plan = makePlan(apply, context, context.states);
    const { steps } = planSchema.parse(planDocument(plan, { cluster: 'prod', diffs: {}, scope: { limit: [], skipPhase: [] } }));
    expect(new Set(steps.flatMap(({ change = [] }) => change))).toEqual(new Set(HOSTS.map((host) => `${host}/control-plane`)));
  });

  test('is no matter where nothing is to be changed', () => {
    expect(gates(stepsOf(controlPlanes('')))).toEqual([]);
  });
});

describe('no steps wait for each other', () => {
  const everythingDiffers = (state: HostState): HostState => ({
    ...state,
    files: Object.fromEntries(Object.entries(state.files).map(([path, found]) => [path, { ...found, sha256: digest('9') }])),
    links: Object.fromEntries(Object.keys(state.links).map((path) => [path, 'elsewhere'])),
    directories: Object.fromEntries(Object.entries(state.directories).map(([path, found]) => [path, { ...found, mode: '0777' }])),
    units: Object.fromEntries(Object.entries(state.units).map(([name, found]) => [name, { ...found, digest: 'other' }])),
  });
  const anew = (state: HostState): HostState => ({
    ...emptyState,
    probes: { [MEMBERS_PROBE.name]: state.probes[MEMBERS_PROBE.name]!.replace('data\n', '') },
  });
  const member =
    (name: string) =>
    (state: HostState): HostState => ({
      ...state,
      probes: {
        ...state.probes,
        [MEMBERS_PROBE.name]: editMembers(state.probes[MEMBERS_PROBE.name]!, (lines) => lines.replace(new RegExp(`.* ${name},.*`), '')),
      },
    });
  const all = { 'cp-1': everythingDiffers, 'w-1': everythingDiffers, 'w-2': everythingDiffers };
  const joining = {
    'cp-1': (state: HostState) => member('w-2')(everythingDiffers(state)),
    'w-1': (state: HostState) => member('w-2')(everythingDiffers(state)),
    'w-2': (state: HostState) => member('w-2')(anew(state)),
  };

  /** Every unit runs on, masked or without its file; but for one, which is stopped. */
  const unloadedBut = (stopped: string): typeof all => {
    const change = (state: HostState): HostState => {
      const units = Object.entries(everythingDiffers(state).units).map(([name, found]) => [name, { ...found, loaded: false }] as const);
      return { ...state, units: { ...Object.fromEntries(units), [stopped]: { ...state.units[stopped]!, active: 'inactive' } } };
    };
    return { 'cp-1': change, 'w-1': change, 'w-2': change };
  };

  test.each<[string, Context, typeof apply]>([
    ...['kubelet', 'flanneld', 'api-endpoint', 'containerd', 'kube-apiserver'].map((name): [string, Context, typeof apply] => [
      `when ${name} is stopped, and systemd has lost the files of all others`,
      controlPlanes(FLAGS, unloadedBut(`${name}.service`)),
      apply,
    ]),
    ['when everything differs', controlPlanes(FLAGS, all), apply],
    ['when everything differs, and is drift', controlPlanes('', all), repair],
    ['when a control plane is new', controlPlanes(FLAGS, joining), apply],
    ['when a control plane joins', { ...controlPlanes(FLAGS, joining), limit: ['w-2'], observer: 'cp-1' }, join],
    ['when two of three hosts are planned', { ...controlPlanes(FLAGS, all), limit: ['w-1', 'w-2'] }, apply],
    ...apply.phases.map((skipped): [string, Context, typeof apply] => [
      `without ${skipped.id}`,
      controlPlanes(FLAGS, all),
      { ...apply, skip: [skipped.id] },
    ]),
  ])('%s', (_, context, playbook) => {
    const steps = stepsOf(context, playbook);
    expect(steps.length).toBeGreaterThan(0);
    expect(stuck(steps)).toEqual([]);
  });
});

describe('a member of etcd', () => {
  const away = (...names: string[]): Context => {
    const context = controlPlanes(FLAGS);
    const limit = HOSTS.filter((name) => !names.includes(name));
    const read = <T>(all: Readonly<Record<string, T>>): Record<string, T> => Object.fromEntries(limit.map((name) => [name, all[name]!]));
    return { ...context, limit, facts: read(context.facts), states: read(context.states) };
  };

  const check = (context: Context, playbook = apply): void => {
    for (const each of playbook.planChecks!) void each(stepsOf(context, playbook), context, {} as OpenCluster);
  };

  test('is not restarted while another one that is away takes etcd to the edge of its quorum', () => {
    expect(() => check(away('w-2'))).toThrow(
      expect.objectContaining({
        code: 'QUORUM_AT_RISK',
        message: 'etcd on cp-1 cannot be restarted while w-2 does not respond',
        hint: expect.stringContaining('etcd has 3 members and needs 2: bring w-2 back'),
      }),
    );
  });

  test('that is left as it is stands in nobody’s way', () => {
    const context = away('w-2');
    const stopped = { ...context, states: { ...context.states, 'w-1': unit('kube-scheduler.service', 'failed')(context.states['w-1']!) } };
    expect(stepsOf(stopped, repair).map(({ id }) => id)).toContain('w-1/kube-scheduler/start-again');
    check(stopped, repair);
  });

  test('is not restarted while etcd takes no writes', () => {
    const full = (state: HostState): HostState => ({
      ...state,
      probes: { ...state.probes, [MEMBERS_PROBE.name]: `${state.probes[MEMBERS_PROBE.name] ?? ''}\nNOSPACE` },
    });
    const context = controlPlanes(FLAGS, { 'w-1': full });
    expect(() => check(context)).toThrow(expect.objectContaining({ code: 'ETCD_FULL' }));
    check(context, repair);
  });

  test('is restarted where there is no quorum to lose', () => {
    check(away('w-1', 'w-2'));
    expect(gates(stepsOf(away('w-1', 'w-2')))).toContain('cp-1/etcd/serves');
  });

  test('of others than those that are to be changed counts when it serves', () => {
    const context = controlPlanes(FLAGS);
    expect(gates(stepsOf({ ...context, limit: ['cp-1'] }))).toContain('cp-1/etcd/serves');
    const { context: down } = { context: controlPlanes(FLAGS, { 'w-2': unit('etcd.service', 'failed') }) };
    expect(() => check({ ...down, limit: ['cp-1'] })).toThrow(expect.objectContaining({ code: 'QUORUM_AT_RISK' }));
  });
});

const NODE_COMPONENTS = ['api-endpoint', 'containerd', 'kubelet', 'flanneld', 'kube-proxy', 'kube-router', 'slipway-forwarding'];

/** A control plane and two workers, installed without flags, and to be what `spec` says. */
function nodes(spec: string, change: Record<string, (state: HostState) => HostState> = {}): Context {
  const { states } = installed(contextOf(''));
  const changed = Object.entries(states).map(([name, state]) => [name, (change[name] ?? ((same) => same))(state)] as const);
  return { ...installed(contextOf(spec)).context, states: Object.fromEntries(changed) };
}

const KUBELET_FLAG = '  components: { kubelet: { args: { v: 3 } } }';
const order = (context: Context): string[][] =>
  rolloutOrderOf(makePlan(apply, context, context.states)).flatMap(({ kind, hosts }) => hosts.map((each) => [kind, ...each]));

describe('nodes that serve', () => {
  test('are changed one alone first, then in batches of as many as may be away', () => {
    expect(order(nodes(KUBELET_FLAG))).toEqual(HOSTS.map((host) => ['node', host]));
    expect(order(nodes(`${KUBELET_FLAG}\n  rollout: { maxUnavailable: 2 }`))).toEqual([
      ['node', 'cp-1'],
      ['node', 'w-1', 'w-2'],
    ]);
    expect(order(nodes(`${KUBELET_FLAG}\n  rollout: { maxUnavailable: 50% }`))).toEqual(HOSTS.map((host) => ['node', host]));
    expect(order(nodes(`${KUBELET_FLAG}\n  rollout: { maxUnavailable: 70% }`))).toEqual([
      ['node', 'cp-1'],
      ['node', 'w-1', 'w-2'],
    ]);
  });

  test('and the plan says so', () => {
    const flags = '  components: { kubelet: { args: { v: 3 } }, kube-apiserver: { args: { v: 3 } } }\n  rollout: { maxUnavailable: 2 }';
    const context = nodes(flags);
    const text = planText(makePlan(apply, context, context.states), { paint: (_, words) => words, details: false });
    expect(text).toContain(`
Rolling update (each batch must be healthy before the next one starts):
  control-plane: cp-1; the API is unavailable for a few seconds
  node: cp-1, then w-1 and w-2; pods keep running
`);
  });

  test('have their turn when the control planes have had theirs, each when the API finds the one before well', () => {
    const steps = stepsOf(nodes(`  components: { kubelet: { args: { v: 3 } }, kube-apiserver: { args: { v: 3 } } }`));
    const gates = HOSTS.flatMap((host) => [`${host}/kubelet/unit`, `${host}/ready/units`]);
    expect(early(steps, ['cp-1/kube-apiserver/serves', ...gates])).toEqual([]);
    expect(stuck(steps)).toEqual([]);
  });

  test('have their turns also where no control plane is planned', () => {
    const context = { ...nodes(KUBELET_FLAG), limit: ['w-1', 'w-2'] };
    expect(order(context)).toEqual([
      ['node', 'w-1'],
      ['node', 'w-2'],
    ]);
  });

  test('get what they ask the API with when they have a turn, and not before', () => {
    const deliveries = (context: Context): string[] =>
      stepsOf(context).flatMap(({ id, action }) => (action.kind === 'artefact' ? [id] : []));
    expect(deliveries(nodes(KUBELET_FLAG))).toEqual(['w-1', 'w-2'].map((host) => `${host}/deliver-artifacts/kubectl`));
    expect(deliveries(contextOf(KUBELET_FLAG)).filter((id) => id.endsWith('/kubectl'))).toEqual(['cp-1/deliver-artifacts/kubectl']);
    const [first] = stepsOf(nodes(KUBELET_FLAG)).filter(({ change }) => change === 'w-1/node');
    expect(first!.needs).toContain('w-1/deliver-artifacts/kubectl');
  });

  test('replace all that differs together, and restart each unit once', () => {
    const flags = ['containerd', 'kubelet', 'flanneld', 'kube-proxy'].map((name) => `${name}: { args: { v: 3 } }`).join(', ');
    const change = stepsOf(nodes(`  components: { ${flags} }`)).filter((step) => step.change === 'w-1/node');
    expect(change.map(({ action }) => action.kind)).toEqual([...Array(4).fill('file'), ...Array(4).fill('unit'), 'wait']);
    expect(change.at(-1)!.action).toMatchObject({ units: NODE_COMPONENTS.map((name) => `${name}.service`) });
    // Everything that it must wait for is waited for before anything is touched.
    expect(change.slice(1).flatMap(({ needs }) => needs)).toEqual([]);
    expect(change[0]!.needs).toContain('cp-1/ready/units');
  });

  test('are no concern of one that is down: it is started at once', () => {
    const context = nodes(`${KUBELET_FLAG}\n  rollout: { maxUnavailable: 2 }`, { 'w-1': unit('kubelet.service', 'failed') });
    expect(order(context)).toEqual([
      ['node', 'cp-1'],
      ['node', 'w-2'],
    ]);
    const steps = stepsOf(context);
    const start = steps.find(({ id }) => id === 'w-1/kubelet/unit')!;
    expect([start.lane, ...onHosts(start.needs)]).toEqual(['main']);
  });

  test('get another backend of flannel all at once, and the plan says what that means', () => {
    const context = nodes('  network: { flannel: { backend: host-gw } }');
    const backends = HOSTS.map((name) => `backend ${name} vxlan`).join('\n');
    const told = context.states['cp-1']!.probes['nodes']!;
    const states = {
      ...context.states,
      'cp-1': { ...context.states['cp-1']!, probes: { ...context.states['cp-1']!.probes, nodes: nodesProbe(`${told}\n${backends}`) } },
    };
    const plan = makePlan(apply, { ...context, states }, states);
    const restarts = plan.steps.filter(({ id }) => id.endsWith('/flanneld/unit'));
    expect(restarts.map(({ change, lane, needs }) => [change, lane, onHosts(needs)])).toEqual(HOSTS.map(() => [undefined, 'main', []]));
    expect(planText(plan, { paint: (_, words) => words, details: false })).toContain(
      'Simultaneously on cp-1, w-1 and w-2: pods on different nodes do not reach each other until all have the new backend.',
    );
  });

  test('keep their turns when one says that it has another backend', () => {
    const context = telling(nodes('  network: { flannel: { mtu: 1300 } }'), ['cp-1', NODES_PROBE], (told) => `${told}\nbackend w-2 x`);
    const restarts = makePlan(apply, context, context.states).steps.filter(({ id }) => id.endsWith('/flanneld/unit'));
    expect(restarts.map(({ change }) => change)).toEqual(['cp-1/node', 'w-1/node', undefined]);
  });

  test.each([
    ['etcd', true],
    ['kubernetes', false],
  ])('tell, should they fail, whether the settings of the pod network stay: in the store %s, %s', (store, stay) => {
    const withMtu = (mtu: number) => installed(contextOf(`  network: { flannel: { store: ${store}, mtu: ${mtu} } }`));
    const { action } = stepsOf({ ...withMtu(1300).context, states: withMtu(1400).states }).find(({ id }) => id === 'w-1/ready/units')!;
    expect((action as WaitAction).condition.includes('stay in etcd')).toBe(stay);
  });

  test('have their turns for the members of etcd that flannel asks, when one joins', () => {
    const spec = '  network: { flannel: { store: etcd } }';
    const planes = (count: number) =>
      contextOf(spec, (cluster) => ({
        ...cluster,
        hosts: cluster.hosts.slice(0, count).map((host) => ({ ...host, roles: ['control-plane', 'etcd'] })),
      }));
    const { states } = installed(planes(2));
    const { context } = installed(planes(3));
    const members = planes(2).cluster.hosts.map((host, i) => `\nmember, ${i}abc, started, ${host.name}, ${peerUrl(host)}, x, false`);
    const joining = telling(
      { ...context, states, limit: ['w-2'], observer: 'cp-1' },
      ['cp-1', MEMBERS_PROBE],
      (told) => told + members.join(''),
    );
    const steps = stepsOf(joining, join);
    const turns = ['cp-1', 'w-1'].flatMap((host) => [`${host}/flanneld/unit`, `${host}/ready/units`]);
    expect(early(steps, turns)).toEqual([]);
    expect(steps.filter(({ change }) => change === 'w-1/node').map(({ id }) => id)).toEqual([
      'w-1/flanneld/file/etc/systemd/system/flanneld.service',
      'w-1/flanneld/unit',
      'w-1/ready/units',
    ]);
    expect(stuck(steps)).toEqual([]);
  });

  test('wait for an API server that is active and silent until it answers', () => {
    const condition = (context: Context): string =>
      (stepsOf(context).find(({ id }) => id === 'cp-1/addons/api')!.action as WaitAction).condition;
    const changed = nodes('  addons: { coredns: { replicas: 3 } }');
    expect(condition(telling(changed, ['cp-1', NODES_PROBE], () => ''))).toContain('/readyz');
    expect(condition(telling(changed, ['cp-1', NODES_PROBE], () => 'ready cp-1 True'))).not.toContain('/readyz');
  });

  test('have no turns where nothing differs, nothing is restarted, or nothing serves yet', () => {
    expect(stepsOf(nodes(''))).toEqual([]);
    const mode = (state: HostState): HostState => {
      const path = '/var/lib/kubelet/config.yaml';
      return { ...state, files: { ...state.files, [path]: { ...state.files[path]!, mode: '0666' } } };
    };
    expect(stepsOf(nodes('', { 'w-1': mode })).map(({ id, change }) => [id, change])).toEqual([
      ['w-1/kubelet/file/var/lib/kubelet/config.yaml', undefined],
    ]);
    const fresh = contextOf(KUBELET_FLAG);
    expect(makePlan(apply, fresh, {}).steps.filter(({ change }) => change !== undefined)).toEqual([]);
  });

  test('have their turns in repair too, of their own drift only', () => {
    const disabled = (state: HostState): HostState => {
      const { units } = state;
      return { ...state, units: { ...units, 'kubelet.service': { ...units['kubelet.service']!, digest: 'another' } } };
    };
    const context = nodes('  components: { kube-proxy: { args: { v: 3 } } }', { 'w-2': disabled });
    expect(stepsOf(context, repair).map(({ id }) => id)).toEqual(['w-2/kubelet/unit', 'w-2/ready/units']);
  });
});

test('the plan tells that a kubelet of 1.34 forgets which pods are ready', () => {
  const { states } = installed(contextOf('  kubernetes: { version: 1.34.4 }'));
  const { context } = installed(contextOf('  kubernetes: { version: 1.34.4 }\n  components: { kubelet: { args: { v: 3 } } }'));
  const { steps } = makePlan(apply, { ...context, states }, states);
  expect(steps.find(({ id }) => id === 'w-1/kubelet/unit')?.effect).toContain('leave their Services');
});
