import { HTTP_GET } from '../../../src/base/http-get.ts';
import { apply } from '../../../playbooks/apply.ts';
import { join as joinHosts } from '../../../playbooks/join.ts';
import { remove } from '../../../playbooks/remove.ts';
import { reset } from '../../../playbooks/reset.ts';
import { restore, restoreFromBackup } from '../../../playbooks/restore.ts';
import { quote } from '../../../src/base/quote.ts';
import { verifyChecks } from '../../../src/checks/verify/index.ts';
import { probeScript } from '../../../src/checks/verify/probe.ts';
import { callerScript, observerScript } from '../../../src/checks/verify/trial-script.ts';
import type { Host } from '../../../src/config/cluster.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { emptyState } from '../../../src/engine/state.ts';
import { stationScript } from '../../../src/checks/network/station.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { drainScript } from '../../../src/phases/steps/drain.ts';
import { FLANNEL_STORE_PROBE } from '../../../src/phases/flannel-store.ts';
import { MEMBERS_PROBE } from '../../../src/view/members.ts';
import { NODES_PROBE } from '../../../src/view/nodes.ts';
import { OURS_PROBE } from '../../../src/phases/reset/scripts.ts';
import { contextOf } from './context.ts';
import { context as verifyContext } from '../verify/situation.ts';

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
      [NODES_PROBE.name]: hosts.map(({ name }) => `version ${name} v1.36.3`).join('\n'),
      [OURS_PROBE.name]: `path /opt/slipway\npackage ${payload}`,
      [MEMBERS_PROBE.name]: 'data\nmember, 0abc, started, another, https://10.0.0.9:2380, https://10.0.0.9:2379, false',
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
        : [],
  );
}

/** All that verify sends, with what it was told by hosts and by the cluster. */
function verifyScripts(context: Context, payload: string): [string, string][] {
  const checking = verifyContext({ cluster: context.cluster, facts: context.facts, states: context.states, patience: 0 });
  const trial = { namespace: payload, observer: context.cluster.hosts[0]!, pods: [{ name: payload, node: payload }] };
  const probes = verifyChecks.flatMap((check): [string, string][] => [
    ...context.cluster.hosts.flatMap((host): [string, string][] => {
      const text = check.probe?.(host, checking);
      return text === undefined ? [] : [[`probe ${check.id}`, `${HTTP_GET}${text}`]];
    }),
    ...(check.work ? [[`work ${check.id}`, check.work(trial, checking)] as [string, string]] : []),
  ]);
  const services = { echo: payload, self: payload, name: payload };
  const own = { name: payload, address: payload };
  const hostPort = { pod: payload, address: payload, port: 1 };
  const observer = { namespace: payload, observer: payload, manifest: JSON.stringify(payload), pods: [payload] };
  return [
    ...probes,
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
        runtime: payload,
        patience: 0,
      }),
    ],
    ['observer', observerScript({ ...observer, work: {}, patience: 0, grace: 0, takeover: 0 })],
    ['station', stationScript({ address: payload, token: 'abc' })],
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
      [NODES_PROBE.name]: names.map((name) => `version ${name} v1.36.3`).join('\n'),
      [MEMBERS_PROBE.name]: ['data', ...members].join('\n'),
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
    // No node that the API has is called so.
    ['drain', drainScript({ node: payload, force: false, timeout: 1, kubelet: true })],
  ];
}
