import { describe, expect, test } from '@jest/globals';
import { hostsOfText } from '../../../src/cli/init/host-lists/read.ts';
import { hostText } from '../../../src/cli/init/hosts-input.ts';

const read = (text: string) => hostsOfText(text, { home: '/home/me' });

function hostsOf(text: string) {
  const { hosts, problems } = read(text);
  expect(problems).toEqual([]);
  return hosts;
}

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
  expect(hostsOf(text)).toEqual([
    { address: 'cp1', user: 'admin', roles: ['control-plane'] },
    { address: 'cp2', user: 'admin', roles: ['control-plane'] },
    { address: '10.0.0.3', name: 'cp3', user: 'ops', port: 2222, roles: ['control-plane'] },
    { address: '10.0.0.4', name: 'w-1', user: 'admin', identityFile: '~/.ssh/workers', roles: ['worker'] },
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
  expect(hostsOf(text)).toEqual([
    { address: '10.0.0.1', name: 'node1', user: 'admin', roles: ['control-plane', 'worker'] },
    { address: '10.0.0.2', name: 'node2', user: 'admin', roles: ['worker'] },
  ]);
});

test.each(['[nodes]\n10.0.0.11:2222\nw[1:2]:2200\n[other]\n10.0.0.11\n', 'nodes:\n  hosts:\n    10.0.0.11:2222:\n    w[1:2]:2200:\n'])(
  'a port behind a host of an inventory is its port: %j',
  (text) => {
    expect(hostsOf(text)).toMatchObject([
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
  expect(hostsOf(text)).toEqual([
    { address: '192.168.1.1', name: 'master-01', roles: ['control-plane', 'etcd'] },
    { address: '192.168.1.3', roles: ['worker'] },
  ]);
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
      privateAddress: 192.168.0.2
      ssh: { address: 10.0.0.2, port: 2022, bastion: { address: gate, user: ops } }
`;
  expect(hostsOf(text)).toEqual([
    { address: '10.0.0.1', user: 'root', identityFile: '~/.ssh/id_rsa', roles: ['control-plane', 'worker'] },
    { address: '10.0.0.2', name: 'w1', user: 'root', port: 2022, privateAddress: '192.168.0.2', jump: ['ops@gate'], roles: ['worker'] },
  ]);
});

describe('an Ansible inventory', () => {
  test('keeps private addresses, uses its bastion as the jump host, and reports the rest without values', () => {
    const { hosts, differences } = read(`[all]
Node_1 ansible_host=203.0.113.1 ip=10.3.0.1 ansible_become_password="s3 cret"
node2 ansible_host=203.0.113.2 ansible_user="{{ admin }}"
db ansible_host=203.0.113.3
[bastion]
bastion ansible_host=203.0.113.9 ansible_user=ops
[kube_control_plane]
Node_1
[kube_node]
node2
`);
    const jump = ['ops@203.0.113.9'];
    expect(hosts).toEqual([
      { name: 'node-1', address: '203.0.113.1', privateAddress: '10.3.0.1', jump, roles: ['control-plane'] },
      { name: 'node2', address: '203.0.113.2', jump, roles: ['worker'] },
    ]);
    expect(differences).toEqual([
      'variables not used: ansible_become_password',
      'renamed, because node names are lowercase and have no underscores: Node_1 to node-1',
      'ansible_user is a template or encrypted, and is not used for: node2',
      'skipped, because it is in no control plane, etcd or worker group: db',
      'used as the jump host, not as a node: bastion',
    ]);
  });

  test("has Ansible's precedence: the host, then child groups, then their parents", () => {
    const text = `a ansible_user=own
[z:children]
inner
[inner]
a
b
[z]
c
[other]
d
[inner:vars]
ansible_user=inner
[z:vars]
ansible_user = outer
[all:vars]
ansible_user=all
`;
    expect(hostsOf(text).map(hostText)).toEqual(['own@a', 'inner@b', 'outer@c', 'all@d']);
  });

  test.each([
    ['-J ops@gate', ['ops@gate']],
    ['-o ProxyJump=a,b:2222', ['a', 'b:2222']],
    ['-o ProxyCommand="ssh -p 2222 -W %h:%p -q ops@gate"', ['ops@gate:2222']],
  ])('has a jump host in the SSH arguments %s', (sshArguments, jump) => {
    expect(hostsOf(`[all]\na\n[all:vars]\nansible_ssh_common_args='${sshArguments}'`)).toEqual([{ address: 'a', jump }]);
  });

  test('has control planes in the group "servers" only if it also has workers', () => {
    expect(hostsOf('[servers]\na')).toEqual([{ address: 'a' }]);
    expect(hostsOf('[server]\na\n[agent]\nb')).toMatchObject([{ roles: ['control-plane'] }, { roles: ['worker'] }]);
  });

  test('may have ranges with letters and steps', () => {
    expect(hostsOf('[all]\ndb-[a:b]\nn[01:05:2]').map(hostText)).toEqual(['db-a', 'db-b', 'n01', 'n03', 'n05']);
  });

  test('may be the JSON of ansible-inventory --list', () => {
    const inventory = {
      _meta: { hostvars: { a: { ansible_host: '10.0.0.1' } } },
      all: { children: ['masters'] },
      masters: { hosts: ['a'] },
    };
    expect(hostsOf(JSON.stringify(inventory, null, 4))).toEqual([{ name: 'a', address: '10.0.0.1', roles: ['control-plane'] }]);
  });
});

test('an ssh_config file gives its hosts with their logins, without the bastion and Git servers', () => {
  const { hosts, differences } = read(`Host gate
  HostName 203.0.113.9
  User ops
Host github.com
  User git
Host web www # at home
  HostName=10.0.0.1
  ForwardAgent yes
host db
  Port 2222
  IdentityFile "~/.ssh/my key"
Host * !gate
  ProxyJump gate
  User admin
  Port 22
`);
  const login = { user: 'admin', jump: ['ops@203.0.113.9'] };
  expect(hosts).toEqual([
    { name: 'web', address: '10.0.0.1', ...login },
    { address: 'db', port: 2222, identityFile: '~/.ssh/my key', ...login },
  ]);
  expect(differences).toEqual([
    'options not copied: ForwardAgent',
    'skipped, because it is a jump host or load balancer: gate',
    'skipped, because it is a Git server: github.com',
    'skipped, because it is a second alias: www of web',
  ]);
});

describe('a table', () => {
  test.each([
    ['commas', 'name,address,role\ncp-1,10.0.0.1,master\nw-1,10.0.0.2,worker\n'],
    [
      'semicolons, a title and empty rows',
      'Servers;;\r\n;;\r\nHostname;IP Address;Role\r\nCP-1; 10.0.0.1 ;Control Plane\r\n;;\r\nw-1;10.0.0.2;Node\r\n',
    ],
    ['tabs', 'Role\tIP\tHost\ncontroller\t10.0.0.1\tcp-1\nagent\t10.0.0.2\tw-1'],
    [
      'quoted cells',
      '"Name","Notes","IP","Role"\n"cp-1","rack 1,\nthe ""old"" one","10.0.0.1/24","master"\n"w-1","","10.0.0.2/24","worker"',
    ],
    ['Markdown', '| Name | IP | Role |\n|---|---|---|\n| cp-1 | 10.0.0.1 | master |\n| w-1 | 10.0.0.2 | worker |'],
    [
      'aligned columns',
      'NAME   ROLES           INTERNAL-IP   EXTERNAL-IP   OS\ncp-1   control-plane   10.0.0.1      <none>        Debian 12\nw-1    worker          10.0.0.2      <none>        Debian 12',
    ],
    ['no header', 'cp-1,10.0.0.1,master\n"w-1","10.0.0.2","worker"'],
  ])('with %s gives names, addresses and roles', (_, text) => {
    expect(hostsOf(text)).toEqual([
      { name: 'cp-1', address: '10.0.0.1', roles: ['control-plane'] },
      { name: 'w-1', address: '10.0.0.2', roles: ['worker'] },
    ]);
  });

  test('gives logins and private addresses, and reports what it does not use', () => {
    const text =
      'Name,Public IP,Private IP,User,Port,Role,Rack\na,203.0.113.1,10.0.0.1,ops,2222,"master, worker",1\nspare,,,,,,2\nlb,203.0.113.2,,,,Load balancer,2';
    expect(read(text)).toEqual({
      problems: [],
      hosts: [
        { name: 'a', address: '203.0.113.1', privateAddress: '10.0.0.1', user: 'ops', port: 2222, roles: ['control-plane', 'worker'] },
      ],
      differences: [
        'columns not used: Rack',
        'skipped, because the row has no address: line 3 (spare)',
        'skipped, because it is a jump host or load balancer: lb',
      ],
    });
  });
});

test.each([
  ['10.0.0.1\r10.0.0.2\r', '10.0.0.1 10.0.0.2'],
  ['IP address\n10.0.0.1\n\n10.0.0.2', '10.0.0.1 10.0.0.2'],
  ['server\nagent1\n', 'server agent1'],
  ['10.0.0.1 cp-1', 'cp-1=10.0.0.1'],
  ['10.0.0.11 w1.example.com w2.example.com', '10.0.0.11 w1.example.com w2.example.com'],
  ['10.0.0.1, 10.0.0.2\n10.0.0.[3-4]', '10.0.0.1 10.0.0.2 10.0.0.3 10.0.0.4'],
  ['["10.0.0.1", "10.0.0.2"]', '10.0.0.1 10.0.0.2'],
  ['127.0.0.1 localhost\n::1 localhost ip6-localhost\n10.0.0.1 cp-1 cp-1.example.com', 'cp-1=10.0.0.1'],
  ['# hosts\nw-1\t10.0.0.2   # small\n\nroot@10.0.0.3', 'w-1=10.0.0.2 root@10.0.0.3'],
])('the plain text %j is %s', (text, hosts) => {
  expect(hostsOf(text).map(hostText).join(' ')).toBe(hosts);
});

const lines = (count: number, line: (i: number) => string): string => Array.from({ length: count }, (_, i) => line(i)).join('\n');

test.each([
  ['an empty file', '# none\n', 'it lists no hosts'],
  ['a wrong address', 'name,ip\na,10.0.0.1\nb,10.0.0.300', 'line 3: the address "10.0.0.300" is not an IPv4 address'],
  ['a word in the place of an address', 'name,ip\na,DHCP', 'line 2: "DHCP" is not an IP address'],
  ['an unknown role', 'ip,role\n10.0.0.1,wroker', 'line 2: "wroker" is not a role'],
  ['a quote that is not closed', 'name,ip\n"a,10.0.0.1\nb,10.0.0.2', 'a quoted cell has no closing quote'],
  ['a row with too many cells', 'role,ip\nmaster,worker,10.0.0.1', 'line 2: the row has more cells than the header'],
  ['two addresses without a header', 'a,203.0.113.1,10.0.0.1\nb,203.0.113.2,10.0.0.2', 'line 1: cannot tell which part'],
  ['a template as the address', 'a ansible_host="{{ x }}"', 'line 1: the ansible_host of a is a template'],
  ['groups in a cycle', '[a:children]\nb\n[b:children]\na\n[a]\nh', 'is a child of itself'],
  ['a workbook', 'PK\u0003\u0004\0', 'this is a spreadsheet workbook or another ZIP archive, not a list of hosts; export the sheet as CSV'],
  ['a private key', '-----BEGIN OPENSSH PRIVATE KEY-----\nabc\n', 'this is a private key, not a list of hosts'],
  ['a playbook', '- hosts: all\n  tasks: []', 'this is an Ansible playbook'],
  ['a cluster file', 'spec:\n  hosts: [{ address: 10.0.0.1 }]', 'this is a Slipway cluster file'],
  ['too many hosts', `name\n${lines(10_001, (i) => `n${i}`)}`, 'line 10002: there are more than 10,000 hosts, which is the limit'],
  ['too large a range', '[all]\nn[1:99999999]', 'line 2: "n[1:99999999]" stands for more than 10,000 hosts'],
  ['too many lines', '\n'.repeat(200_001), 'more than 200,000 lines'],
  ['groups nested too deeply', `[g0]\nh\n${lines(100, (i) => `[g${i + 1}:children]\ng${i}`)}`, 'nested more than 64 levels deep'],
])('%s is refused with the cause', (_, text, problem) => {
  expect(read(text)).toMatchObject({ hosts: [], problems: [expect.stringContaining(problem)] });
});
