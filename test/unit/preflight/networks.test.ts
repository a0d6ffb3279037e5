import { describe, expect, test } from '@jest/globals';
import type { Facts } from '../../../src/facts/facts.ts';
import { change, clusterOf, findings } from './hosts.ts';

type Change = (facts: Facts) => Facts;

const address =
  (name: string, text: string, prefix: number): Change =>
  (facts) => ({
    ...facts,
    interfaces: [...facts.interfaces, { name, mac: '', mtu: 1500, up: true, addresses: [{ address: text, prefix }] }],
  });
const route =
  (destination: string, device: string, via?: string): Change =>
  (facts) => ({ ...facts, routes: [...facts.routes, { destination, via, device, source: undefined }] });
const ours: Change = (facts) => ({
  ...facts,
  cluster: { name: 'prod' },
  leftovers: [...facts.leftovers, { of: 'slipway', path: '/var/lib/slipway' }],
});
const all =
  (...changes: Change[]): Change =>
  (facts) =>
    changes.reduce((result, one) => one(result), facts);

describe('ports', () => {
  const listening = (port: number, process: string, protocol: 'tcp' | 'udp' = 'tcp', at = '*') =>
    change({ listening: [{ protocol, address: at, port, process }] });

  test('one that somebody else holds is refused, with who holds it and who needs it', () => {
    expect(findings({ facts: { 'cp-1': listening(6443, 'nginx'), 'w-1': listening(10250, 'prometheus', 'tcp', '127.0.0.1') } })).toEqual([
      "error ports [cp-1] tcp port 6443, which kube-apiserver needs, is taken by nginx -> Stop it or move it to another port; ss -lnpt 'sport = :6443' shows it.",
      "error ports [w-1] tcp port 127.0.0.1:10250, which kubelet needs, is taken by prometheus -> Stop it or move it to another port; ss -lnpt 'sport = :10250' shows it.",
    ]);
  });

  test('only what runs on a host is asked for there', () => {
    expect(findings({ facts: { 'w-1': listening(2379, 'etcd') } })).toEqual([]);
    expect(findings({ facts: { 'w-1': listening(10250, 'other', 'udp') } })).toEqual([]);
  });

  test('our own daemons may hold them on a host of ours, and only there', () => {
    expect(findings({ facts: { 'cp-1': all(listening(10257, 'kube-controller'), ours) } })).toEqual([]);
    expect(findings({ facts: { 'w-1': all(listening(6444, 'haproxy'), ours) } })).toEqual([]);
    expect(findings({ facts: { 'w-1': all(listening(6444, 'nginx'), ours) } })).toHaveLength(1);
    expect(findings({ facts: { 'cp-1': listening(2379, 'etcd') } })).toEqual([
      "error ports [cp-1] tcp port 2379, which etcd needs, is taken by etcd -> Stop it or move it to another port; ss -lnpt 'sport = :2379' shows it.",
    ]);
  });

  test('a holder without a name is said to have none; the kernel’s UDP sockets are flannel’s own', () => {
    expect(findings({ facts: { 'w-1': listening(10250, '') } })).toEqual([
      "error ports [w-1] tcp port 10250, which kubelet needs, is taken by an unidentified process -> Stop it or move it to another port; ss -lnpt 'sport = :10250' shows it.",
    ]);
    expect(findings({ facts: { 'w-1': listening(8472, '', 'udp') } })).toEqual([]);
    expect(findings({ facts: { 'w-1': listening(8472, 'vxlan-agent', 'udp') } })).toHaveLength(1);
  });

  test('on a host of ours, a holder without a name is a daemon that is just starting or ending', () => {
    expect(findings({ facts: { 'cp-1': all(listening(6444, '', 'tcp', '127.0.0.1'), ours) } })).toEqual([]);
  });

  test('a name server of the host that listens elsewhere is in nobody’s way', () => {
    const cluster = clusterOf('  addons: { coredns: { nodeLocalCache: true } }');
    expect(findings({ cluster, facts: { 'w-1': listening(53, 'systemd-resolve', 'udp', '127.0.0.53') } })).toEqual([]);
    expect(findings({ cluster, facts: { 'w-1': listening(53, 'dnsmasq', 'udp') } })).toEqual([
      "error ports [w-1] udp port 53, which dns-cache needs, is taken by dnsmasq -> Stop it or move it to another port; ss -lnpu 'sport = :53' shows it.",
    ]);
  });
});

