import { describe, expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { repair } from '../../../playbooks/repair.ts';
import { TIMER_FILE } from '../../../src/components/backup.ts';
import { CNI_CONFIG } from '../../../src/providers/network/flannel/cni-config.ts';
import { etcdStore, SUBNET_FILE } from '../../../src/providers/network/flannel/flanneld.ts';
import type { Host } from '../../../src/config/cluster.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { emptyState, type HostState } from '../../../src/engine/state.ts';
import { reconnect } from '../../../src/phases/reconnect.ts';
import { refuseLostMembers } from '../../../src/phases/steps/drift.ts';
import { apiStep, packageStep } from '../../../src/phases/steps/step-ids.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { certificatesOf } from '../../../src/phases/issue-certificates.ts';
import type { CertificateSpec } from '../../../src/pki/types.ts';
import { driftOf } from '../../../src/verbs/drift.ts';
import { DAEMON_FILES } from '../../../src/view/daemon-files.ts';
import { membersProbe } from '../../helpers/member-lines.ts';
import { editNodes, nodesProbe } from '../../helpers/node-lines.ts';
import { builtInSets, liveOf, manifestsOf, stateAfter, userAddon } from '../../helpers/addon-state.ts';
import { contextOf, statesAfter } from './context.ts';
import { digest, installed } from './installed.ts';

type Change = (state: HostState) => HostState;

/** A cluster that was installed as `then` says, with its hosts changed since, and a cluster file that says `now`. */
function cluster({ then = '', now = then, hosts = {} }: { then?: string; now?: string; hosts?: Record<string, Change> }): Context {
  const { states } = installed(contextOf(then));
  const { context } = installed(contextOf(now));
  const changed = Object.fromEntries(Object.entries(states).map(([name, state]) => [name, (hosts[name] ?? ((same) => same))(state)]));
  return { ...context, states: changed };
}

/** Without what only follows from the others. */
const stepsOf = (context: Context) => makePlan(repair, context, context.states).steps.filter(({ accompanies }) => !accompanies);
const drift = (context: Context): string[] => stepsOf(context).map(({ id, reason }) => `${id}: ${reason}`);
const pending = (context: Context): number | undefined => driftOf({ context, states: context.states, stamps: {} }).pending;

const unit =
  (name: string, change: Partial<HostState['units'][string]>): Change =>
  (state) => ({ ...state, units: { ...state.units, [name]: { ...state.units[name]!, ...change } } });
const file =
  (path: string, change: Partial<HostState['files'][string]>): Change =>
  (state) => ({ ...state, files: { ...state.files, [path]: { ...state.files[path]!, ...change } } });
const without =
  (path: string): Change =>
  (state) => ({ ...state, files: Object.fromEntries(Object.entries(state.files).filter(([name]) => name !== path)) });

const NOTE = manifestsOf('apiVersion: v1\nkind: ConfigMap\nmetadata: { name: a }\n');

describe('drift', () => {
  test('is not there on hosts as they were left', () => {
    expect(drift(cluster({}))).toEqual([]);
  });

  const BACKUP = '  backup: { recipients: [age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p] }';

  test.each([
    ['scheduled backups', BACKUP],
    ['a mirror', '  runtime: { registryMirrors: [{ registry: docker.io, endpoints: [https://mirror.example] }] }'],
    ['a DNS cache', '  addons: { coredns: { nodeLocalCache: true } }'],
  ])('is not the directory for %s that the cluster file wants for the first time', (_, now) => {
    expect(drift(cluster({ now }))).toEqual([]);
  });

  test('is not the user and the directories of a role that a host is to get', () => {
    const members = membersProbe('data\nmember, 1abc, started, cp-1, https://10.0.0.11:2380, x, false');
    const { cluster: before, ...rest } = cluster({ hosts: { 'cp-1': (state) => ({ ...state, probes: { ...state.probes, members } }) } });
    const hosts = before.hosts.map((host): Host => (host.name === 'w-1' ? { ...host, roles: ['control-plane', 'etcd'] } : host));
    expect(drift({ ...rest, cluster: { ...before, hosts } }).filter((line) => /\/(user|directory)/.test(line))).toEqual([]);
  });

  test('is a daemon that still runs a program which an earlier run has replaced', () => {
    const hosts = { 'w-1': unit('kube-proxy.service', { replaced: true }) };
    expect(drift(cluster({ hosts }))).toEqual(['w-1/kube-proxy/unit: runs a program that was replaced']);
  });

  test('is never the deletion of what has left your manifests, though the same was done before', () => {
    const before = cluster({});
    const first = { ...before, userAddons: [], addonState: stateAfter([...builtInSets(before), NOTE]) };
    const { steps } = makePlan(apply, first, first.states);
    expect(steps.map(({ id }) => id)).toEqual(['cp-1/user-manifests/prune']);
    expect(drift({ ...first, states: statesAfter(steps, first.states) })).toEqual([]);
  });

  test('is not what the cluster file wants again, or wants away again', () => {
    const leaving = cluster({ then: BACKUP, now: '' });
    const { recorded } = statesAfter(makePlan(apply, leaving, leaving.states).steps, leaving.states)['cp-1']!;
    const remembering: Change = (state) => ({ ...state, recorded });
    const withdrawn: Change = (state) => without(TIMER_FILE)(remembering(state));
    expect(drift(cluster({ then: BACKUP, hosts: { 'cp-1': withdrawn } }))).toEqual([]);
    expect(drift(cluster({ then: BACKUP, now: '', hosts: { 'cp-1': remembering } }))).not.toContain('cp-1/backup/withdraw: to be done');
  });

  describe.each([
    ['kube-apiserver-fence.service', 'kube-apiserver'],
    ['etcd-defrag.timer', 'etcd'],
  ])('of the companion %s', (name, of) => {
    const companion = (change: Partial<HostState['units'][string]>): Change => unit(name, { loaded: true, ...change });
    const START = `cp-1/${of}/companion/${name}: to be done`;

    test.each(['inactive', 'failed'])('that is %s beside its daemon starts it, and nothing else, whatever is pending', (active) => {
      const hosts = { 'cp-1': companion({ active }) };
      expect(drift(cluster({ hosts }))).toEqual([START]);
      expect(drift(cluster({ hosts, now: `  components: { ${of}: { args: { log-format: json } } }` }))).toEqual([START]);
    });

    test('is started when systemd has read its daemon again', () => {
      const unread: Change = (state) => unit(`${of}.service`, { loaded: false })(companion({ active: 'inactive' })(state));
      const steps = stepsOf(cluster({ hosts: { 'cp-1': unread } }));
      expect(steps.find(({ id }) => id.endsWith(`/companion/${name}`))!.needs).toContain(`cp-1/${of}/unit`);
    });

    test.each<[string, Change]>([
      ['it runs', companion({ active: 'active' })],
      ['it is about to', companion({ active: 'inactive', starting: true })],
      ['its daemon is down', (state) => unit(`${of}.service`, { active: 'inactive' })(companion({ active: 'inactive' })(state))],
    ])('is none where %s', (_, change) => {
      expect(drift(cluster({ hosts: { 'cp-1': change } }))).not.toContain(START);
    });
  });

  describe('of what daemons make at their start', () => {
    const SOCKET = '/run/containerd/containerd.sock';
    const missing =
      (path: string): Change =>
      (state) => ({ ...state, probes: { ...state.probes, [DAEMON_FILES]: path } });
    const ids = (context: Context): string[] => stepsOf(context).map(({ id }) => id);

    test.each([
      [SOCKET, ['w-1/containerd/remake']],
      [SUBNET_FILE, ['w-1/flanneld/remake']],
      [CNI_CONFIG, ['w-1/containerd/remake', 'w-1/flanneld/remake']],
      ['/run/slipway-containerd/containerd.sock', []],
    ])('restarts those that need %s, whatever is pending', (path, restarts) => {
      const hosts = { 'w-1': missing(path) };
      expect(ids(cluster({ hosts }))).toEqual(restarts);
      expect(ids(cluster({ hosts, now: '  components: { flanneld: { args: { v: "2" } } }' }))).toEqual(restarts);
    });

    test('is none of a daemon that does not run', () => {
      const stopped: Change = (state) => unit('containerd.service', { active: 'inactive' })(missing(SOCKET)(state));
      expect(ids(cluster({ hosts: { 'w-1': stopped } }))).not.toContain('w-1/containerd/remake');
    });

    test('waits for the files that the daemon reads', () => {
      const both: Change = (state) => without('/etc/containerd/config.toml')(missing(SOCKET)(state));
      const [write, restart] = stepsOf(cluster({ hosts: { 'w-1': both } }));
      expect(restart).toMatchObject({ id: 'w-1/containerd/remake', needs: [write!.id] });
    });

    test('keeps images back until containerd is up again, and flanneld until the API is', () => {
      const unpinned: Change = (state) => missing(CNI_CONFIG)({ ...state, probes: { ...state.probes, images: '' } });
      const steps = stepsOf(cluster({ hosts: { 'cp-1': unit('kube-apiserver.service', { active: 'inactive' }), 'w-1': unpinned } }));
      const needs = Object.fromEntries(steps.map((step) => [step.id, step.needs]));
      expect(needs['w-1/runtime/image-pause']).toContain('w-1/containerd/remade');
      expect(needs['w-1/flanneld/remake']).toContain(apiStep({ name: 'cp-1' }));
    });

    test('keeps no first start of a daemon back, which a reload of the API endpoint ahead of it may wait for', () => {
      const damage = [
        missing(SOCKET),
        without('/etc/slipway/api-endpoint/haproxy.cfg'),
        unit('kube-apiserver.service', { loaded: false, active: 'inactive' }),
        unit('flanneld.service', { enabled: false, active: 'inactive' }),
      ];
      const damaged: Change = (state) =>
        damage.reduce((was, change) => change(was), { ...state, probes: { ...state.probes, images: '' } } as HostState);
      const start = stepsOf(cluster({ hosts: { 'cp-1': damaged } })).find(({ id }) => id === 'cp-1/flanneld/unit');
      expect(start!.needs.filter((need) => need.includes('/runtime/'))).toEqual([]);
    });

    test('does not get in the way of a node that registers again', () => {
      const told: Change = (state) => ({
        ...state,
        probes: { ...state.probes, nodes: nodesProbe(`${state.probes['nodes']!}\nunleased w-1 yes`) },
      });
      const steps = stepsOf(cluster({ hosts: { 'cp-1': told, 'w-1': missing(SUBNET_FILE) } }));
      expect(steps.at(-1)).toMatchObject({ id: 'w-1/flanneld/remake', needs: ['w-1/nodes/register'] });
    });

    test('is a link without routes, unless there is no other node to lead to', () => {
      const told: Change = (state) => ({
        ...state,
        probes: { ...state.probes, nodes: nodesProbe(`${state.probes['nodes']!}\nready cp-1 True\nready w-1 True`) },
      });
      const context = cluster({ hosts: { 'cp-1': told } });
      const own = context.facts['cp-1']!;
      const interfaces = [...own.interfaces, { ...own.interfaces[0]!, name: 'flannel.1' }];
      const unrouted = { ...context, facts: { ...context.facts, 'cp-1': { ...own, interfaces } } };
      expect(ids(unrouted)).toEqual(['cp-1/flanneld/remake']);
      expect(reconnect.plan({ ...unrouted, cluster: { ...context.cluster, hosts: context.cluster.hosts.slice(0, 1) } })).toEqual([]);
    });
  });

  test('is a Secret of ours that somebody deleted', () => {
    const then = '  addons: { metricsServer: true }';
    const context = cluster({ then });
    expect(drift({ ...context, addonState: stateAfter(builtInSets(context)) })).toEqual([]);
    const addonState = stateAfter(builtInSets(context), (live) => (live.kind === 'Secret' ? undefined : live));
    expect(drift({ ...context, addonState })).toEqual(['cp-1/addons/metrics-server-tls: missing: Secret kube-system/metrics-server']);
  });

  test('is an object that somebody changed in the cluster, and what he changed is named', () => {
    const labels = { 'f:metadata': { 'f:labels': { 'f:app.kubernetes.io/managed-by': {} } } };
    const owners = { 'slipway-coredns': labels, 'kubectl-edit': { 'f:data': { 'f:Corefile': {} } } };
    const before = cluster({});
    const isCorefile = ({ kind, metadata }: { kind: string; metadata: { name: string } }) =>
      kind === 'ConfigMap' && metadata.name === 'coredns';
    const context = { ...before, addonState: stateAfter(builtInSets(before), (live) => (isCorefile(live) ? liveOf(live, owners) : live)) };
    expect(stepsOf(context).map(({ summary: words, reason }) => [words, reason])).toEqual([
      ['apply CoreDNS again, overwriting external changes: data.Corefile of ConfigMap kube-system/coredns', 'changed by kubectl-edit'],
    ]);
    // With another wish in the cluster file it is for apply, which names it too.
    const both = {
      ...context,
      cluster: {
        ...context.cluster,
        addons: { ...context.cluster.addons, coredns: { stubDomains: {}, forwarders: ['192.0.2.53'], nodeLocalCache: false } },
      },
    };
    expect(stepsOf(both)).toEqual([]);
    expect(makePlan(apply, both, both.states).steps.map(({ summary: words }) => words)).toContainEqual(
      'apply CoreDNS again, overwriting external changes: data.Corefile of ConfigMap kube-system/coredns',
    );
  });

  test.each<[string, Change, string[]]>([
    ['a stopped unit', unit('kube-proxy.service', { active: 'inactive' }), ['w-1/kube-proxy/unit: is inactive']],
    ['a disabled unit', unit('kubelet.service', { enabled: false }), ['w-1/kubelet/unit: not enabled']],
    [
      'an edited file',
      file('/var/lib/kubelet/config.yaml', { sha256: digest('9') }),
      ['w-1/kubelet/file/var/lib/kubelet/config.yaml: content differs'],
    ],
    [
      'another mode',
      file('/var/lib/kubelet/config.yaml', { mode: '0644' }),
      ['w-1/kubelet/file/var/lib/kubelet/config.yaml: mode 0644, should be 0600'],
    ],
    [
      'a deleted certificate',
      without('/etc/kubernetes/pki/kubelet-server.crt'),
      [
        'operator/issue-certificates/w-1: to be done',
        'w-1/kubelet/file/etc/kubernetes/pki/kubelet-server.key: new content, known after issue',
        'w-1/kubelet/file/etc/kubernetes/pki/kubelet-server.crt: missing',
      ],
    ],
    [
      'another mode of a private key, whose bytes stay',
      file('/etc/kubernetes/pki/flannel-node.key', { mode: '0644' }),
      ['w-1/flanneld/file/etc/kubernetes/pki/flannel-node.key: mode 0644, should be 0600'],
    ],
    [
      'a deleted certificate that its daemon reads again when it is told to',
      without('/etc/kubernetes/pki/api-endpoint.crt'),
      [
        'operator/issue-certificates/w-1: to be done',
        'w-1/api-endpoint/file/etc/kubernetes/pki/api-endpoint.key: new content, known after issue',
        'w-1/api-endpoint/file/etc/kubernetes/pki/api-endpoint.crt: missing',
        'w-1/api-endpoint/reload: if needed, after: write /etc/kubernetes/pki/api-endpoint.key',
      ],
    ],
    ['a masked unit', unit('kube-proxy.service', { loaded: false, masked: true }), ['w-1/kube-proxy/unit: is masked']],
    [
      'a kernel parameter',
      (state) => ({ ...state, sysctls: { ...state.sysctls, 'net.ipv4.ip_forward': '0' } }),
      ['w-1/node/sysctls: net.ipv4.ip_forward is 0, should be 1'],
    ],
  ])('%s is one line, with what should be', (_, change, lines) => {
    expect(drift(cluster({ hosts: { 'w-1': change } }))).toEqual(lines);
  });

  test('a certificate that an interrupted run has issued and not brought restarts what reads it', () => {
    const then = '  network: { flannel: { store: etcd } }';
    const { inventory, ...context } = cluster({ then, hosts: { 'w-1': without(etcdStore.certificate) } });
    const issued = inventory.certificates['w-1/flannel-etcd']!;
    const again = { ...issued, generation: issued.generation + 1, certificateSha256: digest('8'), keySha256: digest('9') };
    const interrupted = { ...context, inventory: { ...inventory, certificates: { ...inventory.certificates, 'w-1/flannel-etcd': again } } };
    expect(drift(interrupted)).toContain('w-1/flanneld/unit: runs with other settings');
    // The unit file had been brought already, and its process was stopped for it.
    const stopped = unit('flanneld.service', { active: 'inactive' });
    const states = { ...interrupted.states, 'w-1': stopped(interrupted.states['w-1']!) };
    expect(drift({ ...interrupted, states })).toContain('w-1/flanneld/unit: is inactive');
  });

  test('a replaced binary is delivered again, and what runs it is looked at', () => {
    const replaced: Change = (state) => ({
      ...state,
      artifacts: Object.fromEntries(Object.entries(state.artifacts).filter(([name]) => !name.startsWith('kube-proxy/'))),
    });
    const ids = stepsOf(cluster({ hosts: { 'w-1': replaced } })).map(({ id }) => id);
    expect(ids.filter((id) => id.startsWith('w-1/'))).toEqual(['w-1/deliver-artifacts/kube-proxy', 'w-1/kube-proxy/unit']);
  });

  test('is a package that is gone, however it was once installed', () => {
    const gone: Change = (state) => ({
      ...state,
      commands: state.commands.filter((command) => command !== 'haproxy'),
      recorded: { ...state.recorded, [packageStep({ name: 'w-1' }, 'haproxy')]: '0123456789abcdef' },
    });
    expect(drift(cluster({ hosts: { 'w-1': gone } }))).toEqual([`${packageStep({ name: 'w-1' }, 'haproxy')}: haproxy not installed`]);
  });

  test('is not what the cluster file wants otherwise since', () => {
    const context = cluster({ then: '', now: '  network: { flannel: { mtu: 1400 } }' });
    expect(makePlan(apply, context, context.states).steps.length).toBeGreaterThan(0);
    expect(drift(context)).toEqual([]);
  });

  test('is found beside a pending change, which is left alone', () => {
    const context = cluster({
      now: '  network: { flannel: { mtu: 1400 } }',
      hosts: { 'w-2': unit('kubelet.service', { active: 'failed' }) },
    });
    expect(drift(context)).toEqual(['w-2/kubelet/unit: is failed']);
  });

  test.each(['inactive', 'failed'])(
    'is a unit that is %s, though it is to have other settings since: it is started with those that it has',
    (active) => {
      const now = '  components: { kubelet: { args: { v: 3 } } }';
      const context = cluster({ then: '', now, hosts: { 'w-2': unit('kubelet.service', { active }) } });
      const steps = stepsOf(context);
      expect(steps.map(({ summary }) => summary)).toEqual([`start kubelet.service, which is ${active}, with its current settings`]);
      expect(makePlan(apply, context, context.states).steps.map(({ id }) => id)).toContain('w-2/kubelet/unit');
    },
  );

  test('is not what an installation has not got to yet', () => {
    const context = cluster({ hosts: { 'w-1': () => emptyState } });
    const nodes = context.states['cp-1']!.probes['nodes']!;
    const states = {
      ...context.states,
      'cp-1': {
        ...context.states['cp-1']!,
        probes: { ...context.states['cp-1']!.probes, nodes: editNodes(nodes, (lines) => lines.replace(/.* w-1 .*\n?/g, '')) },
      },
    };
    expect(stepsOf({ ...context, states }).map(({ host }) => host)).not.toContain('w-1');
  });

  test('a node that is gone from the API is registered again', () => {
    const gone: Change = (state) => ({
      ...state,
      probes: { ...state.probes, nodes: editNodes(state.probes['nodes'], (lines) => lines.replace(/.* w-1 .*\n?/g, '')) },
    });
    expect(stepsOf(cluster({ hosts: { 'cp-1': gone } })).map(({ id }) => id)).toEqual(['w-1/nodes/register', 'cp-1/nodes/w-1/again']);
  });

  test('a node that was deleted and is back without its lease is registered again', () => {
    const bare: Change = (state) => ({
      ...state,
      probes: { ...state.probes, nodes: nodesProbe(`${state.probes['nodes']!}\nunleased w-1 yes`) },
    });
    expect(stepsOf(cluster({ hosts: { 'cp-1': bare } })).map(({ id }) => id)).toEqual(['w-1/nodes/register']);
    // In etcd nobody deletes it with the node.
    expect(stepsOf(cluster({ then: '  network: { flannel: { store: etcd } }', hosts: { 'cp-1': bare } }))).toEqual([]);
    const starting: Change = unit('flanneld.service', { active: 'activating' });
    expect(stepsOf(cluster({ hosts: { 'cp-1': bare, 'w-1': starting } })).map(({ id }) => id)).not.toContain('w-1/nodes/register');
  });

  test('a node that is back with another part of the pod network than its bridge has is registered again', () => {
    const repairs = (podCidr: string): string[] => {
      const told: Change = (state) => ({
        ...state,
        probes: { ...state.probes, nodes: nodesProbe(`${state.probes['nodes']!}\npods w-1 ${podCidr}`) },
      });
      const context = cluster({ hosts: { 'cp-1': told } });
      const facts = context.facts['w-1']!;
      const bridge = { name: 'cni0', mac: '', mtu: 1450, up: true, addresses: [{ address: '10.244.1.1', prefix: 24 }] };
      const routes = [...facts.routes, { destination: '10.244.1.0/24', via: undefined, device: 'cni0', source: '10.244.1.1' }];
      const bridged = { ...context.facts, 'w-1': { ...facts, routes, interfaces: [...facts.interfaces, bridge] } };
      return stepsOf({ ...context, facts: bridged }).map(({ id }) => id);
    };
    expect(['10.244.1.0/24', '10.244.3.0/24'].map(repairs)).toEqual([[], ['w-1/nodes/register']]);
  });

  test('is an etcd without space, which is made room in before all else', () => {
    const full: Change = (state) => ({ ...state, probes: { ...state.probes, members: `${state.probes['members'] ?? ''}\nNOSPACE` } });
    expect(drift(cluster({ hosts: { 'cp-1': full } }))).toEqual(['cp-1/etcd/space: to be done']);
    expect(pending(cluster({ hosts: { 'cp-1': full } }))).toBe(0);
  });

  describe('of what is in the cluster, where the observer has no record of it', () => {
    /** As after a join or a removal. */
    const told =
      (probe: string, change: (text: string) => string): Change =>
      (state) => ({
        ...state,
        recorded: Object.fromEntries(Object.entries(state.recorded).filter(([id]) => !id.includes('/nodes/'))),
        probes: { ...state.probes, [probe]: probe === 'nodes' ? editNodes(state.probes[probe], change) : change(state.probes[probe]!) },
      });
    const lacking = (lines: RegExp): Change => told('nodes', (text) => text.replace(lines, ''));
    const summaries = (hosts: Record<string, Change>): string[] => stepsOf(cluster({ hosts })).map(({ summary }) => summary);

    test('is the labels of a node that was deleted, whether or not its kubelet runs', () => {
      const gone = { 'cp-1': lacking(/.* w-2 .*/g) };
      expect(summaries(gone)).toEqual(['register the node w-2 again', 'set labels and taints of w-2']);
      expect(pending(cluster({ hosts: gone }))).toBe(0);
      expect(summaries({ ...gone, 'w-2': unit('kubelet.service', { active: 'inactive' }) })).toEqual(
        expect.arrayContaining(summaries(gone)),
      );
    });

    test('is not the labels of a host whose join has not got to its kubelet', () => {
      expect(summaries({ 'cp-1': lacking(/.* w-2 .*/g), 'w-2': (state) => ({ ...state, recorded: {} }) })).not.toContain(
        'set labels and taints of w-2',
      );
    });

    test('is a label that was taken away, and not one that was never set', () => {
      const context = cluster({
        hosts: { 'cp-1': told('nodes', (text) => `${text.replace(/(label w-.|ours w-1) .*/g, '')}\nready w-1 True\nready w-2 True`) },
      });
      expect(stepsOf(context).map(({ summary }) => summary)).toEqual(['set labels and taints of w-2']);
      expect(pending(context)).toBe(1);
    });

    test('is not a taint that has left the cluster file, which a plan names', () => {
      const tainted = (text: string): string => `${text.replace(/(ours w-2 ".*)"/, '$1 gpu:NoSchedule"')}\ntaint w-2 gpu=:NoSchedule`;
      const context = cluster({ hosts: { 'cp-1': told('nodes', tainted) } });
      expect(drift(context)).toEqual([]);
      expect(makePlan(apply, context, context.states).steps).toMatchObject([
        { summary: 'set labels and taints of w-2, and remove gpu:NoSchedule', reason: 'not done' },
      ]);
    });

    test('leaves a node the taint of a control plane that somebody else has given it', () => {
      const byHand = (text: string): string =>
        `${text.replace(/^label w-2 .*/gm, '')}\nready w-2 True\ntaint w-2 node-role.kubernetes.io/control-plane=:NoSchedule`;
      expect(summaries({ 'cp-1': told('nodes', byHand) })).toEqual(['set labels and taints of w-2']);
    });

    test('is an object of your manifests that was deleted, while their files are the same', () => {
      const before = cluster({});
      const after = (applied: string): string[] => {
        const sets = [...builtInSets(before), { ...NOTE, digest: applied }];
        const addonState = stateAfter(sets, (live) => (live.metadata.name === 'a' ? undefined : live));
        return drift({ ...before, userAddons: [userAddon(NOTE)], addonState });
      };
      expect(after(NOTE.digest)).toEqual(['cp-1/user-manifests/apply: missing: ConfigMap a']);
      expect(after('another text')).toEqual([]);
    });
  });

  describe('beside another name for the certificate of the API', () => {
    const wanting = (hosts: Record<string, Change> = {}): Context => ({
      ...cluster({ hosts }),
      cluster: contextOf('  api: { certSANs: [api.example.com] }').cluster,
      intent: { verb: 'repair' },
    });
    const issued = (context: Context): string[] => stepsOf(context).flatMap(({ host, summary }) => (host === 'operator' ? [summary] : []));

    test('is not that name', () => {
      const context = { ...wanting(), intent: { verb: 'apply' } };
      expect(driftOf({ context, states: context.states, stamps: {} })).toMatchObject({ drift: [], pending: 2 });
      expect(pending(wanting())).toBe(2);
    });

    test('is another certificate that is gone, which is issued alone', () => {
      const [{ name, certificatePath }] = certificatesOf(wanting(), wanting().cluster.hosts[0]!) as [CertificateSpec];
      expect(issued(wanting({ 'cp-1': without(certificatePath) }))).toEqual([`issue 1 certificate for cp-1 (${name})`]);
    });

    test('is that certificate near its end, or of a former authority', () => {
      const context = wanting();
      const { authorities } = context.inventory;
      const inventory = {
        ...context.inventory,
        authorities: { ...authorities, kubernetes: { ...authorities.kubernetes!, generation: 2 } },
      };
      const { certificates } = context.inventory;
      const key = 'cp-1/kube-apiserver';
      const expiring = { ...certificates, [key]: { ...certificates[key]!, notAfter: context.now + 60 * 86_400_000 } };
      for (const due of [
        { ...context, inventory: { ...context.inventory, certificates: expiring } },
        { ...context, inventory },
      ])
        expect(issued(due)[0]).toMatch(/[( ]kube-apiserver[,)]/);
    });
  });

  test('a worker that was installed anew gets everything again; a member of etcd is refused', () => {
    const anew = cluster({ hosts: { 'w-1': () => emptyState } });
    expect(
      new Set(
        stepsOf(anew)
          .filter(({ host }) => host !== 'operator')
          .map(({ host }) => host),
      ),
    ).toEqual(new Set(['w-1']));
    expect(() => refuseLostMembers(anew)).not.toThrow();
    const known = anew.states['cp-1']!.probes['nodes']!;
    const lost = cluster({ hosts: { 'cp-1': () => ({ ...emptyState, probes: { nodes: known } }) } });
    expect(() => refuseLostMembers(lost)).toThrow('cp-1 was reinstalled');
  });

  test('an empty etcd is refused under nodes that have no flanneld', () => {
    const hosts = { 'cp-1': () => emptyState, 'w-1': unit('flanneld.service', { enabled: false }), 'w-2': () => emptyState };
    expect(() => stepsOf(cluster({ hosts }))).toThrow('an empty cluster would terminate all pods on w-1');
  });

  test('the only member of etcd that was installed anew founds no empty cluster under the nodes', () => {
    expect(() => stepsOf(cluster({ hosts: { 'cp-1': () => emptyState } }))).toThrow(
      expect.objectContaining({
        code: 'ETCD_DATA_GONE',
        message: 'no etcd data is left on cp-1: an empty cluster would terminate all pods on w-1 and w-2',
      }),
    );
  });
});
