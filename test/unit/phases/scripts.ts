import { HTTP_GET } from '../../../src/base/http-get.ts';
import { apply } from '../../../playbooks/apply.ts';
import { join as joinHosts } from '../../../playbooks/join.ts';
import { remove } from '../../../playbooks/remove.ts';
import { reset } from '../../../playbooks/reset.ts';
import { restore, restoreFromBackup } from '../../../playbooks/restore.ts';
import { quote } from '../../../src/base/quote.ts';
import { encryption } from '../../../src/checks/verify/encryption.ts';
import { execLogs } from '../../../src/checks/verify/exec-logs.ts';
import { probeScript } from '../../../src/checks/verify/probe.ts';
import { objectsScript } from '../../../src/checks/verify/smoke-test-objects.ts';
import { callerScript } from '../../../src/checks/verify/smoke-test-script.ts';
import type { Host } from '../../../src/config/cluster.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { emptyState } from '../../../src/engine/state.ts';
import { probeAgentScript } from '../../../src/checks/network/probe-agent.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { verifyChecks } from '../../../src/providers/index.ts';
import { FLANNEL_STORE_PROBE } from '../../../src/providers/network/flannel/etcd-store.ts';
import { deleteNode, type NodeDeletion } from '../../../src/phases/tasks/remove-node.ts';
import { MEMBERS_PROBE } from '../../../src/view/members.ts';
import { NODES_PROBE } from '../../../src/view/nodes.ts';
import { INSTALLED_PROBE } from '../../../src/phases/reset/scripts.ts';
import { membersProbe } from '../../helpers/member-lines.ts';
import { nodesProbe } from '../../helpers/node-lines.ts';
import { contextOf } from './context.ts';
import { context as verifyContext, firstScriptOf } from '../verify/situation.ts';

/** Three control planes with etcd as the store, whose names, addresses and labels are all what a stranger would like them to be. */
function hostile(payload: string, { limit }: { limit?: number } = {}): Context {
  const label = (i: number): string => `${i}${payload}`;
  const change = (host: Host, i: number): Host => ({
    ...host,
    name: label(i),
    privateAddress: label(i),
    interface: label(i),
    roles: ['control-plane', 'etcd', 'worker'],
    labels: { [label(i)]: label(i) },
    taints: [{ key: label(i), value: label(i), effect: 'NoSchedule' }],
  });
  const fresh = contextOf('  network: { flannel: { store: etcd } }');
  const hosts = fresh.cluster.hosts.map(change);
  const rename = <T>(of: Readonly<Record<string, T>>): Record<string, T> =>
    Object.fromEntries(Object.values(of).map((value, i) => [hosts[i]!.name, value]));
  const units = { 'kubelet.service': { loaded: true, enabled: true, active: 'active', needsReload: false, restarts: 0, digest: 'x' } };
  const states = hosts.map(() => ({
    ...emptyState,
    units,
    probes: {
      [NODES_PROBE.name]: nodesProbe(hosts.flatMap(({ name }) => (/\s/.test(name) ? [] : `version ${name} v1.36.3`)).join('\n')),
      [INSTALLED_PROBE.name]: `path /opt/slipway\npackage ${payload}`,
      [MEMBERS_PROBE.name]: membersProbe('data\nmember, 0abc, started, another, https://10.0.0.9:2380, https://10.0.0.9:2379, false'),
      [FLANNEL_STORE_PROBE.name]: '',
    },
  }));
  const { network, api } = fresh.cluster;
  const cluster = {
    ...fresh.cluster,
    hosts,
    network: { ...network, podCidr: payload },
    api: { ...api, endpoint: { host: payload, port: 6443, noticeSeconds: 30 } },
  };
  return {
    ...fresh,
    cluster,
    facts: rename(fresh.facts),
    states: rename(Object.fromEntries(states.entries())),
    ...(limit === undefined ? {} : { limit: [hosts[limit]!.name], observer: hosts[0]!.name }),
  };
}

