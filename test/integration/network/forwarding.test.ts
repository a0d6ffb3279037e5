import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { makePlan } from '../../../src/engine/plan.ts';
import { APPLY_FIREWALL_RULES, NODE_NETWORKS, OPENED_PORTS } from '../../../src/components/forwarding.ts';
import { forwarding } from '../../../src/phases/forwarding.ts';
import { contextOf, only } from '../../unit/phases/context.ts';

/**
 * A node with two networks, as network namespaces with this machine's kernel: `lan` and `office` are neighbours in one network each, `pod` is a pod of the
 * node, and `far` one of another node, behind the link of flannel.
 */
const neighbours = {
  lan: { link: 'eth0', node: '10.0.0.11', address: '10.0.0.99' },
  office: { link: 'eth1', node: '192.168.7.11', address: '192.168.7.99' },
  pod: { link: 'cni0', node: '10.244.1.1', address: '10.244.1.5' },
  far: { link: 'flannel.1', node: '10.244.2.1', address: '10.244.2.5' },
} as const;
type Name = keyof typeof neighbours;
const names = Object.keys(neighbours) as Name[];

const COMMANDS = ['awk', 'cat', 'grep', 'head', 'ip', 'iptables', 'iptables-restore', 'nft', 'rm', 'sed', 'sha256sum', 'sort', 'tr'];

let directory: string;
/** A process for each namespace: they end with it. */
const holders: Partial<Record<Name | 'node', ChildProcess>> = {};
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'slipway-forwarding-'));
  // No other firewall of this machine is asked or told anything.
  for (const name of COMMANDS) await symlink((await execa('sh', ['-c', 'command -v "$0"', name])).stdout, join(directory, name));
  for (const name of ['node', ...names] as const) {
    const holder = spawn('unshare', ['--net', 'sh', '-c', 'echo ready; exec cat'], { stdio: ['pipe', 'pipe', 'inherit'] });
    holders[name] = holder;
    await once(holder.stdout, 'data');
  }
  const sysctls = 'echo 0 >/proc/sys/net/ipv4/conf/all/rp_filter; echo 0 >/proc/sys/net/ipv4/conf/default/rp_filter';
  await inside('node', `${sysctls}; echo 1 >/proc/sys/net/ipv4/ip_forward; ip link set lo up; ip link add cni0 type bridge`);
  for (const name of names) {
    const { link, node, address } = neighbours[name];
    const port = name === 'pod' ? 'veth0' : link;
    await inside(
      'node',
      `ip link add ${port} type veth peer name eth0 netns ${holders[name]!.pid}
${name === 'pod' ? `ip link set ${port} master cni0 up` : ''}
ip address add ${node}/24 dev ${link}; ip link set ${link} up`,
    );
    await inside(
      name,
      `${sysctls}; ip link set lo up; ip address add ${address}/24 dev eth0; ip link set eth0 up; ip route add default via ${node}`,
    );
  }
});
afterAll(async () => {
  for (const holder of Object.values(holders)) holder.kill();
  await rm(directory, { recursive: true, force: true });
});
beforeEach(() => inside('node', 'nft flush ruleset; rm -rf "$1/lib"; mkdir "$1/lib"; : >"$1/ports"', directory));

async function inside(name: Name | 'node', script: string, ...words: string[]): Promise<string> {
  const { stdout } = await execa('nsenter', ['--net', '--target', String(holders[name]!.pid), 'sh', '-ec', script, 'sh', ...words]);
  return stdout;
}

interface ApplyOptions {
  before?: 0 | 1;
  mode?: string;
  /** More lines of the cluster file. */
  spec?: string;
}

/** Runs what a worker has in such a cluster, on a host where forwarding was on or off before. */
async function apply(network: string, { before = 0, mode = '', spec = '' }: ApplyOptions = {}): Promise<void> {
  const context = contextOf(`  network: { ${network} }\n${spec}`);
  const actions = makePlan(only(forwarding), context, context.states).steps.flatMap(({ host, action }) => (host === 'w-1' ? [action] : []));
  const textOf = (path: string): string => {
    const action = actions.find((one) => one.kind === 'file' && one.path === path);
    return action?.kind === 'file' && 'text' in action.content ? action.content.text : '';
  };
  await writeFile(join(directory, 'nodes'), textOf(NODE_NETWORKS));
  const script = textOf(APPLY_FIREWALL_RULES)
    .replace(OPENED_PORTS, join(directory, 'ports'))
    .replace(NODE_NETWORKS, join(directory, 'nodes'));
  await writeFile(join(directory, 'apply'), script);
  await inside(
    'node',
    `exec unshare --mount sh -ec 'mount --bind "$2/lib" /var/lib; mkdir -p /var/lib/slipway/before; echo "$1" >/var/lib/slipway/before/sysctls
PATH=$2 exec /bin/sh "$2/apply" $3' sh "$@"`,
    before === 0 ? 'net.ipv4.ip_forward=0' : 'vm.panic_on_oom=1',
    directory,
    mode,
  );
}

