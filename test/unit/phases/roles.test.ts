import { describe, expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { join } from '../../../playbooks/join.ts';
import { remove } from '../../../playbooks/remove.ts';
import { etcdMembers, isControlPlane, isEtcdMember, isNode } from '../../../src/components/topology.ts';
import type { Host } from '../../../src/config/cluster.ts';
import { waitsFor } from '../../../src/engine/order.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import type { Step, StepId } from '../../../src/engine/step.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { refuseChanges } from '../../../src/checks/guards/changes.ts';
import { refuseWithoutBootstrapHosts } from '../../../src/checks/guards/skipped-hosts.ts';
import { MEMBERS_PROBE, peerUrl } from '../../../src/view/members.ts';
import { NODES_PROBE } from '../../../src/view/nodes.ts';
import { membersProbe } from '../../helpers/member-lines.ts';
import { nodesProbe } from '../../helpers/node-lines.ts';
import { contextOf, stuck } from './context.ts';
import { installed } from './installed.ts';

const ROLES = { c: 'control-plane', e: 'etcd', w: 'worker' } as const;

/** `layout`: the first letters of the roles of the three hosts; `-`: it is not in the file. */
function laidOut(layout: string, spec = ''): Context {
  const words = layout.split(' ');
  const withRoles = (host: Host, i: number): Host[] =>
    words[i] === '-' ? [] : [{ ...host, roles: [...words[i]!].map((letter) => ROLES[letter as keyof typeof ROLES]) }];
  return contextOf(spec, (cluster) => ({ ...cluster, hosts: cluster.hosts.flatMap(withRoles) }));
}

/** A cluster that runs as `from` says, with a file that says `to`. */
function changing(from: Context, to: Context): Context {
  const { states } = installed(from);
  const members = etcdMembers(from.cluster).map((host, i) => `member, ${i}abc, started, ${host.name}, ${peerUrl(host)}, , false`);
  const nodes = from.cluster.hosts.filter(isNode).map(({ name }) => `version ${name} v${from.versions.kubernetes}`);
  const running = from.cluster.hosts.map((host) => {
    const probes = {
      ...states[host.name]!.probes,
      [MEMBERS_PROBE.name]: membersProbe([...(isEtcdMember(host) ? ['data'] : []), ...(isControlPlane(host) ? members : [])].join('\n')),
      ...(isControlPlane(host) ? { [NODES_PROBE.name]: nodesProbe(nodes.join('\n')) } : {}),
    };
    return [host.name, { ...states[host.name]!, probes }] as const;
  });
  return { ...installed(to).context, states: Object.fromEntries(running) };
}

const FLAGS = `  components: { ${['etcd', 'kube-apiserver', 'kubelet'].map((name) => `${name}: { args: { some-flag: 7 } }`).join(', ')} }`;
const STORE = '  network: { flannel: { store: etcd } }';

const stepsOf = (playbook: typeof apply, context: Context): readonly Step[] => makePlan(playbook, context, context.states).steps;
/** The same as join and remove have it. */
const through = (context: Context, ...limit: string[]): Context => ({ ...context, limit, observer: 'cp-1' });
const removal = remove({ dead: false, force: false, timeout: 300 });

/** Everything that is done before a step begins. */
function before(steps: readonly Step[], id: string): StepId[] {
  const waits = waitsFor(steps);
  const found = new Set(waits.get(id as StepId));
  for (const each of found) for (const earlier of waits.get(each)!) found.add(earlier);
  return [...found];
}

describe('hosts that gain roles', () => {
  test.each([
    ['ce w w', 'ce ce ce'],
    ['cew w w', 'cew cew cew'],
    ['w ce w', 'ce ce ce'],
    ['ce w -', 'ce ce ce'],
    ['ce w w', 'ce c w'],
    ['ce w w', 'ce ew ew'],
    ['ce c c', 'ce ce ce'],
    ['cw e -', 'cw e e'],
    ['cw e e', 'cew e e'],
  ])('have a plan from "%s" to "%s", also beside other changes', (from, to) => {
    for (const [was, is] of [
      ['', ''],
      ['', FLAGS],
      [STORE, STORE],
      ['', '  api: { endpoint: { host: api.example.com } }'],
    ] as const)
      expect(stuck(stepsOf(apply, changing(laidOut(from, was), laidOut(to, is))))).toEqual([]);
  });

  test('have one where the plan has no control plane that is one already', () => {
    expect(stuck(stepsOf(apply, { ...changing(laidOut('w - ce'), laidOut('cw c ce')), limit: ['cp-1', 'w-1'] }))).toEqual([]);
  });

  test('are in the lists of the others when their API server serves', () => {
    const steps = stepsOf(join, through(changing(laidOut('ce w w'), laidOut('ce ce w')), 'w-1'));
    expect(before(steps, 'w-2/api-endpoint/reload')).toContain('w-1/kube-apiserver/serves');
    expect(before(steps, 'w-1/kubelet/unit')).toContain('w-1/kube-apiserver/serves');
  });

  test('send an API server to its new member when that votes', () => {
    const steps = stepsOf(apply, changing(laidOut('ce c w'), laidOut('ce ce w')));
    expect(before(steps, 'w-1/kube-apiserver/unit')).toContain('cp-1/etcd/promote-w-1');
  });
});

test('a worker that is to have etcd alone is refused', () => {
  const context = changing(laidOut('ce w w'), laidOut('ce e w'));
  const facts = { ...context.facts, 'w-1': { ...context.facts['w-1']!, cluster: { name: 'prod' } } };
  expect(() => refuseChanges({ ...context, facts })).toThrow(
    'w-1 is etcd in the cluster file, and still has the role worker in the cluster',
  );
});

describe('an API server without a member of etcd beside it', () => {
  test('is told of one that joins, when that votes', () => {
    const steps = stepsOf(join, through(changing(laidOut('cw e -'), laidOut('cw e e')), 'w-2'));
    expect(before(steps, 'cp-1/kube-apiserver/unit')).toContain('cp-1/etcd/promote-w-2');
  });

  test('is told of one that goes, before it does', () => {
    const steps = stepsOf(removal, through(changing(laidOut('cw e e'), laidOut('cw e e')), 'w-2'));
    expect(before(steps, 'cp-1/remove/leave-etcd-w-2')).toContain('cp-1/kube-apiserver/serves');
  });

  test('is left alone by a worker that joins, whatever the cluster file says of it', () => {
    const steps = stepsOf(join, through(changing(laidOut('cw e -'), laidOut('cw e w', FLAGS)), 'w-2'));
    expect(steps.filter(({ id }) => id.startsWith('cp-1/kube-apiserver/'))).toEqual([]);
  });
});

test('flanneld with its leases in etcd is told of a host with etcd alone that goes', () => {
  const steps = stepsOf(removal, through(changing(laidOut('cw e e', STORE), laidOut('cw e e', STORE)), 'w-2'));
  expect(steps.map(({ id }) => id)).toContain('cp-1/flanneld/unit');
});

describe('flanneld with its leases in etcd', () => {
  const unitOf = (playbook: typeof apply, context: Context): Step | undefined =>
    stepsOf(playbook, context).find(({ id }) => id === 'cp-1/flanneld/unit');
  const late = (context: Context): Context => ({ ...context, now: context.now + 300 * 86_400_000 });

  test('is not taken for started with a certificate that only the next apply brings', () => {
    const context = through(changing(laidOut('cw e e', STORE), laidOut('cw e e', STORE)), 'w-2');
    expect(unitOf(removal, late(context))!.action).toEqual(unitOf(removal, context)!.action);
  });

  test('is left alone when a worker joins', () => {
    const context = through(
      changing(laidOut('ce w -', STORE), laidOut('ce w w', `${STORE}\n  components: { flanneld: { args: { v: 2 } } }`)),
      'w-2',
    );
    expect(unitOf(join, context)).toBeUndefined();
  });
});

test.each([
  ['ce ce w', ['cp-1', 'w-1'], 'the API is unavailable for a few seconds'],
  ['ce e e', ['cp-1', 'w-1'], 'the API is unavailable for a few seconds'],
  ['ce e e', ['w-1'], 'the API stays available'],
  ['ce ce ce', ['w-1'], 'the API stays available'],
])('in "%s" a restart of etcd on %j means that %s', (layout, limit, effect) => {
  const steps = stepsOf(apply, { ...changing(laidOut(layout), laidOut(layout, FLAGS)), limit });
  expect(steps.find(({ id }) => id === 'w-1/etcd/unit')!.effect).toBe(effect);
});

describe('a limit', () => {
  const check =
    (context: Context, ...limit: string[]) =>
    (): void => {
      const limited = { ...context, limit };
      refuseWithoutBootstrapHosts(stepsOf(apply, limited), limited);
    };

  test.each([
    ['ce ce ce', 'cp-1', 'cp-1 cannot be installed without w-1 and w-2: a new etcd cluster needs a majority of its members (2 of 3)'],
    ['c e w', 'cp-1', 'cp-1 cannot be installed without w-1: a new etcd cluster needs a majority of its members (1 of 1)'],
    ['ce w w', 'w-1', 'w-1 cannot be installed without cp-1: a node needs a control plane'],
  ])('of the bare hosts "%s" is refused %s alone', (layout, host, message) => {
    expect(check(laidOut(layout), host)).toThrow(expect.objectContaining({ code: 'FOUNDERS_LEFT_OUT', message }));
  });

  test('may have most members of a new etcd, or etcd without its control plane', () => {
    expect(check(laidOut('ce ce ce'), 'cp-1', 'w-1')).not.toThrow();
    expect(check(laidOut('c e w'), 'w-1')).not.toThrow();
  });

  test('may leave out hosts that are new to a cluster that runs', () => {
    expect(check(changing(laidOut('ce - -'), laidOut('ce ce ce', FLAGS)), 'cp-1')).not.toThrow();
  });
});
