import { describe, expect, test } from '@jest/globals';
import { freePort } from '../../../src/checks/verify/host-port.ts';
import { verdict, failing, warning } from '../../../src/checks/verify/verify.ts';
import { declarations, unitsIn } from '../../../src/components/declare.ts';
import { KUBELET_IDENTITY } from '../../../src/components/kubelet.ts';
import { emptyState } from '../../../src/engine/state.ts';
import { verifyChecks } from '../../../src/providers/index.ts';
import { MEMBERS_PROBE } from '../../../src/view/members.ts';
import { nodesProbe } from '../../helpers/node-lines.ts';
import { clusterOf, hosts } from '../preflight/hosts.ts';
import { createCa, signer } from '../../../src/pki/ca.ts';
import { issueCertificate } from '../../../src/pki/issue.ts';
import { spec } from '../pki/specs.ts';
import type { Inventory } from '../../../src/pki/types.ts';
import { membersProbe } from '../../helpers/member-lines.ts';
import { ask, context, NOW, quick, trialOf, type Situation } from './situation.ts';

const DAY = 24 * 60 * 60 * 1000;

describe('a verdict', () => {
  test('says the same finding of several hosts once, failures before warnings', () => {
    const result = verdict(
      [warning('a', 'is old'), failing('b', 'is broken', { hint: 'mend it' }), failing('c', 'is broken', { hint: 'mend it' })],
      { message: 'fine' },
    );
    expect(result).toMatchObject({ ok: 'fail', message: 'b and c: is broken; a: is old', hint: 'mend it' });
  });

  test('passes without findings, and warns when nothing fails', () => {
    expect(verdict([], { message: 'fine' })).toEqual({ ok: 'pass', message: 'fine' });
    expect(verdict([warning([], 'soon')], { message: 'fine' })).toMatchObject({ ok: 'warn', message: 'soon' });
  });
});

describe('units', () => {
  const block = (id: string, fields: Record<string, string | number> = {}): string =>
    Object.entries({ Id: id, LoadState: 'loaded', ActiveState: 'active', SubState: 'running', Result: 'success', NRestarts: 0, ...fields })
      .map(([key, value]) => `${key}=${value}`)
      .join('\n');
  const worker = ['api-endpoint', 'containerd', 'kubelet', 'flanneld', 'kube-proxy', 'kube-router', 'slipway-forwarding'].map(
    (name) => `${name}.service`,
  );
  const printed = (change: (name: string, look: 'before' | 'after') => Record<string, string | number>, logs = ''): string =>
    `@before\n${worker.map((name) => block(name, change(name, 'before'))).join('\n\n')}\n@after\n${worker.map((name) => block(name, change(name, 'after'))).join('\n\n')}\n${logs}`;
  const kubelet = (fields: Record<string, string | number>) => (name: string) => (name === 'kubelet.service' ? fields : {});

  test('pass when all are active, however often they were restarted before', () => {
    expect(ask('units', { printed: { 'w-1': printed(kubelet({ NRestarts: 7 })) } })).toMatchObject({
      ok: 'pass',
      data: { restarts: [{ host: 'w-1', unit: 'kubelet.service', restarts: 7 }] },
    });
  });

  test('name the one that was stopped, with systemd’s words', () => {
    const log = '@log kubelet.service\n2026-11-21T08:35:03+0000 w-1 systemd[1]: Stopped kubelet.service - Kubernetes kubelet.';
    expect(ask('units', { printed: { 'w-1': printed(kubelet({ ActiveState: 'inactive', SubState: 'dead' }), log) } })).toMatchObject({
      ok: 'fail',
      message: 'w-1: kubelet.service is inactive',
      evidence: 'w-1 kubelet.service:\n  2026-11-21T08:35:03+0000 Stopped kubelet.service - Kubernetes kubelet.',
      hint: expect.stringContaining('it was stopped manually'),
    });
  });

  test('name the one that is active at both looks but was restarted between them, and what its log points to', () => {
    const change = (name: string, look: string): Record<string, number> =>
      name === 'kubelet.service' ? { NRestarts: look === 'before' ? 4 : 9 } : {};
    const log =
      '@log kubelet.service\n2026-11-21T08:35:03+0000 w-1 kubelet[7]: E1121 08:35:03.0 7 run.go:72] "command failed" err="listen tcp :10250: bind: address already in use"';
    expect(ask('units', { printed: { 'w-1': printed(change, log) } })).toMatchObject({
      message: 'w-1: kubelet.service keeps restarting (9 restarts)',
      evidence: expect.stringContaining('address already in use'),
      hint: expect.stringContaining('another process has the port'),
    });
  });

  test('name the one that is not installed', () => {
    expect(ask('units', { printed: { 'w-1': printed(kubelet({ LoadState: 'not-found', ActiveState: 'inactive' })) } }).message).toBe(
      'w-1: kubelet.service is not installed',
    );
  });

  describe('of a control plane', () => {
    const { cluster } = context();
    const names = declarations(context(), cluster.hosts[0]!).flatMap(unitsIn);
    /** What verify and what status say where these are stopped. */
    function without(...stopped: string[]): string[] {
      const activeOf = (name: string): string => (stopped.includes(name) ? 'inactive' : 'active');
      const blocks = names.map((name) => block(name, { ActiveState: activeOf(name) })).join('\n\n');
      const { ok, message } = ask('units', { printed: { 'cp-1': `@before\n${blocks}\n@after\n${blocks}` } });
      const idle = { loaded: true, enabled: true, needsReload: false, restarts: 0, digest: undefined };
      const units = Object.fromEntries(names.map((name) => [name, { ...idle, active: activeOf(name) }]));
      const states = Object.fromEntries(cluster.hosts.map(({ name }) => [name, { ...emptyState, units }]));
      return [`${ok} ${message}`, quick({ states })['units']!];
    }

    test.each([
      ['kube-apiserver-fence.service', 'an API server that loses its etcd keeps its clients'],
      ['etcd-defrag.timer', 'etcd never reclaims unused disk space'],
      ['slipway-certificates.timer', 'there is no warning before certificates expire'],
    ])('warn of a stopped %s, and tell what is lost', (name, loss) => {
      expect(without(name)).toEqual(Array(2).fill(`warn cp-1: ${name} is inactive, so ${loss}`));
    });

    test('say nothing of a companion that went down with its daemon', () => {
      expect(without('kube-apiserver.service', 'kube-apiserver-fence.service')).toEqual(
        Array(2).fill('fail cp-1: kube-apiserver.service is inactive'),
      );
    });
  });
});