/** Whether a packet arrives, answered or not. */
async function reaches(
  from: Name,
  to: Name,
  { as = neighbours[from].address, at = neighbours[to].address }: { as?: string; at?: string } = {},
): Promise<boolean> {
  const arrived = (): Promise<string> => inside(to, "grep '^Icmp:' /proc/net/snmp");
  const before = await arrived();
  await inside(from, `ip address add ${as}/32 dev lo 2>/dev/null || :; busybox ping -c 1 -W 1 -I ${as} ${at} >/dev/null || :`);
  return (await arrived()) !== before;
}

const admit = (address: string): Promise<void> => writeFile(join(directory, 'ports'), `${address}/32 tcp 2379\n`);

const rules = (): Promise<string> => inside('node', 'iptables -w -S; iptables -w -t mangle -S');

describe('a host that drops what it does not know', () => {
  test.each(['flannel: { backend: vxlan }', 'flannel: { backend: host-gw }', 'forwarding: accept'])(
    'lets pods call and be called with %s',
    async (network) => {
      await inside('node', 'iptables -w -P FORWARD DROP');
      await apply(network);
      for (const [from, to] of [
        ['pod', 'far'],
        ['far', 'pod'],
        ['pod', 'lan'],
        ['lan', 'pod'],
        ['lan', 'far'],
        ['far', 'office'],
      ] as const)
        expect([from, to, await reaches(from, to)]).toEqual([from, to, true]);
    },
  );

  test('does so again when it is no longer to accept everything, and its policy is its own from then on', async () => {
    await inside('node', 'iptables -w -P FORWARD DROP');
    await apply('forwarding: accept', { before: 1 });
    expect(await reaches('lan', 'office')).toBe(true);
    await apply('', { before: 1 });
    expect([await reaches('lan', 'office'), await reaches('pod', 'far')]).toEqual([false, true]);
    await inside('node', 'iptables -w -P FORWARD ACCEPT');
    await apply('', { before: 1 });
    expect(await rules()).toContain('-P FORWARD ACCEPT');
  });
});

test('a host that has left is not admitted by a chain from when INPUT dropped', async () => {
  await inside('node', 'iptables -w -P INPUT DROP');
  await admit('10.0.0.12');
  await apply('');
  await inside('node', 'iptables -w -P INPUT ACCEPT');
  await admit('10.0.0.13');
  await apply('');
  expect((await rules()).match(/SLIPWAY-INPUT -s \S+/g)).toEqual(['SLIPWAY-INPUT -s 10.0.0.13/32']);
});

test('nobody poses as a pod to pods', async () => {
  await apply('', { before: 1 });
  expect(await reaches('lan', 'pod', { as: '10.244.2.77' })).toBe(false);
  expect(await reaches('far', 'pod', { as: '10.244.2.77' })).toBe(true);
});

test('pods of other nodes come by another link as soon as flannel has its routes there', async () => {
  await inside('node', 'ip route add 10.244.3.0/24 via 10.0.0.99');
  try {
    await apply('', { before: 1 });
    expect(await reaches('lan', 'pod', { as: '10.244.3.77' })).toBe(true);
  } finally {
    await inside('node', 'ip route delete 10.244.3.0/24');
  }
});

test('with host-gw pods of other nodes come by the nodes’ network', async () => {
  await inside('node', 'iptables -w -P FORWARD DROP');
  await apply('flannel: { backend: host-gw }');
  expect(await reaches('lan', 'pod', { as: '10.244.2.77' })).toBe(true);
});