describe('leftovers', () => {
  const traces = (...leftovers: [of: string, path: string][]) => change({ leftovers: leftovers.map(([of, path]) => ({ of, path })) });

  test('another installation is named with its traces and its own way out', () => {
    expect(
      findings({
        facts: {
          'cp-1': traces(
            ['kubeadm', '/etc/kubernetes/manifests/etcd.yaml'],
            ['kubernetes', '/etc/kubernetes/pki'],
            ['cni', '/etc/cni/net.d/10-calico.conflist'],
          ),
          'w-1': traces(['k3s', '/etc/rancher/k3s'], ['k3s', '/usr/local/bin/k3s']),
        },
      }),
    ).toEqual([
      'error leftovers [cp-1] traces of kubeadm are there: /etc/kubernetes/manifests/etcd.yaml -> Run kubeadm reset -f there, then remove /etc/kubernetes, /etc/cni/net.d and /var/lib/etcd.',
      'error leftovers [w-1] traces of k3s are there: /etc/rancher/k3s and /usr/local/bin/k3s -> Run k3s-uninstall.sh (a server) or k3s-agent-uninstall.sh (an agent) there.',
    ]);
  });

  test('what has no clear origin is refused where we have never been', () => {
    const unclear: Change = traces(['kubernetes', '/var/lib/etcd/member'], ['cni', '/etc/cni/net.d/10-bridge.conf']);
    expect(findings({ facts: { 'w-1': unclear } })).toEqual([
      'error leftovers [w-1] files from an unknown Kubernetes installation exist: /var/lib/etcd/member -> If they are no longer needed, remove these paths. Keep files referenced by custom flags outside /etc/kubernetes.',
      'error leftovers [w-1] another CNI configuration exists: /etc/cni/net.d/10-bridge.conf -> Remove the file if nothing uses it: the container runtime takes the first configuration it finds.',
    ]);
    expect(findings({ facts: { 'w-1': all(unclear, ours) } })).toEqual([]);
  });

  test('a CNI configuration that sorts after the one of the cluster is accepted', () => {
    expect(findings({ facts: { 'w-1': traces(['cni', '/etc/cni/net.d/87-podman-bridge.conflist']) } })).toEqual([]);
  });

  test('every kind that the script knows has a way out of its own', () => {
    const kinds = [
      'kubeadm',
      'k3s',
      'rke2',
      'rancher',
      'kubeasz',
      'kubespray',
      'kubekey',
      'sealos',
      'k0s',
      'microk8s',
      'minikube',
      'openshift',
    ];
    for (const of of kinds)
      expect(findings({ facts: { 'w-1': traces([of, '/x']) } })).toEqual([
        expect.stringMatching(`^error leftovers \\[w-1\\] traces of ${of} are there: /x -> \\S`),
      ]);
  });

  test('units with our names are refused; a containerd, as docker brings it, is warned about', () => {
    expect(
      findings({
        facts: {
          'w-1': traces(
            ['unit', '/usr/lib/systemd/system/kubelet.service'],
            ['unit', '/usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf'],
          ),
          'w-2': all(
            change({ containerdBeside: true, leftovers: [{ of: 'containerd', path: '/usr/lib/systemd/system/containerd.service' }] }),
            change({ firewall: { firewalld: false, ufw: false, docker: true, nftablesService: false } }),
          ),
        },
      }),
    ).toEqual([
      'error leftovers [w-1] existing units or drop-ins use the names of Slipway’s units: /usr/lib/systemd/system/kubelet.service and /usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf -> Stop them and remove them, with the package that installed them (dpkg -S or rpm -qf shows which).',
      "warning leftovers [w-2] another containerd (docker's) is installed: /usr/lib/systemd/system/containerd.service -> It is left alone: Slipway’s containerd runs alongside it as slipway-containerd.service, with its own socket and directories.",
    ]);
  });
});

