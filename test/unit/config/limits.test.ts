import { describe, expect, test } from '@jest/globals';
import { loadCluster } from '../../../src/config/load.ts';
import { parseCluster } from '../../../src/config/parse.ts';
import { checkLimits } from '../../../src/config/yaml-limits.ts';
import { CONTROL, fileOf, problemsOf } from './problems.ts';

const many = (count: number, entry: (i: number) => string): string[] => Array.from({ length: count }, (_, i) => entry(i));

describe('the limits of a cluster file', () => {
  test('a file without an end is refused at the size limit', async () => {
    await expect(loadCluster('/dev/zero')).rejects.toMatchObject({
      code: 'CLUSTER_FILE_UNREADABLE',
      message: '/dev/zero is larger than 4 MiB, which is the limit for a cluster file',
    });
  });

  test('so is a Corefile', () => {
    expect(problemsOf(fileOf([CONTROL], 'addons: { coredns: { corefile: { file: /dev/zero } } }'))).toEqual([
      expect.stringContaining('the Corefile is larger than 1 MiB'),
    ]);
  });

  test.each([
    ['brackets', `spec: ${'['.repeat(10_000)}${']'.repeat(10_000)}`],
    ['dashes', `spec:\n  ${'- '.repeat(10_000)}a`],
    ['explicit keys', `spec:\n  ${'? '.repeat(10_000)}a`],
    ['aliases', `x-0: &a0 []\n${many(100, (i) => `x-${i + 1}: &a${i + 1} [*a${i}]\n`).join('')}spec: {}`],
  ])('deep nesting by %s is refused, and the limit is named', (_, text) => {
    expect(problemsOf(text)).toEqual([expect.stringContaining('nested more than 64 levels deep')]);
  });

  test('an alias inside its own anchor is refused', () => {
    expect(problemsOf('spec: &a { hosts: *a }')).toEqual(['1:19 not valid YAML: the alias *a is inside the value that it refers to']);
  });

  test('10,000 hosts that share an anchor are read, and one more is refused at its line', () => {
    const file = (workers: number): string =>
      `x-w: &w { labels: { a: b } }\n${fileOf([CONTROL, ...many(workers, (i) => `{ <<: *w, address: n${i} }`)], '# end', 'network: { podCidr: 10.128.0.0/10 }')}`;
    expect(parseCluster(file(9999), 'c').cluster.hosts).toHaveLength(10_000);
    expect(problemsOf(file(10_000))).toEqual([expect.stringMatching(/^10004:5 a list or mapping has more than 10,000 entries/)]);
  }, 120_000);

  test.each([
    ['a list in brackets', (count: number) => `x-a: [\n${'{ a: [b, c] },\n'.repeat(count).replaceAll('{', ' {')} ]\n`],
    ['a list in the column of its key', (count: number) => `x-a:\n${'- |\n  text\n'.repeat(count)}x-b:\n- c\n`],
    ['a mapping', (count: number) => `x-a:\n${many(count, (i) => `  k${i}:\n  - a\n`).join('')}`],
  ])('%s may have 10,000 entries and no more', (_, text) => {
    expect(() => checkLimits(text(10_000))).not.toThrow();
    expect(() => checkLimits(text(10_001))).toThrow('more than 10,000 entries');
  });

  test('a file of very many small tokens is refused', () => {
    expect(() => checkLimits('#\n'.repeat(600_001))).toThrow('more than 1,200,000 YAML tokens');
  });

  test('of many problems, the first 100 are listed and all are counted', () => {
    const text = fileOf([CONTROL, ...many(200, (i) => `{ address: n${i}, x: 1 }`)]);
    expect(() => parseCluster(text, 'c')).toThrow('c has 200 problems; the first 100 are shown');
    expect(problemsOf(text)).toHaveLength(100);
  });

  test('more problems than the schema library can return are reported by a sample', () => {
    const text = `x-l: &l { ${many(1000, (i) => `k${i}: 1`).join(', ')} }\n${fileOf(many(200, (i) => `{ address: n${i}, labels: *l }`))}`;
    expect(problemsOf(text).slice(0, 2)).toEqual([
      expect.stringContaining('too many problems'),
      expect.stringContaining('1 is not a string'),
    ]);
  }, 60_000);
});

describe('a file of the wrong kind', () => {
  test.each([
    ['a kubeconfig', 'apiVersion: v1\nclusters: []\nkind: Config\n'],
    ['a Kubernetes manifest', 'apiVersion: apps/v1\nkind: Deployment\nspec: {}\n---\napiVersion: v1\nkind: Service\n'],
    ['a kubeadm configuration', 'apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n'],
    ['a k0sctl configuration', 'apiVersion: k0sctl.k0sproject.io/v1beta1\nkind: Cluster\nspec: {}\n'],
    ['a saved plan', '{\n  "apiVersion": "slipway.dev/v1",\n  "kind": "Plan"\n}'],
    ['a Slipway lock file', 'version: 1\nartifacts:\n  - name: etcd\n'],
    ['an Ansible inventory', '[masters]\na\n'],
    ['an Ansible inventory', 'all:\n  hosts:\n    a:\n'],
    ['an SSH client configuration', 'Host a\n  HostName 10.0.0.1\n'],
    ['a list of hosts', 'name,ip\na,10.0.0.1\n'],
    ['a private key', '# created: today\nAGE-SECRET-KEY-1ABC\n'],
    ['an encrypted backup or another age file', 'age-encryption.org/v1\n-> X25519'],
    ['a binary file, or text that is not UTF-8', '\u007fELF\0\0'],
  ])('is called %s, without a line that would be printed', (kind, text) => {
    expect(() => parseCluster(text, 'c')).toThrow(
      expect.objectContaining({
        errors: [expect.objectContaining({ message: `this is ${kind}, not a cluster file`, where: { file: 'c' } })],
      }),
    );
  });

  test.each([
    `{ spec: { hosts: [${CONTROL}] } }`,
    `\uFEFF${fileOf([CONTROL])}`,
    `#!/usr/bin/env slipway\n${fileOf([CONTROL])}`,
    JSON.stringify({ spec: { hosts: [{ address: '10.0.0.1', roles: ['control-plane'] }], runtime: { kind: 'containerd' } } }, null, 2),
  ])('the cluster file %j is not taken for one', (text) => {
    expect(parseCluster(text, 'c').cluster.hosts).toHaveLength(1);
  });

  test('nor is a cluster file with a misspelled spec', () => {
    expect(problemsOf(fileOf([CONTROL]).replace('spec', 'spce'))).toEqual([expect.stringContaining('Did you mean spec?')]);
  });
});