describe.each(['scoped', 'accept'])('with forwarding: %s', (mode) => {
  /** Which ports of a cloud's metadata address a caller comes to: `lan` has it. */
  async function opened(from: 'pod' | 'node'): Promise<string[]> {
    const segments = (): Promise<string> => inside('lan', "grep '^Tcp:' /proc/net/snmp");
    const found: string[] = [];
    for (const port of ['80', '53']) {
      const before = await segments();
      await inside(from, `busybox nc -w 1 169.254.169.254 ${port} </dev/null >/dev/null 2>&1 || :`);
      if ((await segments()) !== before) found.push(port);
    }
    return found;
  }
  beforeAll(async () => {
    await inside('lan', 'ip address replace 169.254.169.254/32 dev lo');
    await inside('node', 'ip route replace 169.254.169.254 via 10.0.0.99');
  });

  test('pods reach the name server of a metadata address and nothing else, and the node all of it', async () => {
    await apply(`forwarding: ${mode}`);
    expect(await opened('pod')).toEqual(['53']);
    expect(await opened('node')).toEqual(['80', '53']);
  });

  test('pods reach all of it where they are to', async () => {
    await apply(`forwarding: ${mode}`);
    await apply(`forwarding: ${mode}, metadataAccess: true`);
    expect(await opened('pod')).toEqual(['80', '53']);
  });
});

describe('a node with two networks', () => {
  test('sends nothing from one to the other where it did not before', async () => {
    expect(await reaches('lan', 'office')).toBe(true);
    await apply('');
    expect(await reaches('lan', 'office')).toBe(false);
    expect(await reaches('office', 'lan')).toBe(false);
  });

  test.each([
    ['was a router before', '', 1],
    ['is to accept everything', 'forwarding: accept', 0],
  ] as const)('goes on where it %s', async (_, network, before) => {
    await apply('');
    await apply(network, { before });
    expect(await reaches('lan', 'office')).toBe(true);
  });

  test.each([
    ['docker', 'DOCKER-USER', false],
    ['its administrator', 'MINE', true],
  ])('whose policy of DROP came from %s (%s) and is gone, is a router: %s', async (_, chain, routes) => {
    await inside('node', `iptables -w -P FORWARD DROP; iptables -w -N ${chain}; iptables -w -A FORWARD -j ${chain}`);
    await apply('', { before: 1 });
    await inside('node', 'nft flush ruleset');
    await apply('', { before: 1 });
    expect([await reaches('lan', 'office'), await reaches('pod', 'far')]).toEqual([routes, true]);
  });

  test('does what rules of its own say, whenever they came', async () => {
    await apply('');
    await inside('node', 'iptables -w -A FORWARD -i eth0 -o eth1 -j ACCEPT');
    await apply('');
    expect(await reaches('lan', 'office')).toBe(true);
    expect(await reaches('office', 'lan')).toBe(false);
    expect((await rules()).split('\n').filter((line) => line.includes('-j SLIPWAY-OTHERS'))).toHaveLength(1);
  });

  test('leads on what a rule of its own leads elsewhere', async () => {
    await apply('');
    await inside('node', 'iptables -w -t nat -A PREROUTING -d 10.0.0.11 -p icmp -j DNAT --to-destination 192.168.7.99');
    expect(await reaches('lan', 'office', { at: '10.0.0.11' })).toBe(true);
  });
});

