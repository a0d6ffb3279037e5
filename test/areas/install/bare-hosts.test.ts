import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { preflightChecks } from '../../../src/checks/preflight/index.ts';
import type { NetworkReport } from '../../../src/verbs/verify-network.ts';
import { watched } from '../../helpers/apply.ts';
import { testLab, TOUCHED, type TestLab } from '../../helpers/lab.ts';

/** What an administrator's hosts may look like: each line is one thing that preflight must see, and the host that has it. */
const troubles: readonly { host: string; what: string; make: string }[] = [
  {
    host: 'cp-1',
    what: 'a system that is too old',
    make: `sed -i 's/12 (bookworm)/10 (buster)/; s/^VERSION_ID=.*/VERSION_ID="10"/' /etc/os-release`,
  },
  { host: 'cp-1', what: 'a name server on the loopback', make: 'echo nameserver 127.0.0.53 >/etc/resolv.conf' },
  { host: 'w-1', what: 'another hostname', make: 'hostnamectl set-hostname debian' },
  { host: 'w-1', what: 'a cloned machine-id', make: 'echo 0123456789abcdef0123456789abcdef >/etc/machine-id' },
  { host: 'w-2', what: 'a cloned machine-id', make: 'echo 0123456789abcdef0123456789abcdef >/etc/machine-id' },
  { host: 'w-1', what: 'traces of k3s', make: 'mkdir -p /etc/rancher/k3s' },
  {
    host: 'w-1',
    what: 'traces of kubeadm',
    make: 'mkdir -p /etc/kubernetes/manifests && touch /etc/kubernetes/manifests/kube-apiserver.yaml',
  },
  {
    host: 'w-1',
    what: 'a route into the pod network',
    make: 'ip link add tun9 type veth peer veth9 && ip link set veth9 up && ip link set tun9 up && ip route add 10.244.9.0/24 dev tun9',
  },
  { host: 'w-1', what: 'no useradd', make: 'mv /usr/sbin/useradd /usr/sbin/useradd.away' },
  { host: 'w-2', what: 'a taken TCP port', make: 'systemd-run --quiet --unit=squatter systemd-socket-activate -l 10250 /bin/cat' },
  {
    host: 'w-2',
    what: 'a taken UDP port',
    make: 'systemd-run --quiet --unit=squatter-udp systemd-socket-activate --datagram -l 8472 /bin/cat',
  },
  { host: 'w-2', what: 'a policy of DROP', make: 'iptables -w -P FORWARD DROP' },
  { host: 'w-2', what: 'a small file system without programs', make: 'mount -t tmpfs -o noexec,size=64m tmpfs /opt' },
  { host: 'w-2', what: 'a read-only file system', make: 'mkdir -p /var/lib/kubelet && mount -t tmpfs -o ro tmpfs /var/lib/kubelet' },
  { host: 'w-2', what: 'another MTU', make: `ip link set mtu 1300 dev $(ip route | sed -n 's/^default.* dev \\([^ ]*\\).*/\\1/p')` },
  { host: 'w-2', what: 'a network of somebody else', make: 'mkdir -p /etc/cni/net.d && echo {} >/etc/cni/net.d/10-calico.conflist' },
  { host: 'w-2', what: 'a kubelet of somebody else', make: 'touch /etc/systemd/system/kubelet.service' },
];

let lab: TestLab;
let clusterFile: string;
let text: string;
beforeAll(async () => {
  lab = await testLab('bare');
  clusterFile = join(lab.directory, 'cluster.yaml');
  text = await readFile(clusterFile, 'utf8');
});
beforeEach(async () => {
  await writeFile(clusterFile, text);
  await lab.everywhere('touch /run/mark');
});
afterAll(() => lab.down());

async function expectUntouched(): Promise<void> {
  expect(await lab.everywhere(TOUCHED)).toEqual({ 'cp-1': '', 'w-1': '', 'w-2': '' });
}

