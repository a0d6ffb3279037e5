import { describe, expect, test } from '@jest/globals';
import { apply } from '../../../playbooks/apply.ts';
import { componentsOf } from '../../../src/components/index.ts';
import { waitsFor } from '../../../src/engine/order.ts';
import { makePlan } from '../../../src/engine/plan.ts';
import { COMPONENT_NAMES } from '../../../src/config/component-names.ts';
import type { HostState } from '../../../src/engine/state.ts';
import type { Step } from '../../../src/engine/step.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { declarations } from '../../../src/components/declare.ts';
import { contextOf, stuck } from './context.ts';
import { digest, installed } from './installed.ts';
import { apiStep } from '../../../src/phases/steps/step-ids.ts';

const planOf = ({ context, states }: { context: Context; states: Record<string, HostState> }) => makePlan(apply, context, states).steps;
const named = (steps: readonly Step[]): string[] => steps.map(({ id }) => id).sort();

describe('the plan of apply', () => {
  test('is the same for the same context, and another for another', () => {
    const digestOf = (spec?: string): string => makePlan(apply, contextOf(spec), {}).digest;
    expect(digestOf()).toBe(digestOf());
    expect(digestOf('  network: { podCidr: 10.245.0.0/16 }')).not.toBe(digestOf());
  });

  test('names no secret: contents are references or texts of templates', () => {
    expect(JSON.stringify(makePlan(apply, contextOf(), {}))).not.toMatch(/PRIVATE KEY|secretbox/);
  });

  test('has no steps that wait for each other', () => {
    expect(stuck(makePlan(apply, contextOf(), {}).steps)).toEqual([]);
  });

  test('starts what talks to the API when there is one', () => {
    const { steps } = makePlan(apply, contextOf(), {});
    const waiting = steps.filter(({ action, needs }) => action.kind === 'unit' && needs.includes(apiStep({ name: 'cp-1' })));
    const clients = ['kubelet', 'flanneld', 'kube-proxy', 'kube-router'];
    expect(named(waiting)).toEqual(['cp-1', 'w-1', 'w-2'].flatMap((host) => clients.map((name) => `${host}/${name}/unit`)).sort());
  });

  test('starts them on a new node when the way to the API is there, and flanneld when its node is and it may ask for it', () => {
    const { steps } = makePlan(apply, contextOf(), {});
    const needsOf = (id: string): readonly string[] => steps.find((step) => step.id === id)!.needs;
    expect(needsOf('w-1/kubelet/unit')).toContain('w-1/api-endpoint/unit');
    expect(needsOf('w-1/kubelet/up')).toContain('w-1/kubelet/unit');
    expect(needsOf('w-1/flanneld/unit')).toContain('cp-1/addons/access');
    const place = steps.map(({ id }) => id);
    expect(place.indexOf('w-1/kubelet/up' as never)).toBeLessThan(place.indexOf('w-1/flanneld/unit' as never));
  });

  test('starts flanneld on the first nodes when they get subnets; on later ones, and with leases in etcd, there is nothing to wait for', () => {
    const waits = ({ context, states }: Parameters<typeof planOf>[0]): string[] =>
      planOf({ context, states }).flatMap(({ id, needs }) => (needs.some((need) => need.endsWith('/subnets')) ? [id] : []));
    expect(waits({ context: contextOf(), states: {} })).toEqual(['cp-1/flanneld/unit', 'w-1/flanneld/unit', 'w-2/flanneld/unit']);
    expect(waits({ context: contextOf('  network: { flannel: { store: etcd } }'), states: {} })).toEqual([]);
    const { context, states } = installed(contextOf());
    const { 'w-1': _, ...others } = states;
    expect(named(planOf({ context: { ...context, states: others }, states: others }))).toContain('w-1/flanneld/unit');
    expect(waits({ context: { ...context, states: others }, states: others })).toEqual([]);
  });

  test('writes the files of flanneld on a new node without waiting for the API, and starts it after the kubelet', () => {
    const waits = waitsFor(makePlan(apply, contextOf(), {}).steps);
    const before = (id: string): string[] => {
      const found = new Set(waits.get(id as never));
      for (const each of found) for (const earlier of waits.get(each)!) found.add(earlier);
      return [...found];
    };
    expect(before('w-1/flanneld/file/etc/systemd/system/flanneld.service')).not.toContain('cp-1/addons/api');
    expect(before('w-1/kubelet/unit')).toEqual(
      expect.arrayContaining(['cp-1/addons/api', 'w-1/containerd/unit', 'w-1/kubelet/link/kubelet']),
    );
    expect(waits.get('w-1/flanneld/unit' as never)).toContain('w-1/kubelet/unit');
  });

  test('applies CoreDNS when its first nodes have kube-proxy', () => {
    const { needs } = planOf({ context: contextOf(), states: {} }).find(({ id }) => id === 'cp-1/addons/coredns')!;
    expect(needs.filter((id) => id.includes('/kube-proxy/'))).toEqual(['w-1/kube-proxy/unit', 'w-2/kube-proxy/unit']);
  });

  test('waits for subnets beside all that nodes do, so that none holds the others up', () => {
    const { steps } = makePlan(apply, contextOf(), {});
    const waits = waitsFor(steps);
    const before = new Set([steps.find(({ id }) => id.endsWith('/subnets'))!.id]);
    for (const id of before) for (const earlier of waits.get(id)!) before.add(earlier);
    expect([...before].filter((id) => /^(w-|cp-1\/(kubelet|containerd)\/)/.test(id))).toEqual([]);
  });

  test('in a cluster that runs, starts flanneld and kube-proxy when the new kubelet is up', () => {
    const { context, states } = installed(contextOf());
    const { 'w-1': _, ...others } = states;
    const order = ['kubelet/unit', 'kubelet/up', 'flanneld/unit', 'kube-proxy/unit'].map((step) => `w-1/${step}`);
    const ids = planOf({ context: { ...context, states: others }, states: others }).map(({ id }) => id);
    expect(ids.filter((id) => order.includes(id))).toEqual(order);
  });

  test('sends a node what it needs in the order of need', () => {
    const { steps } = makePlan(apply, contextOf(), {});
    expect(steps.flatMap(({ host, action }) => (host === 'w-1' && action.kind === 'artefact' ? [action.name] : [])).join(' ')).toBe(
      'containerd runc cni-plugins image-pause kubelet image-coredns flanneld kube-proxy kube-router crictl',
    );
  });

  test('notes kernel parameters before the first start of kube-proxy, also when an earlier run has written its unit', () => {
    const planned = (enabled: boolean): string[] => {
      const { context, states } = installed(contextOf());
      const { units } = states['w-1']!;
      const proxy = { ...units['kube-proxy.service']!, loaded: true, active: 'inactive', enabled };
      const now = { ...states, 'w-1': { ...states['w-1']!, units: { ...units, 'kube-proxy.service': proxy } } };
      return planOf({ context: { ...context, states: now }, states: now }).flatMap(({ id }) => (id.includes('/kube-proxy/') ? [id] : []));
    };
    expect(planned(false)).toEqual(['w-1/kube-proxy/sysctls', 'w-1/kube-proxy/unit']);
    expect(planned(true)).toEqual(['w-1/kube-proxy/unit']);
  });

  test('is empty on a cluster that is as the file says', () => {
    expect(named(planOf(installed(contextOf())))).toEqual([]);
  });

  test('restarts what reads a changed setting, and nothing else', () => {
    const { states } = installed(contextOf());
    const { context } = installed(contextOf('  network: { flannel: { mtu: 1400 } }'));
    const units = makePlan(apply, { ...context, states }, states).steps.filter(({ action }) => action.kind === 'unit');
    expect(named(units)).toEqual(['cp-1/flanneld/unit', 'w-1/flanneld/unit', 'w-2/flanneld/unit']);
  });

  test.each(COMPONENT_NAMES)('hands a flag of the cluster file to %s', (component) => {
    const { steps } = makePlan(apply, contextOf(`  components: { ${component}: { args: { some-flag: 7 } } }`), {});
    const changed = steps.filter(
      ({ action }) => action.kind === 'file' && 'text' in action.content && action.content.text.includes('--some-flag=7'),
    );
    expect(new Set(changed.map(({ action }) => (action as { path: string }).path.split('/').at(-1)))).toEqual(
      new Set([`${component}.service`]),
    );
  });

  test('mends one file that was edited, and restarts nothing for it', () => {
    const { context, states } = installed(contextOf());
    const path = '/etc/flannel/net-conf.json';
    states['w-1'] = {
      ...states['w-1']!,
      files: { ...states['w-1']!.files, [path]: { ...states['w-1']!.files[path]!, sha256: digest('9') } },
    };
    expect(named(planOf({ context, states }))).toEqual([`w-1/flanneld/file${path}`]);
  });

  test('issues a certificate again that is gone from a host, and restarts nothing that can read it again', () => {
    const { context, states } = installed(contextOf());
    for (const path of ['/etc/kubernetes/pki/api-endpoint.crt', '/etc/kubernetes/pki/kubelet-server.crt']) {
      const { [path]: _, ...files } = states['w-1']!.files;
      states['w-1'] = { ...states['w-1']!, files };
    }
    const planned = makePlan(apply, { ...context, states }, states).steps;
    expect(planned.filter(({ host }) => host === 'operator').map(({ summary: words }) => words)).toEqual([
      'issue 2 certificates for w-1 (api-endpoint, kubelet-server)',
    ]);
    expect(named(planned.filter(({ action }) => ['unit', 'script'].includes(action.kind)))).toEqual(['w-1/api-endpoint/reload']);
  });
});