describe('rules of somebody else in nftables', () => {
  const mine = (policy: string, rule?: string): Promise<string> =>
    inside(
      'node',
      `nft 'add table inet mine; add chain inet mine forward { type filter hook forward priority 0; policy ${policy}; }'
${rule === undefined ? '' : `nft 'add rule inet mine forward ${rule}'`}`,
    );

  test('decide what else is forwarded', async () => {
    await mine('accept', 'iifname eth0 oifname eth1 accept');
    await apply('');
    expect(await reaches('lan', 'office')).toBe(true);
  });

  test('decide nothing where there are none in the chain', async () => {
    await mine('accept');
    await apply('');
    expect(await reaches('lan', 'office')).toBe(false);
  });

  const mineListed = (): Promise<string> => inside('node', 'nft list table inet mine');

  test.each([
    ['log prefix "rest: " level info flags all counter drop', true],
    ['drop comment "the rest"', true],
    ['log prefix "mail: " tcp dport 25 drop', false],
  ])('whose last is %s get ours: %s', async (rule, gets) => {
    await mine('accept', rule);
    await apply('');
    expect((await mineListed()).includes('slipway')).toBe(gets);
  });

  test('have ours kept up to date, and taken away, when they drop no more', async () => {
    const policy = (to: string): Promise<string> =>
      inside('node', `nft 'add table inet mine; add chain inet mine input { type filter hook input priority 0; policy ${to}; }'`);
    await policy('drop');
    await admit('10.0.0.12');
    await apply('');
    await policy('accept');
    await admit('10.0.0.13');
    await apply('');
    expect((await mineListed()).match(/saddr \S+/g)).toEqual(['saddr 10.0.0.13']);
    await apply('', { mode: '--remove' });
    expect(await mineListed()).not.toContain('slipway');
  });

  test('get ours for pods where they drop, once', async () => {
    await mine('drop');
    await apply('');
    const applied = await inside('node', 'nft -a list table inet mine');
    expect(applied).toContain('iifname "flannel.1" ip saddr 10.244.0.0/16 accept comment "slipway"');
    expect(await reaches('far', 'pod')).toBe(true);
    expect(await reaches('lan', 'pod')).toBe(true);
    expect(await reaches('lan', 'office')).toBe(false);
    await apply('');
    expect(await inside('node', 'nft -a list table inet mine')).toBe(applied);
  });
});

/** Whether a UDP packet to this address and port is delivered in `to`. Nothing listens, so the kernel counts it under NoPorts. */
async function delivers(from: Name, to: Name | 'node', target: string): Promise<boolean> {
  const count = (): Promise<string> => inside(to, "grep '^Udp:' /proc/net/snmp");
  const before = await count();
  // A veth pair delivers the packet before the write returns.
  await inside(from, 'bash -c "echo >/dev/udp/$1"', target.replace(':', '/'));
  return (await count()) !== before;
}

// `lan` is in the node network, and `office` is not.
describe('the overlay port', () => {
  test.each([
    ['vxlan', 8472],
    ['udp', 8285],
  ])('of %s accepts only the node networks, even if the firewall accepts everything', async (backend, port) => {
    await inside('node', 'iptables -w -I INPUT -j ACCEPT');
    await apply(`flannel: { backend: ${backend} }`);
    expect(await delivers('lan', 'node', `10.0.0.11:${port}`)).toBe(true);
    expect(await delivers('office', 'node', `10.0.0.11:${port}`)).toBe(false);
    expect(await delivers('office', 'node', `10.0.0.11:${port + 1}`)).toBe(true);
  });

  test('of wireguard is not restricted', async () => {
    await apply('flannel: { backend: wireguard }');
    expect(await delivers('office', 'node', '10.0.0.11:51820')).toBe(true);
  });

  test('follows the node networks', async () => {
    await apply('nodeCidrs: [10.0.0.0/24, 192.168.7.0/24]');
    expect(await delivers('office', 'node', '10.0.0.11:8472')).toBe(true);
    await apply('');
    expect(await delivers('office', 'node', '10.0.0.11:8472')).toBe(false);
  });

  test('is closed to pods on every node, but pods may use it among themselves', async () => {
    await apply('');
    expect(await delivers('pod', 'node', '10.0.0.11:8472')).toBe(false);
    expect(await delivers('pod', 'lan', '10.0.0.99:8472')).toBe(false);
    expect(await delivers('pod', 'lan', '10.0.0.99:8473')).toBe(true);
    expect(await delivers('pod', 'far', '10.244.2.5:8472')).toBe(true);
  });
});