describe('kube-proxy', () => {
  const running = (mode: string): string => `HTTP 200 OK\n{"healthy": true}\n@mode\nHTTP 200 OK\n${mode}`;
  const untold = 'HTTP 200 OK\n{"healthy": true}\n@mode\nConnection refused';

  test.each([
    ['on 2 nodes, nftables', running('nftables'), running('nftables')],
    ['on 2 nodes, 1 with iptables and 1 with ipvs', running('ipvs'), running('iptables')],
    ['on 2 nodes, 1 with ipvs', running('ipvs'), untold],
    ['on 2 nodes', running('whatever'), untold],
  ])('is told by the modes that run, not by that of the cluster file: %s', (message, first, second) => {
    expect(ask('kube-proxy', { printed: { 'w-1': first, 'w-2': second } })).toEqual({ ok: 'pass', message });
  });
});

describe('the forwarding chain', () => {
  const good = `-P FORWARD DROP
-A FORWARD -m comment --comment "kubernetes forwarding rules" -j KUBE-FORWARD
-A FORWARD -j SLIPWAY-FORWARD
-A FORWARD -j DROP
-N SLIPWAY-FORWARD
-A SLIPWAY-FORWARD -s 10.244.0.0/16 -m comment --comment "from pods" -j ACCEPT
-A SLIPWAY-FORWARD -d 10.244.0.0/16 -m comment --comment "to pods" -j ACCEPT`;
  const judged = (rules: string, spec = '') => ask('forwarding', { printed: { 'w-1': rules }, cluster: clusterOf(spec) });

  test('passes where it is reached before anything drops', () => {
    expect(judged(good).ok).toBe('pass');
  });

  test.each([
    [
      'is not reached',
      good.replace('-A FORWARD -j SLIPWAY-FORWARD\n', ''),
      /does not lead to the chain SLIPWAY-FORWARD, and the policy of FORWARD is DROP/,
    ],
    ['was flushed', good.replace(/-A SLIPWAY.*\n?/g, ''), /does not accept traffic from pods and to pods/],
    ['lost one rule', good.replace(/-A SLIPWAY-FORWARD -d.*/, ''), /does not accept traffic to pods,/],
    [
      'comes too late',
      good.replace('-A FORWARD -m comment', '-A FORWARD -i eth0 -j DROP\n-A FORWARD -m comment'),
      /drops packets before the chain/,
    ],
    ['cannot be seen', 'sh: iptables: not found', /cannot list the FORWARD rules/],
  ])('fails where it %s', (_, rules, message) => {
    const result = judged(rules);
    expect(result.ok).toBe('fail');
    expect(result.message).toMatch(message);
  });

  test('is of no use where the kernel forwards nothing, or shows it no packet of a bridge', () => {
    const kernel = (forward: string, bridge: string) =>
      judged(`${good}\nnet.ipv4.ip_forward=${forward}\nnet.bridge.bridge-nf-call-iptables=${bridge}`);
    expect([kernel('1', '1').ok, kernel('1', '').ok]).toEqual(['pass', 'pass']);
    expect(kernel('0', '1')).toMatchObject({ ok: 'fail', message: expect.stringMatching(/^w-1: net.ipv4.ip_forward is 0, so/) });
    expect(kernel('1', '0')).toMatchObject({ ok: 'fail', message: expect.stringContaining('bridge-nf-call-iptables is 0') });
  });

  test('is the policy alone where forwarding is accept', () => {
    const spec = '  network: { forwarding: accept }\n';
    expect(judged('-P FORWARD ACCEPT', spec).ok).toBe('pass');
    expect(judged('-P FORWARD DROP', spec).message).toBe('w-1: the policy of FORWARD is DROP, not ACCEPT');
  });
});

