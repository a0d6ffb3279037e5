import { describe, expect, test } from '@jest/globals';
import { parseAllDocuments } from 'yaml';
import { apply } from '../../../playbooks/apply.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { emptyState, type HostState } from '../../../src/engine/state.ts';
import type { LocalAction, Step } from '../../../src/engine/step.ts';
import { declarations } from '../../../src/components/declare.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { addons } from '../../../src/phases/addons.ts';
import { builtIns, textOf } from '../../../src/phases/addons/built-in.ts';
import type { ApplyParameters } from '../../../src/phases/addons/tasks.ts';
import { runtime } from '../../../src/phases/runtime.ts';
import { builtInSets, stateAfter } from '../../helpers/addon-state.ts';
import { nodesProbe } from '../../helpers/node-lines.ts';
import { contextOf, only, stuck } from './context.ts';
import { installed } from './installed.ts';

const ON = '  addons: { metricsServer: true }';
const planOf = (spec: string, states: Readonly<Record<string, HostState>> = {}): readonly Step[] =>
  makePlan(only(addons), { ...contextOf(spec), states }, states).steps;
const digestOf = ({ action }: Step): string => ((action as LocalAction).parameters as ApplyParameters).digest;
const words = (steps: readonly Step[]): string[] => steps.map((step) => step.summary);

describe('CoreDNS', () => {
  interface Rendered {
    kind: string;
    data: { Corefile: string };
    spec: {
      replicas: number;
      strategy: { rollingUpdate: { maxUnavailable: number } };
      template: { spec: { affinity?: { nodeAffinity?: object }; topologySpreadConstraints: { whenUnsatisfiable: string }[] } };
    };
  }

  /** What would be applied, where these nodes name no name server. */
  function rendered(spec = '', { deaf = [], only: hosts }: { deaf?: readonly string[]; only?: readonly string[] } = {}) {
    const whole = contextOf(spec, (cluster) => ({ ...cluster, hosts: cluster.hosts.filter(({ name }) => hosts?.includes(name) ?? true) }));
    const facts = Object.fromEntries(
      Object.entries(whole.facts).map(([name, own]) => [
        name,
        deaf.includes(name) ? { ...own, resolvConf: { ...own.resolvConf, nameservers: [] } } : own,
      ]),
    );
    const { template: manifest } = builtIns({ ...whole, facts }).find(({ addon }) => addon.name === 'coredns')!;
    const objects = parseAllDocuments(textOf(whole, manifest)).map((document) => document.toJS() as Rendered);
    const of = (kind: string): Rendered => objects.find((object) => object.kind === kind)!;
    const { replicas, strategy, template } = of('Deployment').spec;
    const { affinity = {}, topologySpreadConstraints } = template.spec;
    const spread = topologySpreadConstraints[0]!.whenUnsatisfiable;
    const budget = of('PodDisruptionBudget').spec;
    return {
      corefile: of('ConfigMap').data.Corefile,
      replicas,
      affinity,
      spread,
      budget,
      pod: JSON.stringify(template),
      ...strategy.rollingUpdate,
    };
  }

  test('has its pods on different nodes wherever there are as many, and one may always be taken away', () => {
    expect(rendered()).toMatchObject({ replicas: 2, spread: 'DoNotSchedule', budget: { maxUnavailable: 1 } });
    expect(rendered('  addons: { coredns: { replicas: 3 } }')).toMatchObject({ replicas: 3, spread: 'DoNotSchedule' });
    for (const few of [
      rendered('', { only: ['cp-1'] }),
      rendered('  addons: { coredns: { replicas: 4 } }'),
      rendered('', { deaf: ['w-1', 'w-2'] }),
    ])
      expect(few.spread).toBe('ScheduleAnyway');
    expect(rendered('', { only: ['cp-1'] }).replicas).toBe(1);
  });

  test('lets all but one be taken away where they must be apart, since no other node may have them then', () => {
    expect(rendered('  addons: { coredns: { replicas: 3 } }')).toMatchObject({ spread: 'DoNotSchedule', budget: { maxUnavailable: 2 } });
    expect(rendered('  addons: { coredns: { replicas: 4 } }')).toMatchObject({ spread: 'ScheduleAnyway', budget: { maxUnavailable: 1 } });
    expect(rendered('', { only: ['cp-1'] })).toMatchObject({ budget: { maxUnavailable: 1 } });
  });

  test('asks the name servers of nodes as long as one has any, and stays away from those without', () => {
    const asks = expect.stringContaining('forward . /etc/resolv.conf {');
    expect(rendered()).toMatchObject({ corefile: asks });
    expect(rendered().affinity.nodeAffinity).toBeUndefined();
    const mixed = rendered('', { deaf: ['w-2'] });
    expect(mixed.corefile).toEqual(asks);
    expect(JSON.stringify(mixed.affinity.nodeAffinity)).toContain('[{"key":"metadata.name","operator":"NotIn","values":["w-2"]}]');
    const none = rendered('', { deaf: ['cp-1', 'w-1', 'w-2'] });
    expect([none.corefile.includes('forward'), none.affinity.nodeAffinity]).toEqual([false, undefined]);
  });

  test('gets new pods with every other Corefile and only then, and its only pod goes when another one serves', () => {
    const podWith = (options: string): string => rendered(`  addons: { coredns: { ${options} } }`).pod;
    const own = (plugin: string): string => `corefile: ${JSON.stringify(`.:1053 {\n  health\n  ready\n  ${plugin}\n}\n`)}`;
    const others = ['', 'forwarders: [192.0.2.53]', 'stubDomains: { a.test: [192.0.2.53] }', own('log'), own('errors')];
    expect(new Set(others.map(podWith)).size).toBe(others.length);
    expect(podWith('replicas: 3')).toBe(podWith(''));
    expect([rendered().maxUnavailable, rendered('', { only: ['cp-1'] }).maxUnavailable]).toEqual([1, 0]);
  });

  test('takes stub domains, forwarders, or a whole Corefile', () => {
    const options = '{ stubDomains: { corp.example.com: [10.0.0.53, "10.0.0.54:5353"] }, forwarders: [192.0.2.53] }';
    const { corefile, affinity } = rendered(`  addons: { coredns: ${options} }`, { deaf: ['w-2'] });
    expect(corefile).toMatch(/^corp\.example\.com:1053 \{[^}]*forward \. 10\.0\.0\.53 10\.0\.0\.54:5353\n\}\n\.:1053 \{/);
    expect(corefile).toContain('forward . 192.0.2.53 {');
    expect(affinity.nodeAffinity).toBeUndefined();
    const own = '.:1053 {\n  health\n  ready\n  log "a: {b}"\n}\n';
    expect(rendered(`  addons: { coredns: { corefile: ${JSON.stringify(own)} } }`).corefile).toBe(own);
  });
});