describe('a NodePort', () => {
  const DROPS_INPUT = 'iptables -w -P INPUT DROP; iptables -w -P FORWARD DROP';
  const NFT_DROPS = `nft 'table inet mine { chain input { type filter hook input priority 0; policy drop; }
chain forward { type filter hook forward priority 0; policy drop; }; }'`;
  const publish = (port: number, to: string): Promise<string> =>
    inside('node', `iptables -w -t nat -A PREROUTING -p udp --dport ${port} -j DNAT --to-destination ${to}:80`);
  /** Who of a node and an outside client reaches the pod. */
  async function reachedBy(port = 30080): Promise<Name[]> {
    const found: Name[] = [];
    for (const from of ['lan', 'office'] as const) if (await delivers(from, 'pod', `10.0.0.11:${port}`)) found.push(from);
    return found;
  }
  beforeEach(() => publish(30080, neighbours.pod.address));

  test.each([
    ['no firewall', ':', '', ['lan', 'office']],
    ['no firewall', ':', 'allowFrom: []', ['lan']],
    ['iptables', DROPS_INPUT, '', ['lan']],
    ['iptables', DROPS_INPUT, 'allowFrom: [192.168.7.0/24]', ['lan', 'office']],
    ['iptables', DROPS_INPUT, 'allowFrom: [0.0.0.0/0]', ['lan', 'office']],
    ['nftables', NFT_DROPS, '', ['lan']],
    ['nftables', NFT_DROPS, 'allowFrom: [192.168.7.99/32]', ['lan', 'office']],
  ])('is restricted as configured with %s (%#)', async (_, firewall, nodePorts, expected) => {
    await inside('node', firewall);
    await apply(`nodePorts: { ${nodePorts} }`);
    expect(await reachedBy()).toEqual(expected);
  });

  test('stays open to pods', async () => {
    await apply('nodePorts: { allowFrom: [] }');
    expect(await delivers('far', 'pod', '10.0.0.11:30080')).toBe(true);
  });

  test('is restricted in the configured range only', async () => {
    await publish(20080, neighbours.pod.address);
    const spec = '  components: { kube-apiserver: { args: { service-node-port-range: 20000+100 } } }';
    await apply('nodePorts: { allowFrom: [] }', { spec });
    expect([await reachedBy(20080), await reachedBy(30080)]).toEqual([['lan'], ['lan', 'office']]);
  });

  test('is restricted when nftables rules lead to a hostNetwork pod, on this node or another', async () => {
    await inside(
      'node',
      `nft 'table ip kube-proxy { chain services { type nat hook prerouting priority dstnat
udp dport 30081 meta mark set 0x4000 dnat to 10.0.0.99:80; udp dport 30082 dnat to 10.0.0.11:80; }; }'`,
    );
    const reached = async (): Promise<boolean[]> => [
      await delivers('office', 'lan', '10.0.0.11:30081'),
      await delivers('office', 'node', '10.0.0.11:30082'),
    ];
    await apply('');
    expect(await reached()).toEqual([true, true]);
    await apply('nodePorts: { allowFrom: [] }');
    expect(await reached()).toEqual([false, false]);
  });

  test('rule does not affect published Docker ports or host daemons in the range', async () => {
    await publish(30090, neighbours.lan.address);
    await apply('nodePorts: { allowFrom: [] }');
    expect(await delivers('office', 'lan', '10.0.0.11:30090')).toBe(true);
    expect(await delivers('office', 'node', '10.0.0.11:30091')).toBe(true);
  });

  test('and the overlay port are closed, and routing is off, after the boot pass alone', async () => {
    await apply('nodePorts: { allowFrom: [] }', { mode: '--boot' });
    expect(await reachedBy()).toEqual(['lan']);
    expect(await delivers('office', 'node', '10.0.0.11:8472')).toBe(false);
    expect(await delivers('office', 'lan', '10.0.0.99:80')).toBe(false);
  });
});

test('the jumps of kube-router stay first', async () => {
  await admit('10.0.0.12');
  await inside('node', 'iptables -w -P INPUT DROP');
  await apply('');
  await inside(
    'node',
    'for c in INPUT FORWARD; do iptables -w -N KUBE-ROUTER-$c; iptables -w -I $c -m comment --comment "kube-router netpol" -j KUBE-ROUTER-$c; done',
  );
  const synced = await rules();
  await apply('');
  expect(await rules()).toBe(synced);
});

test.each(['iptables', 'ipvs'])('a second run rewrites no mangle rule in %s mode', async (mode) => {
  const network = `proxy: { mode: ${mode} }, nodePorts: { allowFrom: [192.168.7.99/32] }`;
  const withHandles = (): Promise<string> => inside('node', 'nft -a -s list table ip mangle');
  await apply(network);
  const applied = await withHandles();
  await apply(network);
  expect(await withHandles()).toBe(applied);
});

test('a second run changes nothing, and removal leaves nothing', async () => {
  await inside('node', 'iptables -w -A FORWARD -s 192.0.2.1 -j DROP');
  const before = await rules();
  await apply('');
  const applied = await rules();
  expect(applied).toContain('-A FORWARD -j SLIPWAY-OTHERS');
  await apply('');
  expect(await rules()).toBe(applied);
  await apply('', { mode: '--remove' });
  expect(await rules()).toBe(before);
});