describe('pod and Service networks', () => {
  const hint = (field: string) => `Choose another ${field} in the cluster file; it cannot be changed later.`;

  test('an address of the host, or its name server, may not lie in them', () => {
    expect(
      findings({
        facts: {
          'w-1': address('docker0', '10.244.7.1', 24),
          'w-2': change({ resolvConf: { path: '/etc/resolv.conf', nameservers: ['10.96.0.10'] } }),
        },
      }),
    ).toEqual([
      `error networks [w-1] its own address 10.244.7.1 (docker0) is inside network.podCidr 10.244.0.0/16 -> ${hint('network.podCidr')}`,
      `error networks [w-2] its name server 10.96.0.10 is inside network.serviceCidr 10.96.0.0/16 -> ${hint('network.serviceCidr')}`,
    ]);
  });

  test('a route into them is refused; one that covers them costs what lives behind it', () => {
    expect(findings({ facts: { 'w-1': route('10.244.9.0/24', 'tun0'), 'w-2': route('10.0.0.0/8', 'wg0') } })).toEqual([
      `error networks [w-1] its route to 10.244.9.0/24 (tun0) is inside network.podCidr 10.244.0.0/16 -> ${hint('network.podCidr')}`,
      `warning networks [w-2] its route to 10.0.0.0/8 (wg0) covers network.podCidr 10.244.0.0/16: hosts in that range cannot be reached from this cluster -> If there are such hosts, choose another network.podCidr in the cluster file; it cannot be changed later.`,
      `warning networks [w-2] its route to 10.0.0.0/8 (wg0) covers network.serviceCidr 10.96.0.0/16: hosts in that range cannot be reached from this cluster -> If there are such hosts, choose another network.serviceCidr in the cluster file; it cannot be changed later.`,
    ]);
  });

  test('what our own cluster made there is not held against it', () => {
    const installed = all(
      ours,
      address('cni0', '10.244.1.1', 24),
      address('flannel.1', '10.244.1.0', 32),
      address('kube-ipvs0', '10.96.0.1', 32),
      route('10.244.2.0/24', 'flannel.1', '10.244.2.0'),
      route('10.244.3.0/24', 'eth0', '10.0.0.22'),
    );
    expect(findings({ facts: { 'w-1': installed } })).toEqual([]);
    expect(findings({ facts: { 'w-1': all(ours, route('10.244.3.0/24', 'eth0', '10.0.0.99')) } })).toHaveLength(1);
    expect(findings({ facts: { 'w-1': address('cni0', '10.244.1.1', 24) } })).toHaveLength(1);
  });
});

describe('capacity', () => {
  const network = (mask: number) => clusterOf(`  network: { podCidr: 10.244.0.0/22, nodeCidrMaskSize: ${mask} }`);

  test('is warned about when it runs out', () => {
    expect(findings({ cluster: network(24) })).toEqual([]);
    const cluster = { ...network(24), network: { ...network(24).network, podCidr: '10.244.0.0/23' } };
    expect(findings({ cluster })).toEqual([
      'error capacity [] network.podCidr 10.244.0.0/23 has room for 2 nodes of /24 each; the cluster file has 3 hosts -> Choose a wider podCidr, or a greater nodeCidrMaskSize (fewer pods on each node); neither can be changed later.',
    ]);
    const full = { ...network(24), hosts: [...network(24).hosts, { ...network(24).hosts[2]!, name: 'w-3', address: '10.0.0.23' }] };
    expect(findings({ cluster: full })).toEqual([
      'warning capacity [] network.podCidr 10.244.0.0/22 has room for 4 nodes, of which 4 are taken -> Choose a wider podCidr if the cluster may grow: it cannot be changed later.',
    ]);
  });

  test('is not taken by hosts with etcd alone', () => {
    const { hosts, ...rest } = network(24);
    const members = [1, 2].map((n) => ({ ...hosts[2]!, name: `etcd-${n}`, address: `10.0.0.3${n}`, roles: ['etcd' as const] }));
    expect(findings({ cluster: { ...rest, hosts: [...hosts, ...members] } })).toEqual([]);
  });
});

