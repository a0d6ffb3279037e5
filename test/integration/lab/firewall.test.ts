// The lab's rules on a machine of their own, made of network namespaces: a lab host on one side, and everything outside on the other.
import { describe, expect, test } from '@jest/globals';
import { apart } from '../../helpers/apart.ts';

const [PUBLIC, PRIVATE, LINK_LOCAL, MIRROR] = ['192.0.3.1', '192.168.7.2', '169.254.7.7', '192.168.7.3'];
const [MACHINE, GATEWAY, HOST] = ['192.168.7.1', '10.86.1.1', '10.86.1.11'];

/** `calls NAMESPACE ADDRESS[:PORT]...` prints those that accept a TCP connection. Every namespace listens on ports 80 and 81. */
const WORLD = `mount -t tmpfs tmpfs /run; ip link set lo up; echo 0 >/proc/sys/net/ipv4/ip_forward
link() { ip netns add $1; ip link add to-$1 up type veth peer eth0 netns $1; ip -n $1 link set eth0 up; }
listen() {
  mkfifo ready
  "$@" python3 -c 'import socket, signal; s = [socket.create_server(("", p)) for p in (80, 81)]; print(flush=True); signal.pause()' >ready &
  listeners="\${listeners:-} $!"; read -r _ <ready; rm ready
}
trap 'kill $listeners' EXIT
calls() {
  from=$1; shift
  for to; do
    case $to in *:*) at=$to ;; *) at=$to:80 ;; esac
    ! ip netns exec $from timeout 10 bash -c ": </dev/tcp/\${at%:*}/\${at#*:}" 2>/dev/null || echo $to
  done
}
link outside; ip address add ${MACHINE}/24 dev to-outside; ip route add default via ${PRIVATE}
for address in ${PRIVATE}/24 ${MIRROR}/32 ${PUBLIC}/32 ${LINK_LOCAL}/32; do ip -n outside address add $address dev eth0; done
ip -n outside route add default via ${MACHINE}
link host; ip -n host address add ${HOST}/24 dev eth0; ip -n host route add default via ${GATEWAY}
listen env; listen ip netns exec outside; listen ip netns exec host`;

function record(access: object): string {
  const lab = { name: 'one', bridge: 'slab1', gateway: GATEWAY, range: '10.86.1.0/24', serviceCidr: '10.96.0.0/16', offline: false };
  return JSON.stringify({ ...lab, hosts: [{ address: HOST, machine: 'none' }], ...access });
}

const up = (access: object): string => `lab uplinks 'm.openUplinks()'
lab network 'm.networkUp(${record(access)}, [{ address: "${MIRROR}", protocol: "tcp", port: 80 }])'
ip link set to-host master slab1`;

describe('a lab host reaches', () => {
  const targets = [PUBLIC, PRIVATE, LINK_LOCAL, MIRROR, `${MIRROR}:81`, MACHINE, GATEWAY];

  test.each([
    ['public addresses, the mirror and its gateway by default', {}, [PUBLIC, MIRROR, GATEWAY]],
    ['private addresses that --allow names', { allow: [`${PRIVATE}/32`] }, [PUBLIC, PRIVATE, MIRROR, GATEWAY]],
    ['no public address with --mirror-only', { mirrorOnly: true }, [MIRROR, GATEWAY]],
    ['nothing with --offline', { offline: true }, []],
  ])('%s, and every other packet is counted', async (_, access, reached) => {
    // The first call shows that a second one replaces the rules.
    const said = await apart(`${WORLD}\n${up({ allow: ['0.0.0.0/0'] })}\n${up(access)}
calls host ${targets.join(' ')}
lab firewall 'console.log(JSON.stringify(await m.refusedPackets(${record(access)})))'`);
    const counted = [{ protocol: 'tcp', packets: targets.length - reached.length }];
    expect(said.split('\n')).toEqual([...reached, JSON.stringify(counted)]);
  });
});

test('a neighbor can route neither to a lab host nor through the machine', async () => {
  const said = await apart(`${WORLD}
link beyond; ip address add 192.168.8.1/24 dev to-beyond; ip -n beyond address add 192.168.8.2/24 dev eth0
ip -n beyond route add default via 192.168.8.1; listen ip netns exec beyond
${up({})}
calls outside ${MACHINE} ${HOST} 192.168.8.2`);
  expect(said).toBe(MACHINE);
});

test.each([
  ['is restored', ':', '0'],
  ['stays on if other software has enabled it for the whole machine', 'echo 1 >/proc/sys/net/ipv4/ip_forward', '1'],
])('after the last lab no rule is left, and forwarding %s', async (_, meanwhile, after) => {
  const said = await apart(`${WORLD}\n${up({})}\n${meanwhile}
lab network 'm.networkDown(${record({})})'; lab uplinks 'm.closeUplinks()'
iptables-save | grep -e slab -e slipway || :; cat /proc/sys/net/ipv4/conf/to-outside/forwarding`);
  expect(said).toBe(after);
});