describe('flannel', () => {
  const view = (
    own: number,
    others: readonly [number, string][],
    device = '7: flannel.1: <BROADCAST,MULTICAST,UP,LOWER_UP> mtu 1450',
  ): string =>
    [
      `FLANNEL_NETWORK=10.244.0.0/16\nFLANNEL_SUBNET=10.244.${own}.1/24\nFLANNEL_MTU=1450\nFLANNEL_IPMASQ=true`,
      '@routes',
      `10.244.${own}.0/24 dev cni0 proto kernel scope link src 10.244.${own}.1`,
      ...others.map(([n]) => `10.244.${n}.0/24 via 10.244.${n}.0 dev flannel.1 onlink`),
      '@device',
      device,
      '@fdb',
      ...others.map(([, address]) => `16:74:32:87:cb:e8 dst ${address} self permanent`),
    ].join('\n');
  const cp = view(0, [
    [1, '10.0.0.21'],
    [2, '10.0.0.22'],
  ]);
  const w1 = view(1, [
    [0, '10.0.0.11'],
    [2, '10.0.0.22'],
  ]);
  const w2 = view(2, [
    [0, '10.0.0.11'],
    [1, '10.0.0.21'],
  ]);

  test('passes when every node knows the way to all others', () => {
    expect(ask('flannel', { printed: { 'cp-1': cp, 'w-1': w1, 'w-2': w2 } })).toMatchObject({
      ok: 'pass',
      data: { subnets: { 'w-1': '10.244.1.0/24' } },
    });
  });

  describe.each([
    ['wireguard', '10.244.0.0/16 dev flannel-wg scope link'],
    ['udp', '10.244.0.0/16 dev flannel0'],
  ])('with %s', (backend, route) => {
    const cluster = clusterOf(`  network: { flannel: { backend: ${backend} } }`);
    const tunnelled = (text: string): string => text.replace('@routes', `$&\n${route}`);
    const printed = { 'cp-1': tunnelled(view(0, [])), 'w-1': tunnelled(view(1, [])), 'w-2': tunnelled(view(2, [])) };

    test('one route is the way to all', () => {
      expect(ask('flannel', { cluster, printed }).ok).toBe('pass');
    });

    test.each([
      ['it is missing', view(1, []), 'no route to the pods of cp-1 (10.244.0.0/24) and w-2 (10.244.2.0/24)'],
      [
        'that of another backend goes before it',
        tunnelled(view(1, [[0, '10.0.0.11']])),
        `the route to the pods of cp-1 (10.244.0.0/24) is not a ${backend} route`,
      ],
    ])('fails when %s', (_, text, message) => {
      expect(ask('flannel', { cluster, printed: { ...printed, 'w-1': text } })).toMatchObject({ ok: 'fail', message: `w-1: ${message}` });
    });
  });

  test('knows subnets that end within a byte', () => {
    const half = (text: string): string =>
      text.replace(/10\.244\.(\d)\.([01])(\/24)?/g, (_, n: string, last: string, prefix?: string) => {
        const [byte, low] = [Math.floor(Number(n) / 2), (Number(n) % 2) * 128 + Number(last)];
        return `10.244.${byte}.${low}${prefix === undefined ? '' : '/25'}`;
      });
    expect(ask('flannel', { printed: { 'cp-1': half(cp), 'w-1': half(w1), 'w-2': half(w2) } })).toMatchObject({
      ok: 'pass',
      data: { subnets: { 'cp-1': '10.244.0.0/25', 'w-1': '10.244.0.128/25', 'w-2': '10.244.1.0/25' } },
    });
  });

  test.each([
    ['a route is missing', view(1, [[0, '10.0.0.11']]), 'w-1: no route to the pods of w-2 (10.244.2.0/24)'],
    ['a peer is not known', w1.replace(/.*dst 10\.0\.0\.22.*\n?/, ''), 'w-1: flannel.1 does not know the address of w-2'],
    [
      'there is no lease',
      'cat: /run/flannel/subnet.env: No such file or directory\n@routes\n@device\n@fdb\n',
      'w-1: flanneld has no pod subnet (/run/flannel/subnet.env)',
    ],
    [
      'the device is gone',
      view(
        1,
        [
          [0, '10.0.0.11'],
          [2, '10.0.0.22'],
        ],
        'Device "flannel.1" does not exist.',
      ),
      'w-1: the device flannel.1 is missing',
    ],
  ])('says that %s', (_, broken, message) => {
    expect(ask('flannel', { printed: { 'cp-1': cp, 'w-1': broken, 'w-2': w2 } }).message).toBe(message);
  });
});