describe('node network', () => {
  const hosts = (changes: Readonly<Record<string, Partial<ReturnType<typeof clusterOf>['hosts'][number]>>>) => {
    const cluster = clusterOf();
    return { ...cluster, hosts: cluster.hosts.map((host) => ({ ...host, ...changes[host.name] })) };
  };

  test('an address that is behind NAT is refused', () => {
    const cluster = hosts({ 'w-1': { address: '203.0.113.9' } });
    const lines = findings({ cluster }).filter((line) => line.startsWith('error'));
    expect(lines).toEqual([
      'error node-network [w-1] its private address 203.0.113.9 is on none of its interfaces (it may be behind NAT) -> Set privateAddress in the cluster file to one of its own: 10.0.0.21.',
    ]);
  });

  test('IPv6 is refused with the reason', () => {
    expect(findings({ cluster: hosts({ 'w-1': { privateAddress: 'fd00::21' } }) }).filter((line) => line.includes('[w-1]'))).toEqual([
      'error node-network [w-1] its private address fd00::21 is not an IPv4 address; IPv6 clusters are not supported yet -> Set privateAddress in the cluster file to one of its own: 10.0.0.21.',
    ]);
  });

  test('a host without any address is refused, and nothing else is concluded from it', () => {
    const cluster = hosts({ 'w-1': { address: 'w-1.example' } });
    const lost = change({ interfaces: [], routes: [], routesTo: {} });
    expect(findings({ cluster, facts: { 'w-1': lost } })).toEqual([
      'error node-network [w-1] it has no IPv4 address that the other nodes could use -> Give the host an IPv4 address.',
    ]);
  });

  test('an interface that was asked for must exist and be up', () => {
    const down: Change = (facts) => ({
      ...facts,
      interfaces: [...facts.interfaces, { name: 'eth1', mac: '', mtu: 1500, up: false, addresses: [] }],
    });
    expect(findings({ cluster: hosts({ 'w-1': { interface: 'ens5' }, 'w-2': { interface: 'eth1' } }), facts: { 'w-2': down } })).toEqual([
      'error node-network [w-1] it has no interface ens5 -> Set interface in the cluster file to one of: eth0; or leave it out.',
      'error node-network [w-2] its interface eth1 is down -> Run ip link set eth1 up, or set interface in the cluster file to one of: eth0.',
    ]);
  });

  test('peers without a route are refused, and ways from another address are warned about', () => {
    const routesTo = { '10.0.0.11': undefined, '10.0.0.22': { device: 'eth1', source: '192.168.7.21' } };
    expect(findings({ facts: { 'w-1': change({ routesTo }) } })).toEqual([
      'error node-network [w-1] it has no route to cp-1 (10.0.0.11) -> Add a route, or set privateAddress in the cluster file to addresses in a network that the hosts share.',
      "warning node-network [w-1] packets to w-2 leave from 192.168.7.21 (eth1), not from its private address 10.0.0.21 -> Set privateAddress to 192.168.7.21 in the cluster file, or the other hosts' private addresses to the network of 10.0.0.21.",
    ]);
  });

  test('a host with etcd alone needs neither a default route nor the network of host-gw', () => {
    const base = clusterOf('  network: { flannel: { backend: host-gw } }');
    const apart = { roles: ['etcd' as const], privateAddress: '10.9.0.22' };
    const cluster = { ...base, hosts: base.hosts.map((host) => (host.name === 'w-2' ? { ...host, ...apart } : host)) };
    const interfaces = [{ name: 'eth0', mac: '', mtu: 1500, up: true, addresses: [{ address: '10.9.0.22', prefix: 24 }] }];
    expect(findings({ cluster, facts: { 'w-2': change({ interfaces, routesTo: { '10.96.0.1': undefined } }) } })).toEqual([]);
  });

  test('host-gw needs one network', () => {
    const gateway = clusterOf('  network: { flannel: { backend: host-gw } }');
    expect(findings({ cluster: gateway })).toEqual([]);
    const narrow: Change = (facts) => ({
      ...facts,
      interfaces: facts.interfaces.map((i) => (i.name === 'eth0' ? { ...i, addresses: [{ address: '10.0.0.21', prefix: 30 }] } : i)),
    });
    expect(findings({ cluster: gateway, facts: { 'w-1': narrow } })).toEqual([
      'error node-network [w-1] cp-1 is not in one network with it (network.flannel.backend: host-gw) -> host-gw needs all nodes in one layer 2 network: choose backend: vxlan.',
    ]);
  });
});

