import { mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from '@jest/globals';
import { authorities } from '../../../src/pki/types.ts';
import { openState } from '../../../src/pki/state.ts';
import { installedLab } from '../../helpers/installed-lab.ts';
import type { Finished, TestLab } from '../../helpers/lab.ts';
import { refused as refusedOn } from '../../helpers/refused.ts';

describe('a cluster and what belongs to it', () => {
  let lab: TestLab;
  let clusterFile: string;
  let text: string;
  let state: string;
  const aside = (): string => `${state}.aside`;

  beforeAll(async () => {
    lab = await installedLab('pair');
    clusterFile = join(lab.directory, 'cluster.yaml');
    text = await readFile(clusterFile, 'utf8');
    state = join(lab.directory, `${lab.name}.state`);
  });
  beforeEach(() => writeFile(clusterFile, text));
  afterAll(() => lab.down());

  const refused = (code: string, commands: readonly string[], directory = lab.directory, exits = 5): Promise<void> =>
    refusedOn(lab, commands, { code, directory, exits });

  const everyVerb = (): string[] => [
    'plan',
    'apply --yes',
    'apply --yes --limit w-1',
    'repair --yes',
    'join w-1 --yes',
    'remove w-1 --yes',
    `reset --confirm ${lab.name}`,
    `reset --limit w-1 --confirm ${lab.name}`,
    `restore --from-member cp-1 --confirm ${lab.name}`,
  ];

  test('has one id, on every host and in the API', async () => {
    const ids = Object.values(await lab.everywhere('cat /var/lib/slipway/cluster-id'));
    const told = await lab.kubectl("-n kube-system get configmap slipway-cluster -o jsonpath='{.data.id}'");
    expect(told).toMatch(/^[0-9a-f]{32}$/);
    expect(ids).toEqual([told, told]);
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
  });

  describe('without its state directory', () => {
    beforeAll(() => rename(state, aside()));
    afterAll(async () => {
      await rm(state, { recursive: true, force: true });
      await rename(aside(), state);
    });

    test('is not touched by any command', () => refused('CLUSTER_STATE_MISSING', everyVerb()));

    test('is not touched with an empty directory either', async () => {
      await mkdir(state, { mode: 0o700 });
      await refused('CLUSTER_STATE_MISSING', ['plan', 'apply --yes', 'repair --yes']);
    });

    test('is told how to get it back', async () => {
      expect((await lab.slipway('plan')).stderr).toMatch(/slipway state pull.*slipway state recover/);
    });

    test('is not recovered without a confirmation, which leaves no keys behind', async () => {
      await refused('CONFIRMATION_NEEDED', ['state recover'], lab.directory, 3);
      await refused('CLUSTER_STATE_MISSING', ['plan']);
    });

    test('is shown by status and verify, which say so first', async () => {
      const drift = await lab.slipway('status', '--drift');
      expect([drift.exitCode, drift.stdout]).toEqual([5, expect.stringContaining('Could not check cp-1, w-1 for drift.')]);
      const status = await lab.slipway('status');
      expect(status.exitCode).toBe(0);
      expect(status.stdout.split('\n')[0]).toContain('[CLUSTER_STATE_MISSING]');
      expect(status.stdout).toMatch(/^w-1 +worker +Ready/m);
      const verify = await lab.slipway('verify');
      expect(verify.exitCode).toBe(1);
      expect(verify.stdout).toMatch(/^FAIL +Hosts match this cluster’s identity\n/);
    });
  });

  test('is not touched from the file of another cluster of the same name', async () => {
    const other = join(lab.directory, 'other');
    await mkdir(other);
    const theirs = await openState(join(other, `${lab.name}.state`), { cluster: lab.name });
    for (const authority of authorities) await theirs.createCa(authority);
    await theirs.close();
    await writeFile(join(other, 'cluster.yaml'), text.replaceAll('./', '../'));
    await refused('CLUSTER_FOREIGN', [...everyVerb(), `reset --confirm ${lab.name} --cluster-id ${'0'.repeat(32)}`], other);
  });

  describe('whose certificates are to be renewed', () => {
    const issuing = ['apply --yes', 'join w-1 --yes'];
    const readOnly = async (path: string, work: () => Promise<void>): Promise<void> => {
      await execa('mount', ['--bind', path, path]);
      try {
        await execa('mount', ['-o', 'remount,bind,ro', path]);
        await work();
      } finally {
        await execa('umount', [path]);
      }
    };
    beforeEach(() => writeFile(clusterFile, text.replace(/^spec:\n/m, '$&  api: { certSANs: [api.example] }\n')));

    test('is not touched where its keys cannot be kept', async () => {
      await readOnly(state, () => refused('STATE_UNWRITABLE', ['apply --yes']));
    });

    test('is not touched with a part of the directory, or while somebody else is at work with it', async () => {
      const key = join(state, 'authorities/etcd.1.key');
      await rename(key, `${state}.key`);
      await refused('STATE_DAMAGED', ['plan', ...issuing]);
      await rename(`${state}.key`, key);
      const claim = join(state, 'lock/7@1@boot@space@another-machine@ab');
      await writeFile(claim, '');
      await refused('STATE_LOCKED', ['apply --yes'], lab.directory, 6);
      await rm(claim);
    });
  });

  test('is not touched with a cluster.lock that was edited', async () => {
    const path = join(lab.directory, 'cluster.lock');
    const lock = await readFile(path, 'utf8');
    await writeFile(path, lock.replace(/( flanneld: )[0-9a-f]{8}/, '$100000000'));
    await refused('ARTIFACT_LOCK_MISMATCH', ['plan', 'apply --yes', 'join w-1 --yes']);
    await writeFile(path, lock.slice(0, /[0-9a-f]{64}/.exec(lock)!.index + 20));
    await refused('ARTIFACT_LOCK_INVALID', ['plan', 'apply --yes'], lab.directory, 3);
    await writeFile(path, lock);
  });

  test('is seen by init, which writes nothing', async () => {
    const address = /name: w-1, +address: ([\d.]+)/.exec(text)![1]!;
    const login = ['--user', 'root', '--identity-file', 'id_ed25519', '--known-hosts', 'known_hosts'];
    const { exitCode, stderr } = await lab.slipway('init', 'new.yaml', '--host', address, ...login, '--yes');
    expect([exitCode, stderr]).toEqual([
      5,
      expect.stringMatching(new RegExp(`is part of a running cluster already: ${lab.name} \\(id .*INIT_HOST_TAKEN`)),
    ]);
    await expect(readFile(join(lab.directory, 'new.yaml'))).rejects.toThrow('ENOENT');
  });

  test.each([
    ['VERSION_FIXED', 'kubernetes: { version: 1.34.4 }'],
    ['FIELD_FIXED', 'network: { podCidr: 10.200.0.0/16 }'],
    ['FIELD_FIXED', 'network: { serviceCidr: 10.97.0.0/16 }'],
    ['FIELD_FIXED', 'network: { clusterDomain: k8s.internal }'],
    ['FIELD_FIXED', 'network: { nodeCidrMaskSize: 25 }'],
    ['FIELD_FIXED', 'network: { flannel: { store: etcd } }'],
    ['FIELD_FIXED', 'components: { kube-apiserver: { args: { service-account-issuer: "https://tokens.example" } } }'],
  ])('keeps what is fixed: %s for %s', async (code, field) => {
    await writeFile(clusterFile, text.replace(/^spec:\n/m, `$&  ${field}\n`));
    // Hosts that join or are mended have the version that runs.
    await refused(code, ['plan', 'apply --yes', ...(code === 'VERSION_FIXED' ? [] : ['join w-1 --yes', 'repair --yes'])]);
  });

  test('takes no copy of a host for a node', async () => {
    const record = '/var/lib/slipway/state.json';
    await lab.on('w-1', `cp -p ${record} /run/record; sed -i 's/"host" *: *"w-1"/"host": "cp-1"/' ${record}; touch /run/mark`);
    await refused('HOST_CLONED', ['plan', 'apply --yes']).finally(() => lab.on('w-1', `cp -p /run/record ${record}`));
  });

  test('keeps its pod network in one piece: another backend is for all nodes, and for whoever accepts the outage', async () => {
    await writeFile(clusterFile, text.replace(/^spec:\n/m, '$&  network: { flannel: { backend: host-gw } }\n'));
    await refused('OUTAGE_NOT_ACCEPTED', ['plan', 'apply --yes']);
    await refused('BACKEND_SPLIT', ['apply --yes --limit w-1', 'apply --yes --limit w-1 --accept-outage']);
    expect((await lab.ok('join', 'w-1', '--yes')).stderr).not.toContain('net-conf.json');
    expect((await lab.ok('status')).stdout).toContain(' is healthy');
  });

  test('has nothing of its former backend then, by which packets would go on as before; nor does an API that is down let it by', async () => {
    // Pods talk while the API is down. The first apply that is let through starts it.
    await writeFile(clusterFile, text.replace(/^spec:\n/m, '$&  network: { flannel: { backend: host-gw } }\n'));
    await lab.on('cp-1', 'systemctl stop kube-apiserver');
    await refused('OUTAGE_NOT_ACCEPTED', ['apply --yes']);
    const left = `ip -4 route show root 10.244.0.0/16 | sed 's/.* dev \\([^ ]*\\).*/\\1/' | grep -vx cni0; ls /sys/class/net | grep flannel || :`;
    // What wireguard leaves, which this kernel may lack.
    await lab.everywhere('ip route add blackhole 10.244.0.0/16 metric 4096');
    for (const [backend, links] of Object.entries({ 'host-gw': 'host0', udp: 'flannel0\nflannel0', vxlan: 'flannel.1\nflannel.1' })) {
      await writeFile(clusterFile, text.replace(/^spec:\n/m, `$&  network: { flannel: { backend: ${backend} } }\n`));
      await lab.ok('apply', '--yes', '--accept-outage');
      expect([backend, await lab.everywhere(left)]).toEqual([backend, { 'cp-1': links, 'w-1': links }]);
    }
  });

  test('is well and without drift while another network is only pending, and is mended as it is', async () => {
    const spec = '  network: { flannel: { mtu: 1400 }, proxy: { mode: nftables } }\n  api: { endpoint: { host: nobody.example.com } }\n';
    await writeFile(clusterFile, text.replace(/^spec:\n/m, `$&${spec}`));
    await lab.on('w-1', 'chmod 0666 /etc/flannel/net-conf.json /etc/kubernetes/kubelet.conf');
    await lab.ok('repair', '--yes');
    expect(await lab.on('w-1', 'stat -c %a /etc/flannel/net-conf.json /etc/kubernetes/kubelet.conf')).toBe('600\n600');
    expect((await lab.ok('status', '--drift')).stdout).toContain(' is healthy');
  });

  test('gets the MTU that the file names, for new pods and on the link between nodes', async () => {
    const mtus = `cat /sys/class/net/flannel.1/mtu; sed -n 's/.*"mtu": \\(.*\\),/\\1/p' /etc/cni/net.d/10-slipway.conflist`;
    await writeFile(clusterFile, text.replace(/^spec:\n/m, '$&  network: { flannel: { mtu: 1400 } }\n'));
    await lab.ok('apply', '--yes');
    expect(await lab.everywhere(mtus)).toEqual({ 'cp-1': '1400\n1400', 'w-1': '1400\n1400' });
    await writeFile(clusterFile, text);
    await lab.ok('apply', '--yes');
    expect(await lab.everywhere(mtus)).toEqual({ 'cp-1': '1450\n1450', 'w-1': '1450\n1450' });
  });

  test('keeps the names of its nodes, in the file and on the host', async () => {
    await writeFile(clusterFile, text.replace('name: w-1,', 'name: w-9,'));
    await refused('NODE_RENAMED', ['plan', 'apply --yes', 'repair --yes', 'join w-9 --yes']);
    await writeFile(clusterFile, text);
    const rename = (to: string): Promise<string> =>
      lab.on('w-1', `hostname ${to} && echo ${to} >/etc/hostname && systemctl restart kubelet kube-proxy kube-router flanneld`);
    await rename('elsewhere');
    // Nobody has come by since.
    await lab.ok('verify');
    const { stderr } = await lab.ok('apply', '--yes');
    expect(stderr).toContain('w-1: its hostname is elsewhere now, and it stays the node w-1');
    expect(stderr).toContain('Nothing to change');
    expect(await lab.kubectl('get nodes -o name')).toBe('node/cp-1\nnode/w-1');
    await rename('w-1');
    expect(await lab.on('w-1', 'pgrep -ax kubelet')).not.toContain('hostname-override');
  });

  test('keeps the role of a control plane, and names a host whose line is gone', async () => {
    await writeFile(clusterFile, swapRoles(text));
    await refused('ROLE_CHANGED', ['plan', 'apply --yes', 'repair --yes']);
    await writeFile(clusterFile, text.replace(/^.*name: w-1,.*\n/m, ''));
    for (const command of ['plan', 'apply --yes', 'status']) {
      const { stderr } = await lab.ok(...command.split(' '));
      expect(stderr).toContain('w-1 is a node of the cluster, and not in the cluster file');
    }
  });

  test('is brought back by apply where a host was given the authorities of another', async () => {
    const theirs = await openState(join(lab.directory, 'other', `${lab.name}.state`), { cluster: lab.name });
    const authority = Buffer.from(await theirs.caCertificate('kubernetes')).toString('base64');
    await theirs.close();
    const start = 'systemctl show -p MainPID --value kubelet kube-proxy kube-router flanneld';
    // What they made for the host would lie there, too: it is theirs, whatever is in it.
    await lab.on(
      'w-1',
      `echo ${authority} | base64 -d >/etc/kubernetes/pki/ca.crt; for name in kubelet kubelet-server kube-proxy kube-router flannel-node; do
f=/etc/kubernetes/pki/$name.crt; [ ! -f $f ] || cp /etc/kubernetes/pki/ca.crt $f; done`,
    );
    const before = await lab.on('w-1', start);
    const back = await lab.ok('apply', '--yes');
    expect(back.stderr).toContain('stop units that use the CAs of another cluster');
    for (const pid of before.split('\n').filter((line) => line !== ''))
      expect(await lab.on('w-1', start)).not.toMatch(new RegExp(`^${pid}$`, 'm'));
    expect((await lab.ok('apply', '--yes')).stderr).toContain('Nothing to change');
  });

  describe('with a worker that lies', () => {
    /** Whoever takes it for a part of a command makes a file `owned`; terminals would obey the rest. */
    const bait = '$(>owned);>owned;\u001b[1A';
    const tell = (text: string): Promise<string> => lab.on('w-1', text);
    const obeyed = /[\u0000-\u0008\u000b-\u001f\u007f-\u009f]/;

    async function lookedAt(commands: readonly string[]): Promise<Finished[]> {
      const finished: Finished[] = [];
      for (const command of commands) finished.push(await lab.slipway(...command.split(' ')));
      expect(finished.filter(({ stdout, stderr }) => obeyed.test(stdout) || obeyed.test(stderr) || stderr.includes('[BUG]'))).toEqual([]);
      expect(await lab.everywhere('find / -xdev -name owned')).toEqual({ 'cp-1': '', 'w-1': '' });
      expect(await readdir(lab.directory)).not.toContain('owned');
      return finished;
    }

    test('of its name, is refused by name', async () => {
      // hostname(1) takes no such name, and sethostname(2) does.
      const rename = (to: string): Promise<string> =>
        tell(`perl -e 'require "syscall.ph"; $name = "${to}"; syscall(&SYS_sethostname, $name, length $name)'`);
      await rename('w-1;>owned;');
      const commands = ['status', 'verify', ...everyVerb().filter((command) => !command.startsWith('restore'))];
      const finished = await lookedAt(commands);
      await rename('w-1');
      for (const { stdout, stderr } of finished) expect(stdout + stderr).toContain('cannot be a node name');
      expect(finished.map(({ exitCode }) => exitCode)).toEqual(commands.map((command) => ({ status: 0, verify: 1 })[command] ?? 5));
    });

    test('of its links, mounts, settings and system, is worked with as before', async () => {
      await tell(`ip link add '$(>owned)' type bridge && ip link set '$(>owned)' up && ip addr add 192.0.2.1/24 dev '$(>owned)'
ip link add ';>owned;' type bridge && ip link set ';>owned;' up && ip addr add 198.51.100.1/24 dev ';>owned;'
cd /run && mkdir $'${bait}' && mount -t tmpfs $'${bait}' $'${bait}'
echo $'PRETTY_NAME="${bait}"' >>/etc/os-release
echo 'net.ipv4.ip_forward=0' >/etc/sysctl.d/$'zz-${bait}.conf'
echo {} >/etc/cni/net.d/$'99-${bait}.conflist'
echo $'search ${bait}.example' >>/etc/resolv.conf`);
      const finished = await lookedAt([
        'status',
        'plan -v',
        'apply --yes',
        'repair --yes',
        'verify --deep',
        'certs status',
        'doctor --output told.tar.gz',
      ]);
      expect(finished.map(({ exitCode }) => exitCode)).toEqual(finished.map(() => 0));
      // It was heard.
      const { stdout } = await execa('tar', ['-xzOf', 'told.tar.gz'], { cwd: lab.directory });
      expect([stdout.includes(';>owned;'), obeyed.exec(stdout)]).toEqual([true, null]);
    });
  });

  test('is given back without its directory by the id alone', async () => {
    await rename(state, aside());
    const hidden: Finished = await lab.slipway('reset', '--confirm', lab.name);
    const id = /\(id ([0-9a-f]{32})\)/.exec(hidden.stderr)![1]!;
    await lab.ok('reset', '--confirm', lab.name, '--cluster-id', id);
    expect(await lab.everywhere('ls -d /var/lib/slipway /opt/slipway /etc/kubernetes 2>/dev/null || :')).toEqual({ 'cp-1': '', 'w-1': '' });
  });
});

/** The worker becomes the control plane, and the other way round. */
function swapRoles(text: string): string {
  return text
    .replace(/(name: cp-1, +address: [\d.]+, roles: )\[[^\]]*\]/, '$1[worker]')
    .replace(/(name: w-1, +address: [\d.]+, roles: )\[[^\]]*\]/, '$1[control-plane, etcd]');
}