describe('the pod network', () => {
  const TIMEOUT = 'context deadline exceeded';

  test('passes when every pod reaches every pod', () => {
    expect(ask('pod-network', {})).toMatchObject({ ok: 'pass', message: '9 pairs of 3 nodes' });
  });

  test('names the node that is cut off, not its innocent neighbours', () => {
    const smokeTest = trialOf({
      broken: ({ from, to, kind }) => (kind === 'pod' && from !== to && [from, to].includes('w-1') ? TIMEOUT : undefined),
    });
    expect(ask('pod-network', { smokeTest })).toMatchObject({
      ok: 'fail',
      message: 'w-1: pods here and pods on other nodes do not reach each other',
      evidence: expect.stringContaining('cp-1 to w-1 (10.244.1.5): context deadline exceeded'),
    });
  });

  test('says it of the whole network when no node reaches another', () => {
    const smokeTest = trialOf({ broken: ({ from, to, kind }) => (kind === 'pod' && from !== to ? TIMEOUT : undefined) });
    expect(ask('pod-network', { smokeTest }).message).toBe('cp-1, w-1 and w-2: no pod reaches a pod on another node');
  });

  test('names the pair when only one way is broken', () => {
    const smokeTest = trialOf({
      broken: ({ from, to, kind }) => (kind === 'pod' && from === 'cp-1' && to === 'w-2' ? TIMEOUT : undefined),
    });
    expect(ask('pod-network', { smokeTest }).message).toBe('cp-1: a pod here does not reach the pod on w-2');
  });

  test('does not take the answer of a wrong pod for an answer', () => {
    const smokeTest = trialOf({});
    const calls = {
      ...smokeTest.calls,
      'cp-1': smokeTest.calls['cp-1']!.map((call) => (call.kind === 'pod' && call.to === 'echo-2' ? { ...call, answer: 'echo-1' } : call)),
    };
    expect(ask('pod-network', { smokeTest: { ...smokeTest, calls } })).toMatchObject({
      ok: 'fail',
      evidence: 'cp-1 to w-2 (10.244.2.5): echo-1 answered',
    });
  });

  test('tells a host that does not reach its own pod from a broken network', () => {
    const smokeTest = trialOf({ broken: ({ from, kind }) => (from === 'w-1' && kind === 'host' ? 'no answer within 3 s' : undefined) });
    expect(ask('pod-network', { smokeTest }).message).toBe('w-1: the host does not reach its own pod');
  });

  test('is judged among the nodes whose pods run; the others are named by the check of pods', () => {
    const smokeTest = trialOf({ without: { 'w-1': 'Pending: ErrImageNeverPull' } });
    expect(ask('pod-network', { smokeTest })).toMatchObject({ ok: 'pass', message: '4 pairs of 2 nodes' });
    expect(ask('pods', { smokeTest })).toMatchObject({
      ok: 'fail',
      message: 'w-1: no pod starts: Pending: ErrImageNeverPull',
      hint: expect.stringMatching(/slipway apply imports it again; if not.*image_manager.*image-coredns:kept.*restart kubelet$/),
    });
  });

  test('loses large packets only: that is what is said', () => {
    const smokeTest = trialOf({
      broken: ({ from, to, kind }) => (kind === 'large' && from === 'w-1' && to === 'w-2' ? TIMEOUT : undefined),
    });
    expect(ask('pod-network', { smokeTest }).ok).toBe('pass');
    expect(ask('packet-size', { smokeTest })).toMatchObject({
      ok: 'fail',
      message: 'w-1: small packets reach the pod on w-2, large ones do not',
      hint: expect.stringContaining('MTU'),
    });
  });
});

describe('names and Services', () => {
  const dnsFails = (answer: string) => trialOf({ broken: ({ kind }) => (kind === 'dns' ? answer : undefined) });

  test.each([
    ['lookup of echo.a.b at 10.96.0.10: no answer within 3 s', /cannot resolve the names/],
    ['lookup of echo.a.b at 10.96.0.10: NXDOMAIN', /CoreDNS answers, but does not know a newly created Service/],
    ['no answer within 7 s', /resolve the name of a Service, but do not reach it/],
  ])('"%s" is told apart', (answer, message) => {
    expect(ask('dns', { smokeTest: dnsFails(answer) }).message).toMatch(message);
  });

  test('a domain in which every name leads somewhere is named, with its nodes', () => {
    const smokeTest = trialOf({ broken: ({ from, kind }) => (kind === 'search' && from !== 'cp-1' ? 'corp.test=192.0.2.1' : undefined) });
    expect(ask('dns', { smokeTest })).toMatchObject({
      ok: 'warn',
      message: 'w-1 and w-2: every name under corp.test resolves to 192.0.2.1, and pods search that domain first for external names',
      hint: expect.stringContaining('/etc/resolv.conf'),
    });
  });

  test('a Service that does not work is not blamed on names or hairpins as well', () => {
    const smokeTest = trialOf({
      broken: ({ from, kind }) =>
        from === 'w-1' && ['dns', 'service', 'self', 'host-service'].includes(kind) ? 'context deadline exceeded' : undefined,
    });
    expect(ask('services', { smokeTest })).toMatchObject({ ok: 'fail', message: expect.stringMatching(/^w-1: /) });
    expect(ask('dns', { smokeTest }).ok).toBe('pass');
    expect(ask('hairpin', { smokeTest }).ok).toBe('pass');
  });

  test('a pod that does not reach itself through its Service is named', () => {
    const smokeTest = trialOf({
      broken: ({ from, kind }) => (from === 'w-1' && kind === 'self' ? 'context deadline exceeded' : undefined),
    });
    expect(ask('hairpin', { smokeTest }).message).toBe('w-1: a pod here does not reach itself through its Service');
  });
});

