import { execSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { rollback, upgrade } from '../../../playbooks/upgrade.ts';
import { componentVersions } from '../../../src/artifacts/catalog.ts';
import { isSlipwayError } from '../../../src/base/errors.ts';
import type { Host } from '../../../src/config/cluster.ts';
import { unstartableSteps, waitsFor } from '../../../src/engine/order.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { emptyState } from '../../../src/engine/state.ts';
import type { ScriptAction, Step } from '../../../src/engine/step.ts';
import { refuseChanges } from '../../../src/checks/guards/changes.ts';
import { ladder, nextVersion, refuseUnsafeRollback, refuseUnsafeVersions, upgradeTargets } from '../../../src/checks/guards/versions.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { NODES_PROBE } from '../../../src/view/nodes.ts';
import { RUNNING_PROBE } from '../../../src/view/running.ts';
import { snapshotOf, SNAPSHOTS, UPGRADES_PROBE, versionBefore } from '../../../src/view/upgrades.ts';
import { nodesProbe } from '../../helpers/node-lines.ts';
import { contextOf } from './context.ts';
import { going, telling } from './going.ts';
import { installed } from './installed.ts';

const stepsOf = (context: Context): readonly Step[] => makePlan(upgrade, context, context.states).steps;

/** Whether one step can only begin when the other one is done. */
function isBehind(steps: readonly Step[], id: string, before: string): boolean {
  const waits = waitsFor(steps);
  const seen = new Set<string>();
  const open = [id];
  for (const one of open) for (const each of waits.get(one as Step['id']) ?? []) if (!seen.has(each)) open.push((seen.add(each), each));
  return seen.has(before);
}

describe('an upgrade', () => {
  const steps = stepsOf(going('1.35.4', '1.36.3'));

  test('has an order in which every step has its turn', () => {
    expect(unstartableSteps(steps)).toEqual([]);
  });

  test('saves what etcd has when all hosts have all bytes, and before anything that serves is replaced', () => {
    const save = 'cp-1/save-etcd/snapshot';
    const deliveries = steps.filter(({ lane }) => lane === 'delivery').map(({ id }) => id);
    expect(deliveries.length).toBeGreaterThan(5);
    expect(deliveries.filter((id) => !isBehind(steps, save, id))).toEqual([]);
    const changes = steps.filter(({ change }) => change !== undefined).map(({ id }) => id);
    expect(changes).toContain('cp-1/kube-apiserver/unit');
    expect(changes.filter((id) => !isBehind(steps, id, save))).toEqual([]);
  });

  test('takes the nodes after the control plane, each without its pods, and the next one when it takes pods again', () => {
    const chain = [
      'cp-1/kube-apiserver/serves',
      'cp-1/drain-nodes/drain-cp-1',
      'cp-1/kubelet/unit',
      'cp-1/ready/units',
      'cp-1/drain-nodes/uncordon-cp-1',
      'cp-1/drain-nodes/drain-w-1',
      'w-1/kubelet/unit',
      'w-1/ready/units',
      'cp-1/drain-nodes/uncordon-w-1',
      'cp-1/drain-nodes/drain-w-2',
      'w-2/kubelet/unit',
    ];
    expect(chain.filter((id, i) => i > 0 && !isBehind(steps, id, chain[i - 1]!))).toEqual([]);
    expect(steps.find(({ id }) => id === 'w-1/kubelet/unit')?.effect).toBe('pods move to other nodes first');
  });

  test.each([[['worker']], [['control-plane']]] as const)('starts a new %s as a node when all API servers have the version', (roles) => {
    const context = going('1.35.4', '1.36.3', '', (cluster) => ({
      ...cluster,
      hosts: cluster.hosts.map((host, i) => ({ ...host, roles: [host.roles, ['control-plane'] as const, roles][i]! })),
    }));
    const planned = stepsOf({ ...context, states: { ...context.states, 'w-2': emptyState } });
    expect(unstartableSteps(planned)).toEqual([]);
    for (const unit of ['w-2/kubelet/unit', 'w-2/kube-proxy/unit'])
      expect(['cp-1', 'w-1'].filter((server) => !isBehind(planned, unit, `${server}/kube-apiserver/serves`))).toEqual([]);
  });

  test('to another minor of etcd has ended that change before anything of the API server is replaced', () => {
    const changes = stepsOf(going('1.36.3', '1.37.2')).flatMap(({ change }) => change ?? []);
    expect(changes.filter((change, i) => change !== changes[i - 1]).slice(0, 2)).toEqual(['cp-1/etcd', 'cp-1/control-plane']);
  });

  test('does not wait for a node that is not ready to say that its pods have ended', () => {
    const away = stepsOf(telling(going('1.35.4', '1.36.3'), ['cp-1', NODES_PROBE], (told) => told.replace('w-1 True', 'w-1 Unknown')));
    const waits = (node: string): boolean =>
      JSON.stringify(away.find(({ id }) => id === `cp-1/drain-nodes/drain-${node}`)!.action).includes('"kubelet":true');
    expect([waits('w-1'), waits('cp-1')]).toEqual([false, true]);
  });

  test('passes --force and the timeout to its drains, and cordons only temporarily', () => {
    const forced = stepsOf({ ...going('1.35.4', '1.36.3'), intent: { verb: 'upgrade', upgrade: { force: true, timeout: 7 } } });
    expect(forced.find(({ id }) => id === 'cp-1/drain-nodes/drain-w-1')!.action).toMatchObject({
      parameters: { force: true, timeout: 7, reason: 'upgrade' },
    });
  });

  test('of a patch leaves the pods where they are', () => {
    const patch = stepsOf(going('1.36.1', '1.36.3'));
    expect(patch.find(({ id }) => id === 'w-1/kubelet/unit')?.effect).toBe('pods keep running');
    expect(patch.filter(({ phase }) => phase === 'drain-nodes')).toEqual([]);
  });
});

describe.each([
  ['beside the API server', 'cp-1', {}],
  ['on a host of etcd alone', 'w-1', { 'cp-1': ['control-plane'], 'w-1': ['etcd'] }],
] as [string, string, Record<string, Host['roles']>][])('scheduled backups %s', (_, member, roles) => {
  const spec = '  backup: { recipients: [age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj] }';

  test.each([
    ['1.36.3', '1.37.2', upgrade],
    ['1.37.2', '1.36.3', rollback],
  ])('say %s until the API server has %s', (from, to, playbook) => {
    const found = going(from, to, spec, (cluster) => ({
      ...cluster,
      hosts: cluster.hosts.map((host) => ({ ...host, roles: roles[host.name] ?? host.roles })),
    }));
    const context = { ...found, intent: { verb: 'upgrade', upgrade: { ...found.intent.upgrade, back: playbook === rollback } } };
    const { steps } = makePlan(playbook, context, context.states);
    expect(isBehind(steps, `${member}/backup/file/etc/slipway/backup/run`, 'cp-1/kube-apiserver/serves')).toBe(true);
  });
});

test('a newer Slipway brings what it has newer within one version of Kubernetes by apply: in the same turns, and pods stay', () => {
  const fresh = contextOf('');
  const { states } = installed({ ...fresh, versions: { ...fresh.versions, etcd: '3.6.0', containerd: '2.0.0', flannel: '0.20.0' } });
  const { steps } = makePlan(apply, { ...installed(fresh).context, states }, states);
  const turns = Object.fromEntries(steps.flatMap(({ id, change }) => (/^(cp|w)-1\/[\w-]+\/unit$/.test(id) ? [[id, change]] : [])));
  expect(turns).toEqual({
    'cp-1/etcd/unit': 'cp-1/control-plane',
    ...Object.fromEntries(
      ['cp-1', 'w-1'].flatMap((host) => ['containerd', 'flanneld'].map((name) => [`${host}/${name}/unit`, `${host}/node`])),
    ),
  });
  expect(isBehind(steps, 'w-1/containerd/unit', 'cp-1/ready/units')).toBe(true);
});

test('apply saves what etcd has before it gives it another version, and only then', () => {
  const context = { ...going('1.37.2', '1.37.2'), intent: { verb: 'apply' } };
  const saves = (etcd: string): boolean => {
    const { probes, units, ...state } = context.states['cp-1']!;
    const running = probes[RUNNING_PROBE.name]!.replace(/etcd .*/, `etcd ${etcd}`);
    const other = { ...units, 'etcd.service': { ...units['etcd.service']!, digest: 'other' } };
    const states = { ...context.states, 'cp-1': { ...state, units: other, probes: { ...probes, [RUNNING_PROBE.name]: running } } };
    return isBehind(makePlan(apply, { ...context, states }, states).steps, 'cp-1/etcd/unit', 'cp-1/save-etcd/snapshot');
  };
  expect([saves('3.6.8'), saves(context.versions.etcd)]).toEqual([true, false]);
});

test('an upgrade removes what is older than the version before, at its end', () => {
  const context = going('1.36.3', '1.37.2');
  const { artifacts, ...state } = context.states['w-1']!;
  const old = { 'kubelet/1.35.4': 'x', 'image-pause/3.9.0': 'x', 'somebody/1.0.0': 'x' };
  const steps = stepsOf({ ...context, states: { ...context.states, 'w-1': { ...state, artifacts: { ...artifacts, ...old } } } });
  const [pruned, ...others] = steps.filter(({ phase }) => phase === 'prune');
  expect([pruned?.summary, others]).toEqual(['remove kubelet 1.35.4, image-pause 3.9.0', []]);
  expect(isBehind(steps, pruned!.id, 'w-2/ready/units')).toBe(true);
});

test('an upgrade leaves as many earlier versions as it is told to keep', () => {
  const context = going('1.36.3', '1.37.2');
  const { artifacts, ...state } = context.states['w-1']!;
  const old = { 'kubelet/1.34.4': 'x', 'kubelet/1.35.4': 'x', 'image-pause/3.9.0': 'x' };
  const states = { ...context.states, 'w-1': { ...state, artifacts: { ...artifacts, ...old } } };
  const pruned = (keep: number): string[] =>
    stepsOf({ ...context, states, intent: { verb: 'upgrade', upgrade: { ...context.intent.upgrade, keep } } }).flatMap(
      ({ phase, summary }) => (phase === 'prune' ? [summary] : []),
    );
  expect([pruned(2), pruned(3)]).toEqual([['remove kubelet 1.34.4'], []]);
});

describe('the way back', () => {
  const back: Context = { ...going('1.37.2', '1.36.3'), intent: { verb: 'upgrade', upgrade: { force: false, timeout: 300, back: true } } };
  const { steps } = makePlan(rollback, back, back.states);

  test('takes the nodes before the control plane, and leaves etcd', () => {
    expect(unstartableSteps(steps)).toEqual([]);
    const chain = [
      'cp-1/save-etcd/snapshot',
      'cp-1/drain-nodes/drain-cp-1',
      'cp-1/kubelet/unit',
      'cp-1/drain-nodes/uncordon-cp-1',
      'w-1/kubelet/unit',
      'cp-1/drain-nodes/uncordon-w-1',
      'w-2/kubelet/unit',
      'cp-1/drain-nodes/uncordon-w-2',
      'cp-1/kube-apiserver/unit',
    ];
    expect(chain.filter((id, i) => i > 0 && !isBehind(steps, id, chain[i - 1]!))).toEqual([]);
    expect(steps.filter(({ id }) => /\/etcd\/|deliver-artifacts\/etcd/.test(id))).toEqual([]);
  });

  test('begins with a node that is not ready', () => {
    const away = telling(back, ['cp-1', NODES_PROBE], (told) => told.replace('w-2 True', 'w-2 Unknown'));
    const planned = makePlan(rollback, away, away.states).steps;
    expect(unstartableSteps(planned)).toEqual([]);
    expect(isBehind(planned, 'cp-1/drain-nodes/drain-cp-1', 'cp-1/drain-nodes/uncordon-w-2')).toBe(true);
  });

  test('that goes on saves nothing in place of what the upgrade has saved', () => {
    const { probes, ...state } = back.states['cp-1']!;
    const told = {
      [RUNNING_PROBE.name]: probes[RUNNING_PROBE.name]!.replace('kube-apiserver 1.37.2', 'kube-apiserver 1.36.3'),
      [UPGRADES_PROBE.name]: '1.35.4-to-1.36.3.db\n1.36.3-to-1.37.2.db',
    };
    const half = { ...back, states: { ...back.states, 'cp-1': { ...state, probes: { ...probes, ...told } } } };
    const save = makePlan(rollback, half, half.states).steps.find(({ phase }) => phase === 'save-etcd')!;
    expect(save.summary).toContain('1.37.2-to-1.36.3.db');
    expect(/OUTDATED=.*/.exec((save.action as ScriptAction).script)![0]).toMatch(/^OUTDATED=\S*1.35.4-to-1.36.3.db\W*$/);
  });

  test('is refused where a kubelet would stay that is newer than its API server, or two minors back', () => {
    const refusal = (context: Context): unknown => {
      try {
        refuseUnsafeRollback(context, { emit: () => {} });
      } catch (error) {
        return isSlipwayError(error) && error.code;
      }
      return undefined;
    };
    expect(refusal(back)).toBeUndefined();
    expect(refusal({ ...back, limit: ['cp-1', 'w-1'] })).toBe('NODE_TOO_NEW');
    expect(refusal({ ...going('1.37.2', '1.35.4'), intent: { verb: 'upgrade', upgrade: back.intent.upgrade } })).toBe('MINOR_SKIPPED');
    expect(refusal({ ...going('1.36.3', '1.37.2'), intent: { verb: 'upgrade', upgrade: back.intent.upgrade } })).toBe(
      'NOTHING_TO_ROLL_BACK',
    );
  });
});

describe('what a cluster had before', () => {
  const runs = (version: string, snapshots: string): Context => {
    const context = going(version, version);
    const { probes, ...rest } = context.states['cp-1']!;
    return { ...context, states: { ...context.states, 'cp-1': { ...rest, probes: { ...probes, [UPGRADES_PROBE.name]: snapshots } } } };
  };

  test.each([
    ['after an upgrade', '1.37.2', '1.35.4-to-1.36.3.db\n1.36.3-to-1.37.2.db', '1.36.3'],
    ['after it was taken back, where it is', '1.36.3', '1.36.3-to-1.37.2.db\n1.37.2-to-1.36.3.db', '1.36.3'],
    ['after an upgrade whose first API server was put back, where it is', '1.36.3', '1.35.4-to-1.36.3.db\n1.36.3-to-1.37.2.db', '1.36.3'],
    ['after another etcd has come since', '1.37.2', '1.36.3-to-1.37.2.db\n1.37.2-to-1.37.2.db', '1.36.3'],
    ['without an upgrade, nobody knows', '1.37.2', '', undefined],
  ])('is known %s', (_, version, snapshots, before) => {
    expect(versionBefore(runs(version, snapshots), version)).toBe(before);
  });

  test('is in the snapshot that was saved when it was about to leave that version', () => {
    const back = runs('1.36.3', '1.35.4-to-1.36.3.db\n1.36.3-to-1.37.2.db\n1.37.2-to-1.36.3.db\n1.36.3-to-1.36.3.db');
    expect(snapshotOf(back, '1.36.3')).toMatchObject({ host: 'cp-1', path: '/var/lib/slipway/before-upgrade/1.36.3-to-1.37.2.db' });
    expect(snapshotOf(back, '1.37.2')).toBeUndefined();
  });

  test.each([
    [UPGRADES_PROBE.name, '1.36.3-to-1.37.2.db'],
    [RUNNING_PROBE.name, 'runs kube-apiserver 1.37.2'],
    [RUNNING_PROBE.name, 'runs kube-apiserver 1.34.0'],
    [RUNNING_PROBE.name, 'runs kubelet 1.37.2'],
  ])('is not for a worker to say: %s %s', (probe, text) => {
    const context = runs('1.36.3', '1.35.4-to-1.36.3.db');
    const { probes, ...rest } = context.states['w-1']!;
    const lied = { ...context, states: { ...context.states, 'w-1': { ...rest, probes: { ...probes, [probe]: text } } } };
    expect(upgradeTargets(lied)).toEqual(upgradeTargets(context));
    expect(snapshotOf(lied, '1.36.3')).toBeUndefined();
  });

  describe('after an upgrade that was given up for another one', () => {
    const saved = '1.36.1-to-1.36.3.db 200\n1.36.1-to-1.37.2.db 100';

    test('is what the last one in time has left', () => {
      expect(snapshotOf(runs('1.36.1', saved), '1.36.1')).toMatchObject({ to: '1.36.3' });
      expect(versionBefore(runs('1.37.2', `${saved}\n1.36.3-to-1.37.2.db 300`), '1.37.2')).toBe('1.36.3');
    });

    test('stays when the next snapshot is saved', () => {
      const steps = stepsOf(telling(going('1.36.3', '1.37.2'), ['cp-1', UPGRADES_PROBE], () => saved));
      const { script } = steps.find(({ phase }) => phase === 'save-etcd')!.action as ScriptAction;
      expect(/OUTDATED=.*/.exec(script)![0]).toMatch(/^OUTDATED=\S*1.36.1-to-1.37.2.db\W*$/);
    });

    test('is told by the times of the files', () => {
      const directory = mkdtempSync(join(tmpdir(), 'slipway-snapshots-'));
      const files = 'touch -d @200 1.36.1-to-1.36.3.db; touch -d @100 1.36.1-to-1.37.2.db; touch 1.36.3-to-1.37.2.db.new';
      const told = execSync(`${files}; ${UPGRADES_PROBE.script.replaceAll(SNAPSHOTS, '.')} | sort`, { cwd: directory, encoding: 'utf8' });
      rmSync(directory, { recursive: true });
      expect(told.trim()).toBe(saved);
    });
  });

  test('is told by the kubelets of control planes where the snapshots are lost on the way back', () => {
    const back = (host: string): Context =>
      telling(runs('1.37.2', ''), [host, RUNNING_PROBE], (told) => told.replace('kubelet 1.37.2', 'kubelet 1.36.3'));
    expect([versionBefore(back('cp-1'), '1.37.2'), versionBefore(back('w-1'), '1.37.2')]).toEqual(['1.36.3', undefined]);
  });

  test('is in the cluster file until an upgrade ends', () => {
    expect(versionBefore(runs('1.37.2', ''), '1.36.3')).toBe('1.36.3');
  });
});

describe.each(['1.36.3', '1.37.2'])('an upgrade that was stopped when all had %s', (version) => {
  const all = going(version, version);

  test('goes on where the cluster file does not say so yet', () => {
    expect(upgradeTargets({ ...all, versions: componentVersions('1.35.4') }).next).toBe(version);
    expect(upgradeTargets(all).next).not.toBe(version);
  });

  test('goes on where a node is still cordoned by it', () => {
    const cordoned = telling(all, ['cp-1', NODES_PROBE], (told) => `${told}\ncordoned w-2 yes\nupgraded w-2 yes`);
    expect(upgradeTargets(cordoned).next).toBe(version);
    expect(stepsOf(cordoned).map(({ id }) => id)).toContain('cp-1/drain-nodes/uncordon-w-2');
  });
});

describe('versions', () => {
  const known = ['1.34.2', '1.34.4', '1.35.4', '1.36.1', '1.36.3', '1.37.2'];

  test('are gone through one minor after the other, by the newest patch of each', () => {
    expect(ladder('1.34.2', '1.37.2', known)).toEqual(['1.35.4', '1.36.3', '1.37.2']);
    expect(nextVersion('1.34.2', known)).toBe('1.34.4');
    expect(nextVersion('1.34.4', known)).toBe('1.35.4');
    expect(nextVersion('1.37.2', known)).toBeUndefined();
  });

  test.each([
    ['1.34.4', '1.36.3', 'MINOR_SKIPPED', 'slipway upgrade --to 1.35.12, then slipway upgrade --to 1.36.3'],
    ['1.36.3', '1.36.1', 'VERSION_OLDER', 'slipway upgrade --to 1.36.3'],
  ])('%s does not go to %s', (from, to, code, way) => {
    try {
      refuseUnsafeVersions(going(from, to));
    } catch (error) {
      expect(isSlipwayError(error) && [error.code, error.hint]).toEqual([code, expect.stringContaining(way)]);
      return;
    }
    throw new Error('it was not refused');
  });

  test('of API servers are none older than a kubelet, also where a control plane is left out', () => {
    const without = (context: Context): Context => ({ ...context, limit: ['w-1', 'w-2'] });
    expect(() => refuseUnsafeVersions(without(going('1.36.3', '1.37.2')))).toThrow(expect.objectContaining({ code: 'SERVER_LEFT_OUT' }));
    expect(() => refuseUnsafeVersions(without(going('1.36.1', '1.36.3')))).not.toThrow();
  });

  test('of etcd go to 3.7 from a patch that works beside it', () => {
    const from = (version: string, to: string): Context =>
      telling(going('1.36.1', to), ['cp-1', RUNNING_PROBE], (told) => told.replace(/runs etcd .*/, `runs etcd ${version}`));
    expect(() => refuseUnsafeVersions(from('3.6.8', '1.37.2'))).toThrow(expect.objectContaining({ code: 'ETCD_TOO_OLD' }));
    expect(() => refuseUnsafeVersions(from('3.6.11', '1.37.2'))).not.toThrow();
    expect(() => refuseUnsafeVersions(from('3.6.8', '1.36.3'))).not.toThrow();
  });

  test('of kubelets are no more than three minors older than an API server', () => {
    const context = going('1.36.3', '1.37.2');
    const { probes, ...state } = context.states['cp-1']!;
    const withKubelet = (version: string): Context => {
      const told = nodesProbe(`${probes[NODES_PROBE.name]}\nversion w-1 v${version}`);
      return { ...context, states: { ...context.states, 'cp-1': { ...state, probes: { ...probes, [NODES_PROBE.name]: told } } } };
    };
    expect(() => refuseUnsafeVersions(withKubelet('1.34.4'))).not.toThrow();
    expect(() => refuseUnsafeVersions(withKubelet('1.33.6'))).toThrow(
      expect.objectContaining({ code: 'NODE_TOO_OLD', hint: expect.stringContaining('slipway upgrade --to 1.36.3') }),
    );
  });
});

describe('a node that an upgrade has left behind', () => {
  function behind(version: string): Context {
    const { states } = going('1.35.4', '1.35.4');
    const all = going('1.36.3', '1.36.3');
    const context = telling(
      { ...all, states: { ...all.states, 'w-1': states['w-1']! } },
      ['w-1', RUNNING_PROBE],
      () => `runs kubelet ${version}`,
    );
    return telling(context, ['cp-1', NODES_PROBE], (told) => told.replace('w-1 v1.36.3', `w-1 v${version}`));
  }
  const applying = (version: string): Context => ({ ...behind(version), intent: { verb: 'apply' } });

  test('gets no other minor by apply, which would not drain it', () => {
    expect(() => refuseChanges(applying('1.35.4'))).toThrow(
      expect.objectContaining({ code: 'VERSION_FIXED', hint: expect.stringContaining('slipway upgrade --to 1.36.3') }),
    );
  });

  test.each<[string, () => Context]>([
    ['by a patch', () => applying('1.36.1')],
    ['outside of the limit', () => ({ ...applying('1.35.4'), limit: ['cp-1', 'w-2'] })],
    ['in a restore', () => ({ ...applying('1.35.4'), intent: { verb: 'restore', driftOnly: false } })],
    ['while no API answers', () => telling(applying('1.35.4'), ['cp-1', NODES_PROBE], () => '')],
  ])('is not in the way %s', (_, context) => {
    expect(() => refuseChanges(context())).not.toThrow();
  });

  test.each(['1.35.4', '1.32.0'])('is drained and brought up to date from %s by an upgrade to the version of the others', (version) => {
    expect(() => refuseUnsafeVersions(behind(version))).not.toThrow();
    const steps = stepsOf(behind(version));
    expect(steps.filter(({ phase }) => phase === 'drain-nodes').map(({ summary }) => summary)).toEqual([
      'cordon and drain w-1',
      'uncordon w-1',
    ]);
    expect(isBehind(steps, 'w-1/kubelet/unit', 'cp-1/drain-nodes/drain-w-1')).toBe(true);
  });

  test('is not upgraded without a control plane that drains it', () => {
    expect(() => refuseUnsafeVersions({ ...behind('1.35.4'), limit: ['w-1'] })).toThrow(
      expect.objectContaining({ code: 'SERVER_LEFT_OUT', hint: expect.stringContaining('when a control plane can be reached') }),
    );
  });
});
