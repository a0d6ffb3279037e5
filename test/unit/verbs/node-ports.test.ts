import { expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { BOOT_UNIT_FILE, APPLY_FIREWALL_RULES } from '../../../src/components/forwarding.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import type { HostState } from '../../../src/engine/state.ts';
import { refuseClosingNodePorts } from '../../../src/checks/guards/node-ports.ts';
import { contextOf, statesAfter } from '../phases/context.ts';

// The suite `firewalls` covers the refusal with a real API. These cases must be decided without reading Services.

/** Runs the guard on a cluster whose API is down, for a plan that replaces the firewall script of w-1. */
async function check({ spec = '', ufw = true, restricted = false } = {}): Promise<void> {
  const fresh = contextOf(spec);
  const { steps } = makePlan(apply, fresh, {});
  const installed = statesAfter(steps, {})['w-1']!;
  const removed = restricted ? [APPLY_FIREWALL_RULES] : [APPLY_FIREWALL_RULES, BOOT_UNIT_FILE];
  const state: HostState = {
    ...installed,
    files: Object.fromEntries(Object.entries(installed.files).filter(([path]) => !removed.includes(path))),
  };
  const own = fresh.facts['w-1']!;
  const context = { ...fresh, states: { 'w-1': state }, facts: { ...fresh.facts, 'w-1': { ...own, firewall: { ...own.firewall, ufw } } } };
  const runner = (): Promise<never> => Promise.reject(new Error('Services were read'));
  await refuseClosingNodePorts(steps, context, { runner });
}

test('NodePorts are not closed while their use cannot be checked', async () => {
  await expect(check()).rejects.toMatchObject({
    code: 'NODE_PORTS_IN_USE',
    hint: expect.stringContaining('nodePorts: { allowFrom: [0.0.0.0/0] }'),
  });
});

test.each([
  ['has no firewall', { ufw: false }],
  ['restricts NodePorts already', { restricted: true }],
  ['keeps them open', { spec: '  network: { nodePorts: { allowFrom: [0.0.0.0/0] } }' }],
  ['closes them on request', { spec: '  network: { nodePorts: { allowFrom: [] } }' }],
])('nothing is refused for a node that %s', async (_, options) => {
  await expect(check(options)).resolves.toBeUndefined();
});