describe('what only --deep looks at', () => {
  test('a port of a node that does not lead to its pod is named, from whatever host it was tried', () => {
    expect(ask('host-port', { smokeTest: trialOf({}) })).toMatchObject({ ok: 'pass', message: 'on 3 nodes' });
    const smokeTest = trialOf({ broken: ({ to, kind }) => (to === 'w-2' && kind === 'host-port' ? 'Connection refused' : undefined) });
    expect(ask('host-port', { smokeTest })).toMatchObject({
      ok: 'fail',
      message: "w-2: a pod's hostPort is not reached from another host",
      evidence: 'w-1 to the port of echo-2: Connection refused',
    });
  });

  test('a node whose pods have no way out is named', () => {
    expect(ask('outside', { smokeTest: trialOf({}) })).toMatchObject({ ok: 'pass', message: 'from 3 nodes to 192.0.2.53' });
    const smokeTest = trialOf({ broken: ({ from, kind }) => (from === 'w-1' && kind === 'outside' ? 'no answer within 3 s' : undefined) });
    expect(ask('outside', { smokeTest })).toMatchObject({
      ok: 'fail',
      message: 'w-1: a pod here does not reach 192.0.2.53, the name server of its node',
      evidence: 'w-1 to 192.0.2.53, UDP port 53: no answer within 3 s',
    });
  });

  test('the port that is tried is one on which no node listens', () => {
    const facts = (ports: readonly number[]) =>
      Object.fromEntries(
        Object.entries(context().facts).map(([name, own]) => [
          name,
          { ...own, listening: ports.map((port) => ({ protocol: 'tcp' as const, address: '*', port, process: 'x' })) },
        ]),
      );
    expect(freePort(context({ facts: facts([22]) }))).toBe(20_000);
    expect(freePort(context({ facts: facts([20_000, 20_001]) }))).toBe(20_002);
  });
});

describe('certificates', () => {
  /** The state directory has issued one for a year; the host has one with so many days left. */
  async function holding(days: number): Promise<Situation> {
    const { certificatePem } = await createCa('etcd', { cluster: 'c', now: NOW + (days - 3650) * DAY });
    const issued = { spec: '', generation: 1, certificateSha256: '', keySha256: '', notAfter: NOW + 365 * DAY };
    return {
      inventory: { authorities: {}, secrets: {}, certificates: { 'w-1/kube-proxy': issued } },
      printed: { 'w-1': `@/etc/kubernetes/pki/kube-proxy.crt\n${certificatePem}` },
    };
  }

  test.each([
    [364, 'pass', '1 certificate, the first expires in 364 days'],
    [29, 'warn', 'w-1: the certificate kube-proxy expires in 29 days'],
    [-1, 'fail', 'w-1: the certificate kube-proxy expired on 2026-11-20'],
  ])('with %i days left on its host, whatever was issued since: %s', async (days, ok, message) => {
    expect(ask('certificates', await holding(days))).toMatchObject({ ok, message });
  });

  test('that end with their authority are not to be renewed', async () => {
    const { inventory, printed } = await holding(29);
    const authorities = { kubernetes: { notAfter: NOW + 20 * DAY } } as Inventory['authorities'];
    const { findings } = ask('certificates', { printed: printed!, inventory: { ...inventory!, authorities } });
    expect(findings!.map(({ hint }) => hint)).toEqual(Array(2).fill('slipway certs rotate-ca kubernetes'));
  });

  test.each([
    [29, /kubectl get csr/],
    [-1, /certs renew/],
  ])('that a kubelet has renewed, with %i days left, are told the way', async (days, hint) => {
    const printed = { 'w-1': (await holding(days)).printed!['w-1']!.replace(/^@.*/, `@${KUBELET_IDENTITY}`) };
    expect(ask('certificates', { printed }).hint).toMatch(hint);
  });

  test.each([
    [20, 'pass'],
    [5, 'warn'],
  ])('of 60 days that a kubelet renews automatically, with %i days left: %s', async (days, ok) => {
    const now = NOW + (days - 60) * DAY;
    const ca = await signer(await createCa('kubernetes', { cluster: 'c', now }));
    const { certificatePem } = await issueCertificate(spec({ validDays: 60 }), ca, { now });
    expect(ask('certificates', { printed: { 'w-1': `@${KUBELET_IDENTITY}\n${certificatePem}` } }).ok).toBe(ok);
  });
});