describe('what starts pods', () => {
  /** The steps on nodes that it waits for. */
  const awaited = (id: string, context: Context): string[] =>
    makePlan(apply, context, context.states)
      .steps.find((step) => step.id === id)!
      .needs.filter((need) => /\/(kubelet(?!\/file\/)|runtime)\//.test(need));

  test('waits in a new cluster for as many nodes as it has pods, with its image, and for a control plane only where workers are too few', () => {
    expect(awaited('cp-1/addons/coredns', contextOf())).toEqual([
      ...['w-1/kubelet/up', 'w-2/kubelet/up'],
      ...['w-1/runtime/image-coredns', 'w-2/runtime/image-coredns'],
    ]);
    const pair = contextOf('', (cluster) => ({ ...cluster, hosts: cluster.hosts.slice(0, 2) }));
    expect(awaited('cp-1/addons/coredns', pair)).toEqual([
      ...['w-1/kubelet/up', 'cp-1/kubelet/up'],
      ...['cp-1/runtime/image-coredns', 'w-1/runtime/image-coredns'],
    ]);
    expect(awaited('cp-1/addons/metrics-server', contextOf(ON))).toEqual(['w-1/kubelet/up', 'w-1/runtime/image-metrics-server']);
  });

  test('waits in one that runs for its image on every node', () => {
    const { context } = installed(contextOf());
    expect(awaited('cp-1/addons/metrics-server', { ...context, cluster: contextOf(ON).cluster })).toEqual(
      ['cp-1', 'w-1', 'w-2'].map((node) => `${node}/runtime/image-metrics-server`),
    );
  });

  test('does not wait for the turns of nodes that have its image', () => {
    const { context } = installed(contextOf());
    const { cluster } = contextOf('  addons: { coredns: { replicas: 3 } }\n  components: { containerd: { args: { log-level: info } } }');
    const { steps } = makePlan(apply, { ...context, cluster }, context.states);
    expect(steps.map(({ id }) => id)).toContain('w-1/containerd/unit');
    expect(steps.find(({ id }) => id === 'cp-1/addons/coredns')!.needs).toEqual(['cp-1/addons/api']);
  });

  test('is a new kubelet too, which waits for the image that every pod begins with', () => {
    expect(awaited('w-1/kubelet/unit', contextOf())).toEqual(['w-1/runtime/image-pause']);
  });

  const images = (id: string, context: Context): string[] => awaited(id, context).filter((need) => need.includes('/runtime/'));

  test.each(['cp-1', 'w-2'])('is flanneld, which makes %s Ready, and waits for all its images', (node) => {
    expect(images(`${node}/flanneld/unit`, contextOf(ON)).toSorted()).toEqual(
      ['coredns', 'metrics-server', 'pause'].map((name) => `${node}/runtime/image-${name}`),
    );
  });

  /** Without images, and with these units written and never started. */
  function interrupted(unstarted: readonly string[]): Context {
    const { context, states } = installed(contextOf());
    const state = states['w-1']!;
    const units = { ...state.units };
    for (const name of unstarted) units[name] = { ...units[name]!, enabled: false, active: 'inactive' };
    return { ...context, states: { ...states, 'w-1': { ...state, units, probes: { ...state.probes, images: '' } } } };
  }

  test('waits as well after a run that was interrupted when the runtime was there', () => {
    const context = interrupted(['kubelet.service', 'flanneld.service']);
    expect(images('w-1/kubelet/unit', context)).toEqual(['w-1/runtime/image-pause']);
    expect(images('w-1/flanneld/unit', context)).toContain('w-1/runtime/image-coredns');
  });

  test('does not wait for imports that wait for the turn of its node', () => {
    const { cluster } = contextOf('  components: { containerd: { args: { log-level: info } } }');
    const context = { ...interrupted(['flanneld.service']), cluster };
    expect(images('w-1/flanneld/unit', context)).toEqual([]);
    expect(stuck(makePlan(apply, context, context.states).steps)).toEqual([]);
  });
});

describe('metrics-server', () => {
  test('is there when it is asked for: its image on every node, its objects by one control plane', () => {
    const imported = (spec: string): string[] =>
      makePlan(only(runtime), contextOf(spec), {}).steps.flatMap(({ id }) =>
        id.endsWith('/image-metrics-server') ? [id.split('/')[0]!] : [],
      );
    expect([imported(''), imported(ON)]).toEqual([[], ['cp-1', 'w-1', 'w-2']]);
    expect(words(planOf(''))).not.toContain('apply metrics-server');
    const { steps } = makePlan(apply, contextOf(ON), {});
    expect(
      words(
        steps.filter(({ host, summary: text }) => host !== 'operator' && / metrics-server|image-metrics-server|metrics-server:/.test(text)),
      ),
    ).toEqual([
      ...Array.from({ length: 3 }, () => 'deliver image-metrics-server 0.9.0'),
      ...Array.from({ length: 3 }, () => 'import and pin the image registry.k8s.io/metrics-server/metrics-server:v0.9.0'),
      'give metrics-server its certificate',
      'apply metrics-server',
    ]);
  });

  test('is removed when the field is gone, and only then', () => {
    const { context, states } = installed(contextOf(ON));
    const applied = { ...context, addonState: stateAfter(builtInSets(context)) };
    expect(makePlan(only(addons), applied, states).steps).toEqual([]);
    const { steps } = makePlan(only(addons), { ...applied, cluster: contextOf().cluster }, states);
    expect(words(steps).slice(1)).toEqual(['remove metrics-server-tls', 'remove metrics-server']);
    expect(steps.flatMap(({ deletes = [] }) => deletes)).toContainEqual({ what: 'Secret kube-system/metrics-server' });
    const files = ['/etc/kubernetes/pki/metrics-server.crt', '/etc/kubernetes/pki/metrics-server.key'];
    expect(steps[1]!.action).toMatchObject({ parameters: { files } });
  });

  test('is removed, unlike CoreDNS, which stays unmanaged', () => {
    const { context, states } = installed(contextOf());
    const { cluster } = contextOf('  addons: { coredns: false }');
    expect(makePlan(only(addons), { ...context, cluster, addonState: stateAfter(builtInSets(context)) }, states).steps).toEqual([]);
  });

  test('is applied by the control plane that has its certificate, though another one asks the API', () => {
    const both = contextOf(ON, (cluster) => ({
      ...cluster,
      hosts: cluster.hosts.map((host) => (host.name === 'w-1' ? { ...host, roles: ['control-plane', 'etcd'] } : host)),
    }));
    const states = { 'w-1': { ...emptyState, probes: { nodes: nodesProbe('ready w-1 True') } } };
    const { steps } = makePlan(apply, { ...both, states }, states);
    const applied = steps.filter(({ phase, lane }) => phase === 'addons' && lane === 'api').map(({ id }) => id);
    expect(applied).toEqual(
      expect.arrayContaining(['w-1/addons/api', 'w-1/addons/coredns', 'cp-1/addons/api', 'cp-1/addons/metrics-server']),
    );
    expect(applied).not.toContain('cp-1/addons/coredns');
  });

  test('checks the kubelets’ certificates, and runs with nothing that it does not need', () => {
    const context = contextOf(ON);
    const objects = parseAllDocuments(context.render('metrics-server/metrics-server.yaml.hbs', { image: 'i' })).map(
      (document) => document.toJS() as { kind: string; metadata: { labels: Record<string, string> }; spec: unknown },
    );
    for (const { metadata } of objects)
      expect(metadata.labels).toMatchObject({ 'app.kubernetes.io/managed-by': 'slipway', 'app.kubernetes.io/name': 'metrics-server' });
    const { spec } = objects.find(({ kind }) => kind === 'Deployment') as {
      spec: { template: { spec: { securityContext: object; containers: { args: string[]; securityContext: object }[] } } };
    };
    const [container] = spec.template.spec.containers;
    expect(container!.args).toContain('--kubelet-certificate-authority=/etc/metrics-server/kubelet-ca.crt');
    expect(container!.args.join(' ')).not.toContain('insecure');
    expect(spec.template.spec.securityContext).toMatchObject({ runAsNonRoot: true, seccompProfile: { type: 'RuntimeDefault' } });
    expect(container!.securityContext).toEqual({
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ['ALL'] },
    });
  });

  test('shows the API server a certificate of the cluster, which is renewed with its Secret', () => {
    const given = planOf(ON).find(({ summary: text }) => text === 'give metrics-server its certificate')!;
    expect(makePlan(apply, contextOf(ON), {}).steps.find(({ id }) => id === given.id)!.needs).toEqual(
      expect.arrayContaining(['key', 'crt'].map((end) => `cp-1/metrics-server/file/etc/kubernetes/pki/metrics-server.${end}`)),
    );
    const context = contextOf(ON);
    const later = {
      ...context,
      inventory: {
        ...context.inventory,
        certificates: { 'cp-1/metrics-server': { generation: 4 } as Context['inventory']['certificates'][string] },
      },
    };
    const renewed = makePlan(only(addons), later, {}).steps.find(({ id }) => id === given.id)!;
    expect(digestOf(renewed)).not.toBe(digestOf(given));
    // It is no other wish, in the form in which a host remembers one.
    expect([given.wanted, renewed.wanted]).toEqual([expect.stringMatching(/^[0-9a-f]{16}$/), given.wanted]);
    const declared = (name: string): string[] => {
      const host = context.cluster.hosts.find((candidate) => candidate.name === name)!;
      return declarations(context, host).flatMap(({ declaration }) =>
        (declaration.certificates ?? []).map((certificate) => certificate.name),
      );
    };
    expect([declared('cp-1').includes('metrics-server'), declared('w-1').includes('metrics-server')]).toEqual([true, false]);
  });

  test('gets the certificate of another control plane when the one that had it is gone', () => {
    const digestOn = (name: string): string => {
      const context = contextOf(ON, (cluster) => ({
        ...cluster,
        hosts: cluster.hosts.filter((host) => host.name === name).map((host) => ({ ...host, roles: ['control-plane', 'etcd', 'worker'] })),
      }));
      return builtInSets(context).find((set) => set.name === 'metrics-server-tls')!.digest;
    };
    expect(digestOn('w-1')).not.toBe(digestOn('cp-1'));
  });

  test('may ask every kubelet from every node', () => {
    const from = (spec: string): string[] => {
      const context = contextOf(spec);
      return declarations(context, context.cluster.hosts[1]!).flatMap(({ declaration }) =>
        (declaration.ports ?? []).flatMap((port) => (port.port === 10250 ? [port.from] : [])),
      );
    };
    expect([from(''), from(ON)]).toEqual([['control-plane'], ['nodes']]);
  });
});