describe('components', () => {
  test('declare modes, absolute paths and a port once', () => {
    const context = contextOf();
    for (const host of context.cluster.hosts) {
      const all = declarations(context, host);
      for (const { declaration } of all) {
        for (const { path } of [...(declaration.files ?? []), ...(declaration.directories ?? [])]) expect(path).toMatch(/^\/[\w./@-]+$/);
      }
      const ports = all.flatMap(({ declaration }) => (declaration.ports ?? []).map(({ port, protocol }) => `${port}/${protocol}`));
      expect(new Set(ports).size).toBe(ports.length);
    }
  });

  test('own every file that they write, so that gathering sees it', () => {
    const context = contextOf();
    const owned = componentsOf(contextOf()).flatMap(({ ownedPaths: owns, sharedPaths: fills = [] }) => [...owns, ...fills]);
    const host = context.cluster.hosts[0]!;
    for (const { declaration } of declarations(context, host)) {
      const paths = [
        ...(declaration.files ?? []).map(({ path }) => path),
        ...(declaration.unit ? [declaration.unit.path] : []),
        ...(declaration.certificates ?? []).map(({ keyPath }) => keyPath),
      ];
      for (const path of paths) expect(owned.some((root) => path === root || path.startsWith(`${root}/`))).toBe(true);
    }
  });
});

test('a plan for binaries of which nothing is known yet is another one when they come from elsewhere', () => {
  const from = (source: string): string => makePlan(apply, contextOf(`  artifacts: { source: ${source} }`), {}).digest;
  expect(from('{ mirror: "https://a.example" }')).not.toBe(from('{ mirror: "https://b.example" }'));
  expect(from('{ bundle: /a/b.tar }')).toBe(from('{ bundle: /c/b.tar }'));
});