describe('what is refused before anything is changed', () => {
  test('a misspelt key: its line and column, the right spelling, exit 3', async () => {
    await writeFile(clusterFile, text.replace('roles: [worker]', 'rolls: [worker]'));
    const { exitCode, stderr } = await lab.slipway('apply', '--yes');
    expect(exitCode).toBe(3);
    expect(stderr).toMatch(/cluster\.yaml:\d+:\d+/);
    expect(stderr).toContain('rolls');
    expect(stderr).toContain('roles');
    await expectUntouched();
  });

  test('a host that does not answer: named, exit 4, the others untouched', async () => {
    await writeFile(clusterFile, text.replace(/(name: w-1, +address: [\d.]+\.)\d+/, '$1250'));
    const { exitCode, stderr } = await lab.slipway('apply', '--yes');
    expect(exitCode).toBe(4);
    expect(stderr).toMatch(/w-1/);
    expect(stderr).toContain('next:');
    await expectUntouched();
  });

  test('a changed host key: file and line, what to do, exit 4, and no byte of the login is sent', async () => {
    const before = await lab.on('w-1', 'cat /etc/ssh/ssh_host_ed25519_key.pub');
    const knownHosts = join(lab.directory, 'known_hosts');
    const known = await readFile(knownHosts, 'utf8');
    const other = (await lab.on('cp-1', 'cat /etc/ssh/ssh_host_ed25519_key.pub')).split(' ')[1]!;
    const address = /name: w-1, +address: ([\d.]+)/.exec(text)![1]!;
    await writeFile(
      knownHosts,
      known.replace(new RegExp(`^(${address.replaceAll('.', '\\.')}) ssh-ed25519 \\S+`, 'm'), `$1 ssh-ed25519 ${other}`),
    );
    const logins = await lab.on('w-1', 'journalctl --sync; journalctl -q -o cat -t sshd | grep -c Accepted || :');
    try {
      const { exitCode, stderr } = await lab.slipway('apply', '--yes');
      expect(exitCode).toBe(4);
      expect(stderr).toMatch(/HOST_KEY_CHANGED/);
      expect(stderr).toMatch(/known_hosts:\d+/);
      expect(stderr).toContain('ssh-keygen');
    } finally {
      await writeFile(knownHosts, known);
    }
    // One login more: the one that counts.
    expect(Number(await lab.on('w-1', 'journalctl --sync; journalctl -q -o cat -t sshd | grep -c Accepted || :'))).toBe(Number(logins) + 1);
    expect(before).not.toContain(other);
    await expectUntouched();
  });

  test('port 6443 in use: by which process, exit 5', async () => {
    await lab.on(
      'cp-1',
      'systemd-run --quiet --unit=squatter systemd-socket-activate -l 6443 /bin/cat; until ss -ltn | grep -q :6443; do sleep 0.1; done',
    );
    try {
      const { exitCode, stderr } = await lab.slipway('apply', '--yes');
      expect(exitCode).toBe(5);
      expect(stderr).toMatch(/cp-1.*6443/);
      expect(stderr).toContain('systemd-socket');
      await expectUntouched();
    } finally {
      await lab.on('cp-1', 'systemctl stop squatter');
    }
  });

  test('a plan that nobody can confirm: exit 3, and the flag that would do it', async () => {
    const { exitCode, stderr } = await lab.slipway('apply');
    expect(exitCode).toBe(3);
    expect(stderr).toContain('--yes');
    await expectUntouched();
  });
});

test('a host that cloud-init is not done with is waited for, through its reboot, and read as it is then', async () => {
  await lab.on('w-1', 'mkdir /run/cloud-init && touch /run/cloud-init/status.json && hostname not-yet');
  const { exitCode, stderr } = await watched(lab, ['apply'], async (event) => {
    if (event.code === 'stage' && event.detail?.includes('cloud-init'))
      await lab.on('w-1', 'systemd-run -q --on-active=1 --timer-property=AccuracySec=10ms systemctl reboot');
  });
  expect(stderr).toContain('waiting up to 10 minutes for cloud-init on w-1');
  expect([exitCode, stderr]).toEqual([3, expect.stringContaining('[CONFIRMATION_NEEDED]')]);
});