describe('mtu', () => {
  const mtu =
    (value: number): Change =>
    (facts) => ({ ...facts, interfaces: facts.interfaces.map((i) => (i.name === 'eth0' ? { ...i, mtu: value } : i)) });

  test('one that differs loses large packets', () => {
    expect(findings({ facts: { 'w-1': mtu(9000) } })).toEqual([
      'warning mtu [cp-1 w-1 w-2] the MTU of their interfaces differs: 1500 on cp-1 and w-2 and 9000 on w-1 -> Make it the same, or set network.flannel.mtu to 1450: large packets between those nodes are lost otherwise.',
    ]);
  });

  test('a smallest one that was set for all is enough, and one that does not fit is refused', () => {
    expect(findings({ cluster: clusterOf('  network: { flannel: { mtu: 1450 } }'), facts: { 'w-1': mtu(9000) } })).toEqual([]);
    expect(findings({ cluster: clusterOf('  network: { flannel: { mtu: 1500 } }'), without: ['w-1', 'w-2'] })).toEqual([
      'error mtu [cp-1] network.flannel.mtu 1500 does not fit: its interface carries 1500 bytes, of which vxlan leaves 1450 -> Set network.flannel.mtu to 1450 or less, or leave it out.',
    ]);
    expect(findings({ facts: { 'cp-1': mtu(1300), 'w-1': mtu(1300), 'w-2': mtu(1300) } })).toEqual([
      'warning mtu [cp-1 w-1 w-2] its MTU of 1300 leaves pods only 1250 bytes -> Raise the MTU of the interface.',
    ]);
  });
});

describe('resolver', () => {
  const servers = (...nameservers: string[]) => change({ resolvConf: { path: '/etc/resolv.conf', nameservers } });

  test('none at all leaves the cluster’s own names, on one node nothing but CoreDNS', () => {
    const hint = 'Where there is one, add a line such as nameserver 192.0.2.53.';
    expect(findings({ facts: { 'cp-1': servers(), 'w-1': servers(), 'w-2': servers() } })).toEqual([
      `warning resolver [cp-1 w-1 w-2] /etc/resolv.conf lists no name server: pods will resolve only cluster names -> ${hint}`,
    ]);
    expect(findings({ facts: { 'w-1': servers() } })).toEqual([
      `warning resolver [w-1] /etc/resolv.conf lists no name server, though other nodes have one: slipway apply keeps CoreDNS off this node -> ${hint}`,
    ]);
  });

  test('does not matter to CoreDNS when the cluster file has others', () => {
    const cluster = clusterOf('  addons: { coredns: { forwarders: [192.0.2.53] } }');
    expect(findings({ cluster, facts: { 'w-1': servers('127.0.0.1') } })).toEqual([expect.stringMatching(/^warning resolver/)]);
  });

  test('the fourth is none that pods get', () => {
    const six = ['2001:db8::1', '2001:db8::2', '2001:db8::3'];
    expect(findings({ facts: { 'w-1': servers(...six, '192.0.2.53') } })).toEqual([expect.stringMatching(/^error .*Move 192.0.2.53 up/)]);
    expect(findings({ facts: { 'w-1': servers(...six.slice(1), '192.0.2.53') } })).toEqual([]);
  });

  test('only loopback ones would make CoreDNS ask itself', () => {
    const line =
      '[w-1] /etc/resolv.conf names only 127.0.0.1 and ::1, which inside a pod is the pod itself -> Add a name server that can be reached from elsewhere to /etc/resolv.conf: the upstream server of the local resolver.';
    expect(findings({ facts: { 'w-1': servers('127.0.0.1', '::1') } })).toEqual([`error resolver ${line}`]);
    expect(findings({ cluster: clusterOf('  addons: { coredns: false }'), facts: { 'w-1': servers('127.0.0.1', '::1') } })).toEqual([
      `warning resolver ${line}`,
    ]);
    expect(findings({ facts: { 'w-1': servers('127.0.0.1', '192.0.2.1') } })).toEqual([]);
  });
});

