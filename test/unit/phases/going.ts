import { upgrade } from '../../../playbooks/upgrade.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import type { HostState } from '../../../src/engine/state.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { wantedVersions } from '../../../src/phases/context/versions.ts';
import { MEMBERS_PROBE } from '../../../src/view/members.ts';
import { NODES_PROBE } from '../../../src/view/nodes.ts';
import { RUNNING_PROBE } from '../../../src/view/running.ts';
import { editMembers, membersProbe } from '../../helpers/member-lines.ts';
import { editNodes, nodesProbe } from '../../helpers/node-lines.ts';
import { contextOf, statesAfter } from './context.ts';
import { installed } from './installed.ts';

/** A cluster that runs one version and is to have another one. */
export function going(from: string, to: string, ...[spec = '', change]: Parameters<typeof contextOf>): Context {
  const at = (version: string): Context => contextOf(`  kubernetes: { version: ${version} }\n${spec}`, change);
  const { states, context: before } = installed(at(from));
  const { context } = installed(at(to));
  const address = context.cluster.hosts[0]!.privateAddress!;
  const nodes = context.cluster.hosts.map(({ name }) => `ready ${name} True\nversion ${name} v${from}`).join('\n');
  const told: Record<string, string> = {
    [NODES_PROBE.name]: nodesProbe(`${states['cp-1']!.probes[NODES_PROBE.name]}\n${nodes}`),
    [MEMBERS_PROBE.name]: membersProbe(`data\nmember, 1abc, started, cp-1, https://${address}:2380, https://${address}:2379, false`),
  };
  const all = {
    ...context,
    lock: { version: 1 as const, artifacts: [...before.lock.artifacts, ...context.lock.artifacts] },
    intent: { verb: 'upgrade', upgrade: { force: false, timeout: 300 } },
    states: Object.fromEntries(
      Object.entries(states).map(([name, state]) => {
        const running = `runs kubelet ${from}${name === 'cp-1' ? `\nruns kube-apiserver ${from}\nruns etcd ${before.versions.etcd}` : ''}`;
        return [name, { ...state, probes: { ...state.probes, ...(name === 'cp-1' ? told : {}), [RUNNING_PROBE.name]: running } }];
      }),
    ),
  };
  return { ...all, hostVersions: wantedVersions(all) };
}

/** The states of its hosts when only the control plane has had its turn, and what runs says so. */
export function stoppedHalfway(from: string, to: string): Record<string, HostState> {
  const context = going(from, to);
  const { steps } = makePlan(upgrade, context, context.states);
  const done = steps.filter(({ lane, change }) => lane === 'delivery' || change === 'cp-1/etcd' || change === 'cp-1/control-plane');
  const states = statesAfter(done, context.states);
  const { probes, ...rest } = states['cp-1']!;
  const running = probes[RUNNING_PROBE.name]!.replace(`kube-apiserver ${from}`, `kube-apiserver ${to}`).replace(
    /etcd .*/,
    `etcd ${context.versions.etcd}`,
  );
  return { ...states, 'cp-1': { ...rest, probes: { ...probes, [RUNNING_PROBE.name]: running } } };
}

/** The same, where a host answers a probe otherwise. */
export function telling(context: Context, [host, { name }]: [string, { name: string }], change: (told: string) => string): Context {
  const state = context.states[host]!;
  const output = state.probes[name] ?? '';
  const edit = { [NODES_PROBE.name]: editNodes, [MEMBERS_PROBE.name]: editMembers }[name];
  const probes = { ...state.probes, [name]: edit ? edit(output, change) : change(output) };
  return { ...context, states: { ...context.states, [host]: { ...state, probes } } };
}