describe('the network between hosts', () => {
  async function expectNothingLeft(): Promise<void> {
    await expectUntouched();
    // Neither a listener nor a process of ours.
    expect(await lab.everywhere('pgrep -c perl || :; ss -Hln "sport = :6443 or sport = :8472 or sport = :10250"')).toEqual({
      'cp-1': '0',
      'w-1': '0',
      'w-2': '0',
    });
  }

  test('hosts that reach each other: a matrix without a flaw, and nothing is left on them', async () => {
    const { stdout } = await lab.ok('verify', '--network');
    const [head, ...rows] = stdout.split('\n').map((line) => line.split(/ {2,}/));
    expect(head).toEqual(['from \\ to', 'cp-1', 'w-1', 'w-2', 'clock']);
    expect(rows.slice(0, 3).map((row) => row.slice(0, 4))).toEqual([
      ['cp-1', '-', 'ok', 'ok'],
      ['w-1', 'ok', '-', 'ok'],
      ['w-2', 'ok', 'ok', '-'],
    ]);
    expect(stdout).toContain('ports tested: tcp 6443 kube-apiserver, tcp 10250 kubelet, udp 8472 flanneld');
    expect(stdout).toContain('6 of 6 paths between 3 hosts are open');
    await expectNothingLeft();
  });

  test('a host whose UDP port 8472 is blocked: named with the pair and the port, exit 5, and nothing is touched', async () => {
    await lab.on('w-1', 'iptables -w -I INPUT -p udp --dport 8472 -j DROP');
    try {
      const wanted = /^error cp-1 and w-2 do not reach w-1 on udp port 8472 \(flanneld\): nothing arrives \[PREFLIGHT_REACHABILITY\]$/m;
      for (const args of [['plan'], ['apply', '--yes']]) {
        const { exitCode, stderr } = await lab.slipway(...args);
        expect(stderr).toMatch(wanted);
        expect(stderr).toContain('one preflight error; nothing was changed');
        expect(exitCode).toBe(5);
      }
      await expectNothingLeft();

      const { exitCode, stdout } = await lab.slipway('verify', '--network', '-o', 'json');
      expect(exitCode).toBe(1);
      const { pairs, findings } = JSON.parse(stdout) as NetworkReport;
      const blocked = pairs.flatMap(({ from, to, ports }) =>
        ports.filter(({ state }) => state !== 'ok').map(({ protocol, port, state }) => `${from} ${to} ${protocol} ${port} ${state}`),
      );
      expect(blocked).toEqual(['cp-1 w-1 udp 8472 blocked', 'w-2 w-1 udp 8472 blocked']);
      expect(findings.map(({ check, severity }) => `${severity} ${check}`)).toEqual(['error reachability']);

      const skipped = await lab.slipway('plan', '--skip-check', 'reachability');
      expect(skipped.exitCode).toBe(0);
      expect(skipped.stderr).toContain('the check reachability is skipped, as requested');
    } finally {
      await lab.on('w-1', 'iptables -w -D INPUT -p udp --dport 8472 -j DROP');
    }
  });

  test('a host that refuses what comes, and one that may not send: each with its reason', async () => {
    await lab.on('cp-1', 'iptables -w -I INPUT -p tcp --dport 6443 -j REJECT --reject-with icmp-host-prohibited');
    await lab.on('w-2', 'iptables -w -I OUTPUT -p udp --dport 8472 -j REJECT');
    try {
      const { exitCode, stderr } = await lab.slipway('apply', '--yes');
      expect(exitCode).toBe(5);
      expect(stderr).toMatch(/^error w-1 and w-2 do not reach cp-1 on tcp port 6443 \(kube-apiserver\): no route to host /m);
      expect(stderr).toMatch(
        /^error w-2 does not reach cp-1 and w-1 on udp port 8472 \(flanneld\): its own firewall forbids it \(OUTPUT\) /m,
      );
    } finally {
      await lab.on('cp-1', 'iptables -w -D INPUT -p tcp --dport 6443 -j REJECT --reject-with icmp-host-prohibited');
      await lab.on('w-2', 'iptables -w -D OUTPUT -p udp --dport 8472 -j REJECT');
    }
  });

  test('a host with another MTU: a warning with the pair and the sizes', async () => {
    const device = await lab.on('w-2', `ip route | sed -n 's/^default.* dev \\([^ ]*\\).*/\\1/p'`);
    await lab.on('w-2', `ip link set mtu 1400 dev ${device}`);
    try {
      const { stderr } = await lab.ok('plan');
      expect(stderr).toContain(
        'warning: packets of 1500 bytes do not pass from cp-1 and w-1 to w-2, 1400 do; the MTU of their interfaces is 1500 on cp-1 and w-1 and 1400 on w-2',
      );
      expect(stderr).toContain('set network.flannel.mtu to 1350');
      const { stdout } = await lab.ok('verify', '--network');
      expect(stdout).toMatch(/^cp-1 +- +ok +mtu 1400 /m);
    } finally {
      await lab.on('w-2', `ip link set mtu 1500 dev ${device}`);
    }
  });
});