describe('firewall', () => {
  const firewall =
    (fields: Partial<Facts['firewall']>, forwardPolicy: 'ACCEPT' | 'DROP' = 'ACCEPT'): Change =>
    (facts) => ({
      ...facts,
      firewall: { ...facts.firewall, ...fields },
      iptables: { ...facts.iptables, forwardPolicy },
    });

  test('firewalld and ufw are announced, with what happens to them', () => {
    const hint =
      'It stays on: the plan adds native rules that allow 10.0.0.0/24 on 10250/tcp and 8472/udp; pods (10.244.0.0/16) on 10250/tcp, and reset removes them.';
    expect(findings({ facts: { 'w-1': firewall({ firewalld: true }), 'w-2': firewall({ ufw: true, nftablesService: true }) } })).toEqual([
      `warning firewall [w-1] firewalld is active -> ${hint}`,
      `warning firewall [w-2] ufw is active -> ${hint}`,
    ]);
  });

  test('a FORWARD policy of DROP is announced, with what the cluster file says about it', () => {
    const docker = firewall({ docker: true, dropChains: [{ family: 'ip', table: 'filter', chain: 'FORWARD', hook: 'forward' }] }, 'DROP');
    expect(findings({ facts: { 'w-1': docker } })).toEqual([
      'warning firewall [w-1] the iptables policy of FORWARD is DROP (docker sets it), which would stop pod traffic -> It stays: the plan accepts traffic from and to the pods in a chain of its own (network.forwarding: scoped).',
    ]);
    expect(findings({ cluster: clusterOf('  network: { forwarding: accept }'), facts: { 'w-1': docker } })).toEqual([
      'warning firewall [w-1] the iptables policy of FORWARD is DROP (docker sets it), which would stop pod traffic -> The plan sets it to ACCEPT and keeps it so, because network.forwarding is accept.',
    ]);
  });

  test('chains of one’s own that drop, and a service that flushes, are pointed to', () => {
    const own = firewall({
      nftablesService: true,
      dropChains: [
        { family: 'inet', table: 'filter', chain: 'forward', hook: 'forward' },
        { family: 'inet', table: 'filter', chain: 'input', hook: 'input' },
      ],
    });
    expect(findings({ facts: { 'w-1': own } })).toEqual([
      'warning firewall [w-1] nftables drops forwarded packets by default (chain inet filter forward) -> The chain stays: the plan adds rules marked "slipway" that allow 10.0.0.0/24 on 10250/tcp and 8472/udp; pods (10.244.0.0/16) on 10250/tcp, and reset removes them.',
      'warning firewall [w-1] nftables drops incoming packets by default (chain inet filter input) -> The chain stays: the plan adds rules marked "slipway" that allow 10.0.0.0/24 on 10250/tcp and 8472/udp; pods (10.244.0.0/16) on 10250/tcp, and reset removes them.',
      'warning firewall [w-1] nftables.service is enabled: every reload of it flushes all rules, those of kube-proxy and flannel too -> The plan restores them after each start and reload of the service. Preferably, make /etc/nftables.conf flush only its own tables.',
    ]);
  });
});
