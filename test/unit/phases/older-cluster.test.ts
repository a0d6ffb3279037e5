import { describe, expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { repair } from '../../../playbooks/repair.ts';
import { waitsFor } from '../../../src/engine/order.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import type { HostState } from '../../../src/engine/state.ts';
import type { Step, StepId } from '../../../src/engine/step.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { refuseUntrusted } from '../../../src/checks/guards/trust.ts';
import { contextOf, stuck } from './context.ts';
import { installed } from './installed.ts';

const NEW_FILES = ['/etc/etcd/pki/client-ca.crt', '/etc/kubernetes/pki/kubelet-ca.crt'];
const NEW_AUTHORITIES = ['etcd-client', 'kubelet-server'];
const NEW_DOCUMENTS = ['etcd-client-ca.crt', 'kubelet-ca.crt'];

const without = <T extends object>(all: T, isNew: (name: string) => boolean): T =>
  Object.fromEntries(Object.entries(all).filter(([name]) => !isNew(name))) as T;

/** Installed when `etcd` signed its clients and `kubernetes` the kubelets, and nobody had files of other authorities for them. */
function older(roles: Record<string, Context['cluster']['hosts'][number]['roles']>): Context {
  const fresh = contextOf('', (cluster) => ({
    ...cluster,
    hosts: cluster.hosts.map((host) => ({ ...host, roles: roles[host.name] ?? host.roles })),
  }));
  const render: Context['render'] = (template, data) =>
    NEW_FILES.reduce((text, path) => text.replaceAll(path, path.replace(/[^/]+$/, 'ca.crt')), fresh.render(template, data)).replace(
      /^# Signed by the CA .*\n/m,
      '',
    );
  const { context, states } = installed({ ...fresh, render, now: fresh.now - 1 });
  const { authorities, certificates, secrets } = context.inventory;
  return {
    ...context,
    render: fresh.render,
    inventory: {
      authorities: without(authorities, (name) => NEW_AUTHORITIES.includes(name)),
      certificates,
      secrets: without(secrets, (name) => NEW_DOCUMENTS.includes(name)),
    },
    states: Object.fromEntries(
      Object.entries(states).map(([name, state]): [string, HostState] => [
        name,
        {
          ...state,
          files: without(state.files, (path) => NEW_FILES.includes(path)),
          recorded: without(state.recorded, (id) => NEW_FILES.some((path) => id.endsWith(path))),
        },
      ]),
    ),
  };
}

function isBehind(steps: readonly Step[], id: string, before: string): boolean {
  const waits = waitsFor(steps);
  const open = new Set<string>([id]);
  for (const one of open) for (const each of waits.get(one as StepId)!) open.add(each);
  return id !== before && open.has(before);
}

describe('a cluster that was made before kubelets and clients of etcd had authorities of their own', () => {
  test.each([
    ['beside etcd', { 'cp-1': ['control-plane', 'etcd'] }, 'cp-1'],
    ['without a member of etcd, and first in the file', { 'cp-1': ['control-plane'], 'w-1': ['etcd'] }, 'w-1'],
  ] as const)('is taken over in an order in which everybody is trusted all the time: a control plane %s', (_, roles, member) => {
    const context = older(roles);
    const { steps } = makePlan(apply, context, context.states);
    expect(stuck(steps)).toEqual([]);
    expect(isBehind(steps, 'cp-1/kube-apiserver/unit', `${member}/etcd/serves`)).toBe(true);
    if (member !== 'cp-1')
      expect(isBehind(steps, 'cp-1/kube-apiserver/file/etc/kubernetes/pki/apiserver-etcd-client.crt', `${member}/etcd/serves`)).toBe(true);
    for (const node of ['cp-1', 'w-2'])
      expect(isBehind(steps, `${node}/kubelet/file/etc/kubernetes/pki/kubelet-server.crt`, 'cp-1/kube-apiserver/serves')).toBe(true);
    expect(() => refuseUntrusted(steps, context)).not.toThrow();
  });

  test('is taken over whole, or not at all', () => {
    const context = older({});
    const limited = { ...context, limit: ['w-1'] };
    expect(() => refuseUntrusted(makePlan(apply, limited, context.states).steps, limited)).toThrow('cp-1 does not yet trust');
    expect(() => refuseUntrusted(makePlan(repair, context, context.states).steps, context)).toThrow('cp-1 does not yet trust');
  });
});