const PWNED = 'touch${IFS}/run/pwned';
const EVERYTHING = preflightChecks.flatMap(({ id }) => ['--skip-check', id]);

/** sethostname(2), which takes what hostname(1) does not. */
const SETHOSTNAME = `perl -e 'syscall(\`uname -m\` =~ /aarch64/ ? 161 : 170, $ARGV[0], length $ARGV[0]) == 0 or die $!'`;

/** In place of iproute2: what it says of addresses and routes would like to be a command, or at least the address of the Service `kubernetes`. */
const IP = `#!/bin/sh
case "$*" in
  '-o link show') echo '2: eth0;${PWNED}: <BROADCAST,UP> mtu 1500 link/ether 52:54:00:00:00:01'; echo '3: eth9: <BROADCAST,UP> mtu 1500 qdisc link/ether 52:54:00:00:00:01' ;;
  '-o addr show') echo '3: eth9    inet 10.96.0.1/1 scope global eth9'; echo '2: eth0    inet 10.0.0.1;${PWNED}/24' ;;
  '-4 route show') echo 'default via 10.96.0.2 dev eth9 src 10.96.0.1'; echo 'default dev $(${PWNED}) src 10.0.0.1;${PWNED}' ;;
  'route get '*) echo "$3 dev eth9;${PWNED} src 10.96.0.1" ;;
  *) exec /usr/sbin/ip "$@" ;;
esac
`;

/** A name that is an address to every resolver and to nobody else: the host is asked where it lives. */
const asName = (address: string): string =>
  `0x${address
    .split('.')
    .map((part) => Number(part).toString(16).padStart(2, '0'))
    .join('')}`;

