// The plans of the common topologies and verbs. A refactoring must not change them; any other change shows here what it does to clusters.
import { expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { remove } from '../../../playbooks/remove.ts';
import { restoreFromBackup } from '../../../playbooks/restore.ts';
import { upgrade } from '../../../playbooks/upgrade.ts';
import { sha256Of } from '../../../src/base/digest.ts';
import { parseCluster } from '../../../src/config/parse.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { normalize } from '../../../src/phases/context/normalize.ts';
import { INSTALLED_PROBE } from '../../../src/phases/reset/scripts.ts';
import { healthy } from '../preflight/hosts.ts';
import { contextOf } from './context.ts';
import { going, telling } from './going.ts';
import { installed } from './installed.ts';

/** Bare hosts with these roles. */
function bare(roles) {
  const hosts = Object.entries(roles).map(([name, own], i) => ({ name, address: `10.0.0.${11 + i}`, roles: own.split(' ') }));
  const file = { apiVersion: 'slipway.dev/v1', kind: 'Cluster', metadata: { name: 'prod' }, spec: { hosts } };
  const found = Object.fromEntries(hosts.map(({ name, address }) => [name, healthy(name, address)]));
  const { cluster, facts } = normalize(parseCluster(JSON.stringify(file), 'cluster.yaml').cluster, found);
  return { ...contextOf(), cluster, facts };
}

/** What would restart a daemon if it changed: the bytes of a file, and the inputs of a unit. */
function digestOf(action) {
  if (action.kind === 'unit') return action.digest.slice(0, 8);
  return action.kind === 'file' && 'text' in action.content ? sha256Of(action.content.text).slice(0, 8) : undefined;
}

/** One line for each step. A dependency of the same host is written without the host. */
function planText(playbook, context) {
  return makePlan(playbook, context, context.states)
    .steps.map(({ id, host, phase, lane, change, action, needs }) => {
      const after = needs.map((need) => need.replace(`${host}/`, '')).join(' ');
      return [id, phase, lane !== 'main' && `lane:${lane}`, change && `change:${change}`, digestOf(action), after && `< ${after}`]
        .filter(Boolean)
        .join(' ');
    })
    .join('\n');
}

const servers = { 'cp-1': 'control-plane', 'cp-2': 'control-plane', 'cp-3': 'control-plane' };

test.each([
  ['one host', { 'cp-1': 'control-plane worker' }],
  ['one control plane and two workers', { 'cp-1': 'control-plane', 'w-1': 'worker', 'w-2': 'worker' }],
  ['three control planes and two workers', { ...servers, 'w-1': 'worker', 'w-2': 'worker' }],
  ['a separate etcd host', { 'etcd-1': 'etcd', 'cp-1': 'control-plane', 'w-1': 'worker' }],
])('the installation of %s', (_, roles) => {
  expect(planText(apply, bare(roles))).toMatchSnapshot();
});

test('an upgrade', () => {
  expect(planText(upgrade, going('1.35.4', '1.36.3'))).toMatchSnapshot();
});

test('the removal of a worker', () => {
  const owned = 'path /opt/slipway\npath /var/lib/slipway/owned\npackage haproxy';
  const context = telling(installed(contextOf()).context, ['w-2', INSTALLED_PROBE], () => owned);
  const playbook = remove({ dead: false, force: false, timeout: 300 });
  expect(planText(playbook, { ...context, observer: 'cp-1', limit: ['w-2'] })).toMatchSnapshot();
});

test('a restore from a backup', () => {
  const snapshot = { sha256: 'abcdef0123456789'.repeat(4), size: 2 ** 30, run: 'r1', at: Date.UTC(2026, 11, 1) };
  expect(planText(restoreFromBackup(snapshot), installed(bare(servers)).context)).toMatchSnapshot();
});
