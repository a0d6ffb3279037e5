import { expect, test } from '@jest/globals';
import { execa } from 'execa';
import { contentsOf } from './written.ts';

const script = contentsOf('cp-1')['/etc/slipway/tools/etcdctl']!.replace(/^exec .*$/m, 'env | grep ^ETCDCTL_ | sort');
const seen = async (args: readonly string[], env: Record<string, string> = {}): Promise<string[]> =>
  (await execa('sh', ['-c', script, 'etcdctl', ...args], { env: { PATH: process.env['PATH']!, ...env }, extendEnv: false })).stdout.split(
    '\n',
  );

test('etcdctl knows the members and has a certificate, where nobody names others', async () => {
  const own = [
    'ETCDCTL_CACERT=/etc/kubernetes/pki/etcd-ca.crt',
    'ETCDCTL_CERT=/etc/kubernetes/pki/apiserver-etcd-client.crt',
    'ETCDCTL_ENDPOINTS=https://127.0.0.1:2379',
    'ETCDCTL_KEY=/etc/kubernetes/pki/apiserver-etcd-client.key',
  ];
  expect(await seen(['member', 'list'])).toEqual(own);
  expect(await seen(['--endpoints=https://10.0.0.9:2379', '--cert', 'mine', 'get', 'a'])).toEqual([own[0], own[3]]);
  expect(await seen([], { ETCDCTL_KEY: 'mine' })).toEqual([...own.slice(0, 3), 'ETCDCTL_KEY=mine']);
});

test('crictl knows the host’s container runtime, where nobody names another', async () => {
  const text = contentsOf('w-1')['/etc/slipway/tools/crictl']!.replace(/^exec .*$/m, 'echo "$CONTAINER_RUNTIME_ENDPOINT"');
  const endpoint = async (env: Record<string, string>): Promise<string> =>
    (await execa('sh', ['-c', text.replaceAll('/etc/crictl.yaml', '/nowhere')], { env, extendEnv: false })).stdout;
  expect(await endpoint({})).toBe('unix:///run/containerd/containerd.sock');
  expect(await endpoint({ CONTAINER_RUNTIME_ENDPOINT: 'unix:///mine' })).toBe('unix:///mine');
});