/** w-1 is known by its address alone: what it is called and where it lives it says itself. */
describe('a host that somebody else has taken over', () => {
  let stranger: string;
  let told: string;
  beforeAll(async () => {
    const address = /name: w-1, +address: ([\d.]+)/.exec(text)![1]!;
    stranger = asName(address);
    told = text.replace(/name: w-1, +address: [\d.]+/, `address: "${stranger}"`);
    const knownHosts = join(lab.directory, 'known_hosts');
    const known = await readFile(knownHosts, 'utf8');
    await writeFile(knownHosts, known + known.replaceAll(address, stranger));
  });
  beforeEach(() => writeFile(clusterFile, told));

  async function expectUnharmed(): Promise<void> {
    await expectUntouched();
    expect(await lab.everywhere('ls /run/pwned 2>/dev/null || :')).toEqual({ 'cp-1': '', 'w-1': '', 'w-2': '' });
  }

  describe('and called like a command', () => {
    beforeAll(() => lab.on('w-1', `${SETHOSTNAME} 'w-1;${PWNED};'`));
    afterAll(() => lab.on('w-1', 'hostname w-1'));

    test.each([
      ['plan', () => []],
      ['apply', () => ['--yes', ...EVERYTHING]],
      ['join', () => [stranger, '--yes', ...EVERYTHING]],
      ['repair', () => ['--yes']],
      ['reset', () => ['--confirm', lab.name]],
    ])('is refused by %s', async (verb, args) => {
      const { exitCode, stderr } = await lab.slipway(verb, ...args());
      expect(stderr).toContain('HOST_NAME_INVALID');
      expect(stderr).toContain(stranger);
      expect(exitCode).toBe(5);
      await expectUnharmed();
    });

    test.each(['status', 'verify'])('is named by %s, which goes on with the others', async (verb) => {
      const { stdout, stderr } = await lab.slipway(verb);
      expect(stdout + stderr).toContain('cannot be a node name');
      expect(stdout + stderr).toContain('cp-1');
      // A verification keeps others from trying the same at once: the lock's file lies there until the next boot.
      await lab.everywhere('rm -rf /run/slipway');
      await expectUnharmed();
    });
  });

  describe('and says that it lives where Services do', () => {
    beforeAll(() => lab.on('w-1', `cat >/usr/local/bin/ip <<'END'\n${IP}END\nchmod 755 /usr/local/bin/ip`));
    afterAll(() => lab.on('w-1', 'rm /usr/local/bin/ip'));

    test.each([['plan'], ['apply', '--yes']])('gets no certificate for that from %s', async (...words) => {
      const { exitCode, stderr } = await lab.slipway(...words, ...EVERYTHING);
      expect(stderr).toMatch(/w-1: its address 10\.96\.0\.1 is inside serviceCidr.*HOST_ADDRESS_INVALID/);
      expect(exitCode).toBe(5);
      await expectUnharmed();
    });
  });
});

/** The last: what is done to the hosts stays. */
describe('preflight on hosts that are not fit', () => {
  beforeAll(async () => {
    for (const host of ['cp-1', 'w-1', 'w-2']) {
      const here = troubles.filter((trouble) => trouble.host === host);
      await lab.on(host, ['set -e', ...here.map(({ make }) => make)].join('\n'));
    }
    await lab.on('w-2', 'until ss -ltn | grep -q :10250 && ss -lun | grep -q :8472; do sleep 0.1; done');
  });

  /** Addresses and names of the lab differ from run to run. */
  function settled(text: string): string {
    return text
      .replace(/\b10\.86\.\d+\.(\d+)\b/g, '10.86.0.$1')
      .replaceAll(lab.name, 'LAB')
      .replaceAll(lab.directory, 'DIRECTORY');
  }

  test('says everything at once: host, finding, way out; exit 5, and nothing is touched', async () => {
    const { exitCode, stderr } = await lab.slipway('apply', '--yes');
    expect(exitCode).toBe(5);
    // The kernel is the machine's own.
    const said = settled(stderr).replace(/^(?:.*log: |.*cgroup v1).*\n?/gm, '');
    const expected = new URL('../../fixtures/preflight/lab.txt', import.meta.url);
    if (process.env['UPDATE_FIXTURES'] === '1') await writeFile(expected, said);
    expect(said).toBe(await readFile(expected, 'utf8'));
    await expectUntouched();
  });

  test('leaves out what it is told to, and says so', async () => {
    const { stderr } = await lab.slipway('plan', '--skip-check', 'ports');
    expect(stderr).toMatch(/ports/);
    expect(stderr).not.toMatch(/is taken by/);
  });
});