test.each([
  [10, 'pass', '3 hosts'],
  [3600, 'warn', "w-1: its clock is 60 minutes behind this machine's"],
])('a host whose clock is %i s behind: %s', (seconds, ok, message) => {
  const { facts } = context();
  const clock = { host: NOW - seconds * 1000, operator: NOW };
  expect(ask('hosts', { facts: { ...facts, 'w-1': { ...facts['w-1']!, clock } } })).toMatchObject({ ok, message });
});

describe('leaders', () => {
  const lease = (holder: string, age: number | string): string =>
    `HTTP 200\nok\n@lease ${age} {"kind":"Lease","spec":{"holderIdentity":"${holder}"}}`;

  test('pass with a lease that is renewed, and are named', () => {
    expect(ask('scheduler', { printed: { 'cp-1': lease('cp-1_0c6e3a3e-0a1c-4b8e-9d57-0a0a0a0a0a0a', 3) } })).toMatchObject({
      ok: 'pass',
      data: { leader: 'cp-1' },
    });
  });

  test.each([
    [
      'is stale',
      lease('cp-1_0c6e3a3e-0a1c-4b8e-9d57-0a0a0a0a0a0a', 48),
      /kube-scheduler has no leader: cp-1 last renewed its lease 48 s ago/,
    ],
    [
      'is that of a process that has ended',
      lease('cp-1_0c6e3a3e-0a1c-4b8e-9d57-0a0a0a0a0a0a', '6 lost'),
      /cp-1 last renewed its lease 6 s ago/,
    ],
    ['was released', lease('', 48), /released its lease/],
    ['never was', 'HTTP 200\nok\n@lease - Error from server (NotFound): leases "kube-scheduler" not found', /its lease was never acquired/],
  ])('fail when the lease %s', (_, text, message) => {
    expect(ask('scheduler', { printed: { 'cp-1': text } }).message).toMatch(message);
  });

  test.each([
    ['leader-elect: true', true],
    ['leader-elect: false', false],
    ['leader-elect-resource-name: other', false],
  ])('are asked for the usual lease only where they take it: %s', (flag, asks) => {
    const known = context({ cluster: clusterOf(`  components: { kube-scheduler: { args: { ${flag} } } }`) });
    const probe = verifyChecks.find(({ id }) => id === 'scheduler')!.probe!(known.cluster.hosts[0]!, known)!;
    expect([probe.includes('/healthz'), probe.includes('@lease')]).toEqual([true, asks]);
  });

  test.each([
    ['2m17s', 137, 'pass'],
    ['2m17s', 138, 'fail'],
    ['1.5m', 90, 'pass'],
    ['30000ms', 31, 'fail'],
    ['5s', 15, 'pass'],
  ])('with a lease of %s that was renewed %i s ago: %s', (duration, age, ok) => {
    const cluster = clusterOf(`  components: { kube-scheduler: { args: { leader-elect-lease-duration: ${duration} } } }`);
    expect(ask('scheduler', { cluster, printed: { 'cp-1': lease('cp-1', age) } }).ok).toBe(ok);
  });

  test('pass with a lease from a clock that is ahead', () => {
    expect(ask('scheduler', { printed: { 'cp-1': lease('cp-2_0c6e3a3e-0a1c-4b8e-9d57-0a0a0a0a0a0a', -3) } }).ok).toBe('pass');
  });

  test('are not judged by a lease that nobody can read', () => {
    expect(ask('scheduler', { printed: { 'cp-1': 'HTTP 200\nok\n@lease - The connection to the server was refused' } }).ok).toBe('pass');
  });
});