/** The scripts of a plan, by step. */
function scriptsOf(context: Context, playbook: Parameters<typeof makePlan<Context>>[0]): [string, string][] {
  return makePlan(playbook, context, context.states).steps.flatMap(({ id, action }): [string, string][] =>
    action.kind === 'script'
      ? [[id, action.script]]
      : action.kind === 'wait'
        ? [action.condition, action.before ?? ''].map((script): [string, string] => [id, script])
        : action.kind === 'local' && action.task === deleteNode.name
          ? [[id, (action.parameters as NodeDeletion).cleanUp ?? '']]
          : [],
  );
}

/** All that verify sends, with what it was told by hosts and by the cluster. */
function verifyScripts(context: Context, payload: string): [string, string][] {
  const checking = verifyContext({ cluster: context.cluster, facts: context.facts, states: context.states, patience: 0 });
  const probes = verifyChecks.flatMap((check) =>
    context.cluster.hosts.flatMap((host): [string, string][] => {
      const text = check.probe?.(host, checking);
      return text === undefined ? [] : [[`probe ${check.id}`, `${HTTP_GET}${text}`]];
    }),
  );
  const work = [encryption, execLogs].map((check): [string, string] => [`work ${check.id}`, firstScriptOf(check, checking, payload)]);
  const services = { echo: payload, self: payload, name: payload };
  const own = { name: payload, address: payload };
  const hostPort = { pod: payload, address: payload, port: 1 };
  return [
    ...probes,
    ...work,
    ['probes of a host', probeScript({ a: `: ${quote(payload)}` }, 5)],
    [
      'caller',
      callerScript({
        namespace: payload,
        own,
        port: 80,
        pods: { [payload]: payload },
        services,
        hostPort,
        outside: payload,
        socket: payload,
        patience: 0,
      }),
    ],
    ['observer', objectsScript({ namespace: payload, manifest: JSON.stringify(payload), pods: 1 })],
    ['station', probeAgentScript({ address: payload, token: 'abc' })],
  ];
}

/** Names stay as they may be, so that members of etcd are found; only addresses are what a stranger would like them to be. */
function withNames(context: Context): Context {
  const names = ['cp-1', 'cp-2', 'cp-3'];
  const renamed = <T>(of: Readonly<Record<string, T>>): Record<string, T> =>
    Object.fromEntries(Object.values(of).map((value, i) => [names[i]!, value]));
  const members = names.map((name, i) => `member, ${i}abc, started, ${name}, https://10.0.0.${i}:2380, https://10.0.0.${i}:2379, false`);
  const states = Object.values(context.states).map((state) => ({
    ...state,
    probes: {
      ...state.probes,
      [NODES_PROBE.name]: nodesProbe(names.flatMap((name) => (/\s/.test(name) ? [] : `version ${name} v1.36.3`)).join('\n')),
      [MEMBERS_PROBE.name]: membersProbe(['data', ...members].join('\n')),
    },
  }));
  const hosts = context.cluster.hosts.map((host, i) => ({ ...host, name: names[i]! }));
  return {
    ...context,
    cluster: { ...context.cluster, hosts },
    facts: renamed(context.facts),
    states: renamed(Object.fromEntries(states.entries())),
    limit: ['cp-2'],
    observer: 'cp-1',
  };
}

/** Shell text of every verb, each piece with the id of its step or what it is. Names, addresses and labels of the hosts have `payload` in them. */
export function everyScript(payload: string): [string, string][] {
  const removal = { dead: false, force: false, timeout: 1 };
  const one = hostile(payload, { limit: 1 });
  return [
    ...scriptsOf(hostile(payload), apply),
    ...scriptsOf(one, joinHosts),
    ...scriptsOf(one, remove(removal)),
    ...scriptsOf(one, remove({ ...removal, dead: true })),
    ...scriptsOf(withNames(hostile(payload)), remove(removal)),
    ...scriptsOf(one, reset),
    ...scriptsOf(one, restore({ othersAreGone: true }, 0)),
    ...scriptsOf(hostile(payload), restoreFromBackup({ sha256: 'a'.repeat(64), size: 1, run: payload, at: 0 })),
    ...verifyScripts(hostile(payload), payload),
  ];
}
