import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { makePlan } from '../../../src/engine/plan.ts';
import { OPENED_PORTS } from '../../../src/components/forwarding.ts';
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
beforeEach(() => inside('node', 'nft flush ruleset; rm -rf "$1/lib"; mkdir "$1/lib"', directory));

async function inside(name: Name | 'node', script: string, ...words: string[]): Promise<string> {
  const { stdout } = await execa('nsenter', ['--net', '--target', String(holders[name]!.pid), 'sh', '-ec', script, 'sh', ...words]);
  return stdout;
}

/** Runs what a worker has in such a cluster, on a host where forwarding was on or off before. */
async function apply(network: string, { before = 0, mode = '' }: { before?: 0 | 1; mode?: string } = {}): Promise<void> {
  const context = contextOf(`  network: { ${network} }`);
  const actions = makePlan(only(forwarding), context, context.states).steps.flatMap(({ host, action }) => (host === 'w-1' ? [action] : []));
  const action = actions.find((one) => one.kind === 'file' && one.path.endsWith('/apply'));
  const text = action?.kind === 'file' && 'text' in action.content ? action.content.text : '';
  await writeFile(join(directory, 'apply'), text.replace(OPENED_PORTS, join(directory, 'ports')));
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

const rules = (): Promise<string> => inside('node', 'iptables -w -S');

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
