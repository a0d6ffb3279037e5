import { execFileSync } from 'node:child_process';
import { describe, expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { reset } from '../../../playbooks/reset.ts';
import { quickVerify } from '../../../src/checks/verify/index.ts';
import { artifactsOf } from '../../../src/components/declare.ts';
import { APPLY_FIREWALL_RULES, OPENED_PORTS } from '../../../src/components/forwarding.ts';
import { KUBELET_CONFIG } from '../../../src/components/kubelet.ts';
import { NETWORK_PROVIDERS, RUNTIME_KINDS } from '../../../src/config/providers.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { emptyState } from '../../../src/engine/state.ts';
import { INSTALLED_PROBE } from '../../../src/phases/reset/scripts.ts';
import { providers } from '../../../src/providers/index.ts';
import { refuseOtherFields } from '../../../src/verbs/fixed-in-backup.ts';
import { providerChanges } from '../../../src/checks/guards/provider-changes.ts';
import { fixedValues } from '../../../src/view/fixed.ts';
import { PROVIDERS_PROBE } from '../../../src/view/installed-providers.ts';
import { NODES_PROBE } from '../../../src/view/nodes.ts';
import { nodesProbe } from '../../helpers/node-lines.ts';
import { CONTROL, fileOf, problemsOf } from '../config/problems.ts';
import { contextOf, stuck } from '../phases/context.ts';
import { change, clusterOf, findings, hosts } from '../preflight/hosts.ts';
import { context as verifyContext } from '../verify/situation.ts';

const NONE = '  network: { provider: none }';
const SOCKET = '/run/crio/crio.sock';
const EXTERNAL = `  runtime: { kind: external, socket: ${SOCKET} }`;
const RECORD = '/var/lib/slipway/state.json';

const stepsOf = (playbook, context) => makePlan(playbook, context, context.states).steps;
const fileOn = (spec, path) =>
  stepsOf(apply, contextOf(spec)).find(({ host, action }) => host === 'w-1' && action.kind === 'file' && action.path === path).action
    .content.text;
const artifacts = (spec) => artifactsOf(contextOf(spec), 'amd64').map(({ name }) => name);

/** Hosts that were installed from one cluster file, seen with another. */
function reread({ installed, now }) {
  const printed = execFileSync('sh', ['-c', PROVIDERS_PROBE.script.replace(RECORD, '-')], { input: fileOn(installed, RECORD) });
  const probes = { [PROVIDERS_PROBE.name]: String(printed).trim(), [INSTALLED_PROBE.name]: 'path /opt/slipway' };
  const state = { ...emptyState, files: { [RECORD]: {} }, probes };
  return { ...contextOf(now), states: Object.fromEntries(Object.keys(hosts).map((name) => [name, state])) };
}

const resetScript = (context) =>
  stepsOf(reset, context)
    .flatMap(({ host, action }) => (host === 'w-1' ? action.script : []))
    .join('\n')
    .replace(/^\s*#.*$/gm, '');

test('every value that the cluster file allows has a provider', () => {
  const names = (wanted) => providers.filter(({ kind }) => kind === wanted).map(({ name }) => name);
  expect([names('network'), names('runtime')]).toEqual([NETWORK_PROVIDERS, RUNTIME_KINDS]);
});

test.each([NONE, EXTERNAL, `${NONE}\n${EXTERNAL}`])('every step of an installation can start: %s', (spec) => {
  expect(stuck(stepsOf(apply, contextOf(spec)))).toEqual([]);
});

describe('without a pod network', () => {
  test('nothing of flannel is fetched or installed', () => {
    expect([...artifacts(NONE), ...stepsOf(apply, contextOf(NONE)).map(({ id }) => id)].join(' ')).not.toMatch(/flannel|kube-router/);
  });

  test('firewalls allow the usual ports between nodes, and no rule depends on an interface', () => {
    expect(fileOn(NONE, OPENED_PORTS)).toContain('10.0.0.0/24 udp 4789\n');
    expect(fileOn(NONE, APPLY_FIREWALL_RULES)).not.toContain('cni0');
  });

  test('preflight accepts the unit of another network, and warns of its configuration', () => {
    const leftovers = [
      { of: 'cni', path: '/etc/cni/net.d/05-cilium.conflist' },
      { of: 'unit', path: '/etc/systemd/system/flanneld.service' },
    ];
    expect(findings({ facts: { 'w-1': change({ leftovers }) } })).toHaveLength(2);
    expect(findings({ cluster: clusterOf(NONE), facts: { 'w-1': change({ leftovers }) } })).toEqual([
      expect.stringMatching(/^warning leftovers .*05-cilium/),
    ]);
  });

  test('a reset leaves the interfaces and files of the network alone, even if the cluster file now says flannel', () => {
    const flannel = /flannel\.1|cni0|FLANNEL|subnet\.env/;
    expect(resetScript(reread({ installed: '', now: NONE }))).toMatch(flannel);
    expect(resetScript(reread({ installed: NONE, now: '' }))).not.toMatch(flannel);
  });

  test.each([
    [NONE, 'False NetworkPluginNotReady', { nodes: 'pass', cni: 'warn' }],
    [NONE, 'False the container runtime is down', { nodes: 'fail', cni: undefined }],
    [NONE, 'True', { nodes: 'pass', cni: undefined }],
    ['', 'False NetworkPluginNotReady', { nodes: 'fail', cni: undefined }],
  ])('verification of "%s" with nodes that report %s', (spec, ready, expected) => {
    const cluster = clusterOf(spec);
    const lines = Object.keys(hosts).map((name) => `version ${name} v${cluster.kubernetes.version}\nready ${name} ${ready}`);
    const states = { 'cp-1': { ...emptyState, probes: { [NODES_PROBE.name]: nodesProbe(lines.join('\n')) } } };
    const results = Object.fromEntries(quickVerify(verifyContext({ cluster, states })).map(({ id, ok }) => [id, ok]));
    expect({ nodes: results.nodes, cni: results.cni }).toEqual(expected);
  });

  test('a backup is restored only with its own provider, which is flannel if it names none', () => {
    const restore = (backup, now) => () => {
      const files = new Map([['fixed.json', Buffer.from(JSON.stringify(fixedValues(contextOf(backup))))]]);
      refuseOtherFields(clusterOf(now), { files, file: 'cluster.yaml' });
    };
    expect(restore(NONE, NONE)).not.toThrow();
    expect(restore(NONE, '')).toThrow('network.provider is flannel, but the backed-up cluster was created with none');
    expect(restore('', NONE)).toThrow('network.provider is none, but the backed-up cluster was created with flannel');
  });
});

describe('with an external runtime', () => {
  test('the kubelet uses its socket, and neither a runtime nor images are delivered', () => {
    expect(fileOn(EXTERNAL, KUBELET_CONFIG)).toContain(`containerRuntimeEndpoint: "unix://${SOCKET}"`);
    expect(artifacts(EXTERNAL).filter((name) => /^(containerd|runc|image-|cni-)/.test(name))).toEqual(['cni-plugins']);
  });

  test('CNI plugins are linked only for a network that needs them, and replace nothing', () => {
    const links = (spec) => stepsOf(apply, contextOf(spec)).filter(({ id }) => id.startsWith('w-1/cni-plugins/link/opt/cni/bin/'));
    expect(links(EXTERNAL).map(({ action }) => action.once)).toEqual([true, true, true, true, true]);
    expect(links(`${NONE}\n${EXTERNAL}`)).toEqual([]);
  });

  test('images are pulled once crictl is installed, and that once its directory exists', () => {
    const needsOf = (wanted) => stepsOf(apply, contextOf(EXTERNAL)).find(({ id }) => id === wanted).needs;
    expect(needsOf('w-1/runtime/image-pause')).toContain('w-1/crictl/link/crictl');
    expect(needsOf('w-1/crictl/file/etc/slipway/tools/crictl')).toContain('w-1/node/directory/etc/slipway/tools');
  });

  test('preflight refuses a node without the socket', () => {
    expect(findings({ cluster: clusterOf(EXTERNAL), probes: { 'w-1': { 'runtime-socket': 'missing\n' } } })).toEqual([
      expect.stringContaining(`error runtime [w-1] there is no socket at ${SOCKET}`),
    ]);
  });

  test('a reset removes pods through the recorded socket and touches nothing of containerd, whatever the cluster file says', () => {
    const script = resetScript(reread({ installed: EXTERNAL, now: '' }));
    expect(script).toMatch(/--runtime-endpoint=unix:\/\/\/run\/crio\/crio\.sock .* rmp --all/);
    expect(script).not.toMatch(/\/(run|etc|var\/lib)\/containerd|\bctr\b/);
  });
});

test.each([
  ['', '', []],
  [`${NONE}\n${EXTERNAL}`, `${NONE}\n${EXTERNAL}`, []],
  ['', NONE, ['network.provider is none, and the cluster was made with flannel (cp-1)']],
  [NONE, '', ['network.provider is flannel, and the cluster was made with none (cp-1)']],
  ['', EXTERNAL, ['runtime.kind is external, and the cluster was made with containerd (cp-1)']],
  [EXTERNAL, '', ['runtime.kind is containerd, and the cluster was made with external (cp-1)']],
  [
    EXTERNAL,
    EXTERNAL.replace(SOCKET, '/run/other.sock'),
    [`runtime.socket is /run/other.sock, and the cluster was made with ${SOCKET} (cp-1)`],
  ],
])('a cluster installed with "%s" and applied with "%s"', (installed, now, refusals) => {
  expect(providerChanges(reread({ installed, now })).map(({ message }) => message)).toEqual(refusals);
});

test.each([
  [
    ['  network: { provider: none, flannel: { backend: host-gw } }'],
    'spec.network.flannel: this has no effect with network.provider: none',
  ],
  [[NONE, '  components: { kube-router: { args: { v: 2 } } }'], 'spec.components.kube-router: this has no effect'],
  [['  runtime: { kind: external }'], 'an external runtime needs runtime.socket'],
  [['  runtime: { kind: external, socket: "unix:///run/a.sock" }'], 'without unix://'],
  [[`  runtime: { socket: ${SOCKET} }`], 'spec.runtime.socket: this has no effect with runtime.kind: containerd'],
  [
    [EXTERNAL.replace(' }', ', registryMirrors: [{ registry: docker.io, endpoints: ["https://m.example.com"] }] }')],
    'registryMirrors: this has no',
  ],
  [[EXTERNAL, '  artifacts: { versions: { runc: 1.5.5 } }'], 'spec.artifacts.versions.runc: this has no effect'],
  [[EXTERNAL, '  addons: { coredns: { nodeLocalCache: true } }'], 'the DNS cache needs an image that is pinned'],
])('a setting that cannot apply is refused: %s', (lines, problem) => {
  expect(problemsOf(fileOf([CONTROL], ...lines.map((line) => line.trim())))).toEqual([expect.stringContaining(problem)]);
});
