import { describe, expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { mergeKubeconfig, operatorKubeconfig, type KubeconfigOptions } from '../../../src/pki/kubeconfig.ts';

const options: KubeconfigOptions = {
  cluster: 'prod',
  servers: [{ name: 'cp-1', url: 'https://10.0.0.11:6443' }],
  user: 'admin',
  certificate: 'CERTIFICATE\n',
  key: 'KEY\n',
  authority: 'AUTHORITY\n',
};

describe('an operator kubeconfig', () => {
  test('for one server has one context, named like the cluster', () => {
    expect(operatorKubeconfig(options)).toBe(`apiVersion: v1
kind: Config
clusters:
  - name: prod
    cluster:
      server: https://10.0.0.11:6443
      certificate-authority-data: QVVUSE9SSVRZCg==
users:
  - name: prod-admin
    user:
      client-certificate-data: Q0VSVElGSUNBVEUK
      client-key-data: S0VZCg==
contexts:
  - name: prod
    context:
      cluster: prod
      user: prod-admin
current-context: prod
preferences: {}
`);
  });

  test('for several control planes has a context for each, the first being current', () => {
    const servers = ['cp-1', 'cp-2', 'cp-3'].map((name, i) => ({ name, url: `https://10.0.0.1${i + 1}:6443` }));
    const config = parse(operatorKubeconfig({ ...options, servers })) as {
      contexts: { name: string; context: { cluster: string; user: string } }[];
      clusters: { name: string; cluster: { server: string } }[];
      'current-context': string;
    };
    expect(config.contexts.map(({ name }) => name)).toEqual(['prod-cp-1', 'prod-cp-2', 'prod-cp-3']);
    expect(config.clusters.map(({ name, cluster }) => `${name} ${cluster.server}`)).toEqual([
      'prod-cp-1 https://10.0.0.11:6443',
      'prod-cp-2 https://10.0.0.12:6443',
      'prod-cp-3 https://10.0.0.13:6443',
    ]);
    expect(config['current-context']).toBe('prod-cp-1');
  });

  test('keeps long certificates on one line and odd names quoted', () => {
    const text = operatorKubeconfig({ ...options, cluster: '1e3', authority: 'x'.repeat(3000) });
    expect(text).toContain(`certificate-authority-data: ${Buffer.from('x'.repeat(3000)).toString('base64')}\n`);
    expect((parse(text) as { 'current-context': unknown })['current-context']).toBe('1e3');
  });

  test('without a server is refused', () => {
    expect(() => operatorKubeconfig({ ...options, servers: [] })).toThrow('A kubeconfig needs a server');
  });
});

describe('a kubeconfig that is added to another one', () => {
  const others = `# mine
apiVersion: v1
kind: Config
clusters:
  - { name: home, cluster: { server: 'https://home:6443' } } # at home
  - { name: prod, cluster: { server: 'https://old:6443', certificate-authority-data: QVVUSE9SSVRZCg== } }
users: [{ name: me, user: { token: x } }]
contexts: []
current-context: home
`;

  test('replaces what has its names, leaves the rest, and becomes the current one', () => {
    const merged = mergeKubeconfig(others, operatorKubeconfig(options), 'config');
    const { clusters, users, contexts, 'current-context': current } = parse(merged);
    expect(clusters.map(({ name, cluster }: { name: string; cluster: { server: string } }) => [name, cluster.server])).toEqual([
      ['home', 'https://home:6443'],
      ['prod', 'https://10.0.0.11:6443'],
    ]);
    expect([users, contexts].map((list) => list.map(({ name }: { name: string }) => name))).toEqual([['me', 'prod-admin'], ['prod']]);
    expect(current).toBe('prod');
    expect(merged).toMatch(/^# mine\n[^]*# at home\n/);
    expect(mergeKubeconfig(merged, operatorKubeconfig(options), 'config')).toBe(merged);
  });

  test('is all there is in an empty file, and is not added to what is no kubeconfig', () => {
    expect(mergeKubeconfig('\n', operatorKubeconfig(options), 'config')).toBe(operatorKubeconfig(options));
    for (const text of ['hello', '- a', 'clusters: 3', 'clusters: [a]', 'a: [', 'users: {}', 'spec: {}', 'kind: Cluster\nusers: []'])
      expect(() => mergeKubeconfig(text, operatorKubeconfig(options), 'config')).toThrow('config exists and is not a kubeconfig');
  });
});

describe('a name that the file has already', () => {
  const pem = (...bodies: string[]): string =>
    bodies.map((body) => `-----BEGIN CERTIFICATE-----\n${body}\n-----END CERTIFICATE-----\n`).join('');
  const at = (authority: string, ...hosts: string[]): string =>
    operatorKubeconfig({ ...options, authority, servers: hosts.map((name) => ({ name, url: `https://${name}:6443` })) });

  test.each([
    ['cluster prod', at(pem('A'), 'a'), at(pem('B'), 'b')],
    ['user prod-admin', at(pem('A'), 'a'), at(pem('B'), 'b', 'c')],
    [
      'context prod',
      'clusters: [{ name: x, cluster: { server: "https://a:6443" } }]\ncontexts: [{ name: prod, context: { cluster: x } }]',
      at(pem('B'), 'b'),
    ],
  ])('is not taken from another cluster: %s', (entry, before, addition) => {
    expect(() => mergeKubeconfig(before, addition, 'config')).toThrow(
      `the ${entry} in config belongs to another cluster, at https://a:6443`,
    );
  });

  test.each([
    ['was installed anew', at(pem('A'), 'a'), at(pem('B'), 'a')],
    ['has moved while its authority is replaced', at(pem('A'), 'a'), at(pem('A', 'B'), 'b')],
    ['has moved and dropped an authority', at(pem('A', 'B'), 'a'), at(pem('B'), 'b')],
    ['has another authority, and lost a control plane', at(pem('A'), 'a', 'b', 'c'), at(pem('B'), 'b', 'c')],
  ])('stays with a cluster that %s', (_, before, addition) => {
    expect(parse(mergeKubeconfig(before, addition, 'config')).clusters).toEqual(expect.arrayContaining(parse(addition).clusters));
  });
});

test('what somebody has set in our entries outlasts a merge, unless it contradicts ours', () => {
  const before = `clusters:
  - name: prod
    cluster: { server: 'https://10.0.0.11:6443', proxy-url: 'socks5://localhost:1080', insecure-skip-tls-verify: true, certificate-authority: ca.crt }
users: [{ name: prod-admin, user: { token: x } }]
contexts: [{ name: prod, context: { cluster: prod, user: prod-admin, namespace: shop } }]
`;
  const ours = parse(operatorKubeconfig(options));
  const { clusters, users, contexts } = parse(mergeKubeconfig(before, operatorKubeconfig(options), 'config'));
  expect(clusters[0].cluster).toEqual({ ...ours.clusters[0].cluster, 'proxy-url': 'socks5://localhost:1080' });
  expect([users, contexts[0].context.namespace]).toEqual([ours.users, 'shop']);
});

test('what kubectl would read as a boolean is in quotes', () => {
  const ours = operatorKubeconfig({ ...options, cluster: 'on' });
  const merged = mergeKubeconfig('contexts: [{ name: "on", context: { namespace: "no" } }]', ours, 'config');
  const context = { cluster: 'on', user: 'on-admin', namespace: 'no' };
  expect(parse(ours, { version: '1.1' })['current-context']).toBe('on');
  expect(parse(merged, { version: '1.1' })).toMatchObject({ contexts: [{ name: 'on', context }], 'current-context': 'on' });
});

test('another user gets a context of their own', () => {
  const merged = parse(mergeKubeconfig(operatorKubeconfig(options), operatorKubeconfig({ ...options, user: 'anna' }), 'config'));
  expect(merged.contexts).toEqual([
    { name: 'prod', context: { cluster: 'prod', user: 'prod-admin' } },
    { name: 'anna@prod', context: { cluster: 'prod', user: 'prod-anna' } },
  ]);
  expect(merged['current-context']).toBe('anna@prod');
});