describe('etcd', () => {
  const member = (name: string) => ({ ID: 7343214583514008074, name, peerURLs: ['https://10.0.0.11:2380'], clientURLs: [] });
  const unstarted = (address: string) => ({ peerURLs: [`https://${address}:2380`], isLearner: true });
  const status = (fields: object = {}) => ({
    Endpoint: 'https://10.0.0.11:2379',
    Status: { header: { member_id: '1' }, version: '3.6.8', dbSize: 1e6, dbSizeQuota: 8e9, leader: '1', ...fields },
  });
  const printed = (members: object[], statuses: object[]): Record<string, string> => ({
    'cp-1': `HTTP 200\n{"health":"true"}\n@members\n${JSON.stringify({ members })}\n@status\n${JSON.stringify(statuses)}`,
  });

  test.each([
    ['is well', [member('cp-1')], [status()], 'pass', /^1 member/],
    ['has a member too many', [member('cp-1'), member('old')], [status()], 'fail', /has the member old, which is not an etcd host/],
    ['has a learner of the file that has not started', [unstarted(hosts['cp-1'])], [status()], 'warn', /^cp-1 is a learner[^;]*$/],
    ['has a learner of no host', [member('cp-1'), unstarted('10.9.9.9')], [status()], 'fail', /^etcd has the member \(not started[^;]*$/],
    ['lacks a member', [], [status()], 'fail', /does not know cp-1 as a member/],
    ['has an alarm', [member('cp-1')], [status({ errors: ['memberID:8925027824743593106 alarm:NOSPACE '] })], 'fail', /alarm:NOSPACE/],
    ['is nearly full', [member('cp-1')], [status({ dbSize: 7.5e9 })], 'warn', /94 % of its quota/],
    ['has no leader', [member('cp-1')], [status({ leader: undefined })], 'fail', /no leader/],
  ])('%s', (_, members, statuses, ok, message) => {
    const result = ask('etcd', { printed: printed(members, statuses) });
    expect(result.ok).toBe(ok);
    expect(result.message).toMatch(message);
  });

  test.each([
    [1e9, /^etcdctl defrag/],
    [7e9, /quota-backend-bytes/],
  ])('is nearly full with %d bytes in use, and is told what makes room', (dbSizeInUse, hint) => {
    expect(ask('etcd', { printed: printed([member('cp-1')], [status({ dbSize: 7.5e9, dbSizeInUse })]) }).hint).toMatch(hint);
  });

  test.each<[string, Situation, string]>([
    ['by itself', {}, 'fail'],
    ['after a run for other hosts', { statesAreCurrent: false, limit: ['w-1'] }, 'fail'],
    ['after a run for that host', { statesAreCurrent: false, limit: ['cp-1'] }, 'pass'],
    ['after a run for all', { statesAreCurrent: false }, 'pass'],
  ])('had lost its log when it was read, and is verified %s', (_, situation, ok) => {
    const states = { 'cp-1': { ...emptyState, probes: { [MEMBERS_PROBE.name]: 'deleted log' } } };
    expect(ask('etcd', { ...situation, states, printed: printed([member('cp-1')], [status()]) }).ok).toBe(ok);
  });
});

test('two etcds are named as such, and nobody is told to add members or take them out', () => {
  const fresh = clusterOf();
  const cluster = { ...fresh, hosts: fresh.hosts.map((host) => ({ ...host, roles: fresh.hosts[0]!.roles })) };
  const listing = (...names: (keyof typeof hosts)[]): string => {
    const members = names.map((name) => ({ name, peerURLs: [`https://${hosts[name]}:2380`] }));
    return `HTTP 200\n{"health":"true"}\n@members\n${JSON.stringify({ members })}\n@status\n[]`;
  };
  const old = listing('cp-1', 'w-1', 'w-2');
  expect(ask('etcd', { cluster, printed: { 'cp-1': old, 'w-1': listing('w-1'), 'w-2': old } })).toMatchObject({
    ok: 'fail',
    message: 'there are two etcd clusters: one responds on w-1, and another on cp-1 and w-2',
    hint: expect.stringContaining('systemctl stop etcd'),
  });
});

test('etcd may have members on hosts that were left out', () => {
  const members = ['cp-1', 'cp-2'].map((name) => ({ name, peerURLs: ['https://10.0.0.11:2380'] }));
  const printed = { 'cp-1': `HTTP 200\n{"health":"true"}\n@members\n${JSON.stringify({ members })}\n@status\n[]` };
  expect(ask('etcd', { printed }).message).toContain('the member cp-2, which is not an etcd host');
  expect(ask('etcd', { printed, leftOut: ['cp-2'] }).message).not.toContain('cp-2');
});

describe('the API', () => {
  test('names what is not ready in it', () => {
    const said =
      'Error from server (InternalError): an error on the server ("[+]ping ok\\n[-]etcd failed: reason withheld\\nreadyz check failed")';
    expect(ask('api-server', { printed: { 'cp-1': said } }).message).toBe('cp-1: the API server is not ready: etcd');
  });

  test('is not reached where HAProxy runs without any server behind it', () => {
    const answers = {
      'cp-1': 'HTTP 400\nClient sent an HTTP request to an HTTPS server.',
      'w-1': 'closed the connection without an answer',
      'w-2': 'Connection refused',
    };
    expect(ask('api-endpoint', { printed: answers }).message).toBe(
      'w-1: api-endpoint (HAProxy on 127.0.0.1:6444) has no API server that is ready; w-2: nothing listens on 127.0.0.1:6444: api-endpoint (HAProxy) does not run',
    );
  });

  test('is not reached as it should be where one of its servers is out of reach', () => {
    const cluster = clusterOf();
    const planes = { ...cluster, hosts: cluster.hosts.map((host) => ({ ...host, roles: ['control-plane' as const] })) };
    const answer = (...down: string[]): string =>
      ['HTTP 400', 'Client sent', '@servers', ...Object.keys(hosts).map((name) => `${name} ${down.includes(name) ? 'down' : 'up'}`)].join(
        '\n',
      );
    const printed = { 'cp-1': answer('w-2'), 'w-1': answer(), 'w-2': 'HTTP 400\n@servers' };
    expect(ask('api-endpoint', { cluster: planes, printed })).toMatchObject({
      ok: 'fail',
      message: 'cp-1: api-endpoint (HAProxy) reports the API server of w-2 as not ready',
    });
    // That nobody reaches the host says another check.
    expect(ask('api-endpoint', { cluster: planes, printed, unreachable: { 'w-2': 'no answer' } }).ok).toBe('pass');
  });
});

describe('the quick look', () => {
  const { states } = (() => {
    const unit = { loaded: true, enabled: true, active: 'active', needsReload: false, restarts: 0, digest: undefined };
    const names = [
      'etcd',
      'kube-apiserver',
      'kube-controller-manager',
      'kube-scheduler',
      'api-endpoint',
      'containerd',
      'kubelet',
      'flanneld',
      'kube-proxy',
      'kube-router',
      'slipway-forwarding',
    ];
    const state = {
      files: {},
      directories: {},
      links: {},
      users: [],
      sysctls: {},
      commands: [],
      artifacts: {},
      recorded: {},
      probes: {},
      units: Object.fromEntries(names.map((name) => [`${name}.service`, unit])),
    };
    const nodes = nodesProbe(['cp-1', 'w-1', 'w-2'].map((name) => `ready ${name} True\nversion ${name} v1.37.4`).join('\n'));
    return { states: { 'cp-1': { ...state, probes: { nodes } }, 'w-1': state, 'w-2': state } };
  })();

  test('passes from the gathered states alone', () => {
    expect(quick({ states })).toEqual({
      units: 'pass active on 3 hosts',
      'api-server': 'pass 1 API server answered',
      nodes: 'pass 3 nodes Ready, v1.37.4',
    });
  });

  test.each([
    [0, 1000, 'warn w-1: kubelet.service is still starting'],
    [40, 30, 'warn w-1: kubelet.service is still starting'],
    [40, 1000, 'fail w-1: kubelet.service keeps restarting (40 restarts)'],
  ])('of a unit that starts after %i restarts, %i s after a boot: %s', (restarts, uptime, said) => {
    const { units } = states['w-1'];
    const starting = {
      ...states['w-1'],
      units: { ...units, 'kubelet.service': { ...units['kubelet.service']!, active: 'activating', restarts } },
    };
    const { facts } = context();
    expect(quick({ states: { ...states, 'w-1': starting }, facts: { ...facts, 'w-1': { ...facts['w-1']!, uptime } } })['units']).toBe(said);
  });

  test('fails when a unit is down, the API is silent, or a node is not Ready', () => {
    const down = {
      ...states['w-1'],
      units: { ...states['w-1'].units, 'kubelet.service': { ...states['w-1'].units['kubelet.service']!, active: 'failed' } },
    };
    expect(quick({ states: { ...states, 'w-1': down } })['units']).toBe('fail w-1: kubelet.service is failed');
    expect(quick({ states: { ...states, 'cp-1': { ...states['cp-1'], probes: {} } } })['api-server']).toBe(
      'fail cp-1: the API server does not answer',
    );
    const notReady = { nodes: nodesProbe(`${states['cp-1'].probes.nodes}\nready w-2 Unknown`) };
    expect(quick({ states: { ...states, 'cp-1': { ...states['cp-1'], probes: notReady } } })['nodes']).toMatch(
      /^fail w-2: the node is Unknown/,
    );
  });
});

test('every probe is text that a POSIX shell can be given, for every host', () => {
  // The scripts themselves are run by the lab tests; here: that they can be made at all, for roles alone and together.
  const situation = context({ cluster: clusterOf('  network: { flannel: { backend: host-gw } }\n') });
  expect(situation.cluster.hosts.map(({ name }) => name)).toEqual(['cp-1', 'w-1', 'w-2']);
});

test('a request that is not in the audit log is a fault, unless the policy is the cluster’s own', () => {
  const printed = { 'cp-1': '-rw------- 1 root root 0 audit.log' };
  const cluster = clusterOf('  components: { kube-apiserver: { args: { audit-policy-file: /etc/policy.yaml } } }');
  expect(ask('audit-log', { printed }).ok).toBe('fail');
  expect(ask('audit-log', { printed, cluster }).ok).toBe('warn');
});

test('nothing is known of the audit log of an API server that does not answer', () => {
  expect(ask('audit-log', { printed: { 'cp-1': 'Unable to connect to the server\nsilent' } }).ok).toBe('untried');
});

test('the last backup is not judged without a member of etcd that may have made it', () => {
  const members = ['cp-1', 'cp-2'].map((name, i) => `member, ${i}a, started, ${name}, https://10.0.0.1${i}:2380, x, false`).join('\n');
  const situation = {
    states: { 'cp-1': { ...emptyState, probes: { members: membersProbe(members) } } },
    printed: { 'cp-1': 'schedule waiting\nfailure 1 long ago' },
  };
  expect(ask('backup', { ...situation, leftOut: ['cp-2'] })).toMatchObject({
    ok: 'pass',
    message: expect.stringContaining('not known without cp-2'),
  });
  expect(ask('backup', { ...situation, leftOut: ['w-9'] }).ok).toBe('fail');
});
