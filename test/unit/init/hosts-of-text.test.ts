import { expect, test } from '@jest/globals';
import { hostsOfText } from '../../../src/cli/init/hosts-of-text.ts';
import { hostsOfLines } from '../../../src/cli/init/hosts-input.ts';

test('an inventory of Ansible in INI gives hosts with ranges, variables of groups, and their own', () => {
  const text = `# comment
[all:vars]
ansible_user=admin
[kube_control_plane]
cp[1:2]
cp3 ansible_host=10.0.0.3 ansible_port=2222 ansible_user='ops'
[workers]
w_1 ansible_host=10.0.0.4   # the small one
[workers:vars]
ansible_ssh_private_key_file=~/.ssh/workers
[lb]
balancer
[k8s_cluster:children]
kube_control_plane
workers
`;
  expect(hostsOfText(text)).toEqual([
    { address: 'cp1', user: 'admin', controlPlane: true },
    { address: 'cp2', user: 'admin', controlPlane: true },
    { address: '10.0.0.3', name: 'cp3', user: 'ops', port: 2222, controlPlane: true },
    { address: '10.0.0.4', name: 'w-1', user: 'admin', identityFile: '~/.ssh/workers' },
  ]);
});

test('an inventory of Ansible in YAML gives the same', () => {
  const text = `all:
  vars: { ansible_user: admin }
  hosts:
    node1: { ansible_host: 10.0.0.1 }
    node2: { ansible_host: 10.0.0.2 }
  children:
    kube_control_plane: { hosts: { node1: } }
    kube_node: { hosts: { node1: , node2: } }
    calico_rr: { hosts: {} }
`;
  expect(hostsOfText(text)).toEqual([
    { address: '10.0.0.1', name: 'node1', user: 'admin', controlPlane: true },
    { address: '10.0.0.2', name: 'node2', user: 'admin' },
  ]);
});

test.each(['[nodes]\n10.0.0.11:2222\nw[1:2]:2200\n[other]\n10.0.0.11\n', 'nodes:\n  hosts:\n    10.0.0.11:2222:\n    w[1:2]:2200:\n'])(
  'a port behind a host of an inventory is its port: %j',
  (text) => {
    expect(hostsOfText(text)).toEqual([
      { address: '10.0.0.11', port: 2222 },
      { address: 'w1', port: 2200 },
      { address: 'w2', port: 2200 },
    ]);
  },
);

test('a file of kubeasz gives its masters and nodes under their names, and not its load balancers', () => {
  const text = `[etcd]
192.168.1.1
[kube_master]
192.168.1.1 k8s_nodename='master-01'
[kube_node]
192.168.1.3 k8s_nodename=''
[ex_lb]
192.168.1.6 LB_ROLE=backup EX_APISERVER_VIP=192.168.1.250
[all:vars]
SECURE_PORT="6443"
`;
  expect(hostsOfText(text)).toEqual([{ address: '192.168.1.1', name: 'master-01', controlPlane: true }, { address: '192.168.1.3' }]);
});

test('a file of k0sctl gives addresses, users, ports, keys and controllers', () => {
  const text = `apiVersion: k0sctl.k0sproject.io/v1beta1
kind: Cluster
spec:
  hosts:
    - role: controller+worker
      ssh: { address: 10.0.0.1, user: root, port: 22, keyPath: ~/.ssh/id_rsa }
    - role: worker
      hostname: w1
      ssh: { address: 10.0.0.2, port: 2022 }
`;
  expect(hostsOfText(text)).toEqual([
    { address: '10.0.0.1', user: 'root', identityFile: '~/.ssh/id_rsa', controlPlane: true },
    { address: '10.0.0.2', name: 'w1', port: 2022 },
  ]);
});

test('ssh_config gives its aliases, and leaves to ssh how to reach them', () => {
  const text = 'Host *\n  User me\nHost web db # at home\n  HostName 10.0.0.1\nhost db-2 *.example.com !x work:db ? "a"\n';
  expect(hostsOfText(text)).toEqual([{ address: 'web' }, { address: 'db' }, { address: 'db-2' }]);
});

test.each([
  '[masters]\ncp1 ansible_host=10.0.0.11\n[workers]\nw1 ansible_host=10.0.0.21\n',
  'spec:\n  hosts:\n    - ssh: { address: 10.0.0.11 }\n    - ssh: { address: 10.0.0.21 }\n',
])('%j has all its hosts when a terminal has pasted it', (text) => {
  expect(hostsOfText(text.replaceAll('\n', '\r'))?.map(({ address }) => address)).toEqual(['10.0.0.11', '10.0.0.21']);
});

test.each(['hello', '10.0.0.1\n10.0.0.2\n', ''])('%j is no such file', (text) => {
  expect(hostsOfText(text)).toBeUndefined();
});

test.each(['10.0.0.11 10.0.0.21-23', '10.0.0.11 w1.example.com w2.example.com'])('the line %j is pasted as it would be typed', (line) => {
  expect(hostsOfLines(`${line}\r`)).toBe(line);
});

test('lines become a list of hosts, with names where there are any', () => {
  expect(hostsOfLines('10.0.0.1 cp-1')).toBe('cp-1=10.0.0.1');
  expect(hostsOfLines('10.0.0.1\r\n10.0.0.2\r\n')).toBe('10.0.0.1 10.0.0.2');
  expect(hostsOfLines('# hosts\n10.0.0.1 cp-1 cp-1.example.com\nw-1\t10.0.0.2   # small\n\nroot@10.0.0.3')).toBe(
    'cp-1=10.0.0.1 w-1=10.0.0.2 root@10.0.0.3',
  );
});
