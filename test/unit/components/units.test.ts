import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { packageRoot } from '../../../src/base/package-root.ts';
import type { Facts } from '../../../src/facts/facts.ts';
import { contentsOf } from './written.ts';

const units = Object.entries(contentsOf('cp-1')).flatMap(([path, text]) => {
  const name = /\/systemd\/system\/([\w-]+)\.service$/.exec(path)?.[1];
  return name !== undefined && /^ExecStart=\S*\/opt\/slipway\//m.test(text) ? [{ name, text }] : [];
});

test('containerd alone fetches by way of a proxy that is set for all services', () => {
  const closed = units.filter(({ text }) => /^UnsetEnvironment=HTTP_PROXY HTTPS_PROXY http_proxy https_proxy$/m.test(text));
  expect(units.filter((unit) => !closed.includes(unit)).map(({ name }) => name)).toEqual(['containerd']);
  expect(closed).toHaveLength(8);
});

test('kube-bench is told where our files are', () => {
  const shipped = readFileSync(join(packageRoot(), 'packaging/kube-bench/config.yaml'), 'utf8');
  const told = parse(shipped) as { master: Record<string, { confs: string[] }> };
  expect(Object.keys(contentsOf('cp-1'))).toEqual(expect.arrayContaining(Object.values(told.master).flatMap(({ confs }) => confs)));
});

test('containers get the limits of the distributions', () => {
  expect(units.find(({ name }) => name === 'containerd')?.text).toMatch(/^LimitNOFILE=1024:524288$/m);
});

test('the host’s network daemon is told to leave the links of pods alone', () => {
  const written = (networkManagers: Facts['networkManagers']): string[] =>
    Object.entries(contentsOf('w-1', { facts: (own) => ({ ...own, networkManagers }) })).flatMap(([path, text]) =>
      /systemd\/network|NetworkManager/.test(path) && /cni0.*flannel\*.*veth\*/.test(text) ? [path] : [],
    );
  expect(written([])).toEqual([]);
  // The first file that matches a link counts.
  expect(written(['systemd-networkd'])).toEqual(['/etc/systemd/network/00-slipway.network']);
  expect(written(['NetworkManager'])).toEqual(['/etc/NetworkManager/conf.d/slipway.conf']);
});

test('no daemon with a sandbox can write to the programs and files of the others', () => {
  const open = units.filter(({ text }) => !/^ProtectSystem=strict$/m.test(text));
  expect(open.map(({ name }) => name).toSorted()).toEqual(['containerd', 'kubelet']);
});

test.each([
  ['iptables', ['[ ! -e /sys/class/net/kube-ipvs0 ]']],
  ['ipvs', ['! iptables -w -S INPUT | grep -q KUBE-EXTERNAL-SERVICES']],
  ['nftables', []],
])('kube-proxy in the mode %s first takes away what another mode has left, unless %j', (mode, conditions) => {
  const unit = contentsOf('w-1', { spec: `  network: { proxy: { mode: ${mode} } }` })['/etc/systemd/system/kube-proxy.service']!;
  expect([...unit.matchAll(/^ExecStartPre=.* -c '(.*) \|\| \S+ --cleanup/gm)].map(([, condition]) => condition)).toEqual(conditions);
});

test.each([
  ['/etc/own/sa.key', '', '/etc/own/sa.key'],
  ['/etc/own/sa.key', 'service-account-private-key-file: /etc/own/other.key', '/etc/own/other.key'],
  ['""', '', '/etc/kubernetes/pki/service-account.key'],
])('the controller manager signs tokens as the API server does, unless it is told otherwise: %s %s', (key, own, used) => {
  const spec = `  components:
    kube-apiserver: { args: { service-account-signing-key-file: ${key} } }
    kube-controller-manager: { args: { ${own} } }`;
  const unit = contentsOf('cp-1', { spec })['/etc/systemd/system/kube-controller-manager.service']!;
  expect(unit.match(/(?<=--service-account-private-key-file=)\S+/g)).toEqual([used]);
});
