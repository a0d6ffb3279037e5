import { appendFile, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { execa } from 'execa';
import { pinnedImageTag } from '../../../src/artifacts/catalog.ts';
import { packageRoot } from '../../../src/base/package-root.ts';
import { DEFAULT_KUBERNETES_VERSION } from '../../../src/config/schema.ts';
import { powerOff, powerOn } from '../../../src/lab/index.ts';
import { ETCDCTL, LOCAL_ETCDCTL } from '../../../src/components/etcd.ts';
import { KUBECTL } from '../../../src/components/topology.ts';
import { loadCluster } from '../../../src/config/load.ts';
import type { Context } from '../../../src/phases/context/context.ts';
import { openCluster } from '../../../src/verbs/open/cluster.ts';
import { planning } from '../../../src/verbs/planning.ts';
import { NODES_PROBE, nodesFrom } from '../../../src/view/nodes.ts';
import { binaryOf } from '../../helpers/binaries.ts';
import { hardeningOfControlPlane, hardeningOfWorker } from '../../helpers/hardening.ts';
import { well } from '../../helpers/installed-lab.ts';
import { installedStates } from '../../helpers/installed-states.ts';
import { testLab, type TestLab } from '../../helpers/lab.ts';
import { openPorts } from '../../helpers/open-ports.ts';
import { gateStartedPods } from '../../helpers/scenarios.ts';
import { secretsBelow, secretsIn } from '../../helpers/secrets.ts';
import { refusedToWorker } from '../../helpers/worker-credentials.ts';

/** Everything that must not move when nothing is to be done: files with times, unit start times, journal. */
const FINGERPRINT = `find /etc /opt/slipway /usr/lib/systemd/system/etcd.service /var/lib/slipway -printf '%p %T@ %C@ %m %u %g\\n' 2>/dev/null | grep -v -e '^/etc/cni/net.d ' | sort | sha256sum
systemctl show -p Id,ExecMainStartTimestampMonotonic,NRestarts etcd kube-apiserver kube-controller-manager kube-scheduler api-endpoint containerd kubelet flanneld kube-proxy kube-router slipway-forwarding`;

/** When each unit's process was started. */
const STARTS =
  'for u in etcd kube-apiserver kube-controller-manager kube-scheduler api-endpoint containerd kubelet flanneld kube-proxy kube-router slipway-forwarding; do echo "$u.service $(systemctl show -P NRestarts $u) $(systemctl show -P ExecMainStartTimestampMonotonic $u)"; done';

/**
 * What was restarted: of `planned` units all, of others those that did not end by themselves. A scheduler does when the only API server is away for
 * longer than its lease lasts, which on a busy machine a restart may take; and flanneld, when it starts meanwhile.
 */
function movedUnits(
  before: Readonly<Record<string, string>>,
  after: Readonly<Record<string, string>>,
  planned: readonly string[],
): string[] {
  const moved = Object.keys(before).flatMap((host) =>
    after[host]!.split('\n').flatMap((line) => {
      const [unit, restarts] = line.split(' ');
      const moved = !before[host]!.split('\n').includes(line);
      const ended = !before[host]!.includes(`${unit} ${restarts} `);
      return moved && (!ended || planned.includes(`${host} ${unit}`)) ? [`${host} ${unit}`] : [];
    }),
  );
  return moved.sort();
}

describe('a six-line cluster file on three fresh hosts', () => {
  let lab: TestLab;
  beforeAll(async () => {
    lab = await testLab('install');
    // Hosts begin with the limit of this machine, and a higher one than ours would stay.
    await lab.everywhere('sysctl -qw fs.inotify.max_user_watches=65536');
    // As the package unattended-upgrades has it.
    const rival = '/usr/lib/systemd/logind.conf.d/unattended-upgrades-logind-maxdelay.conf';
    await lab.on('w-1', `printf '[Login]\\nInhibitDelayMaxSec=30\\n' | install -D -m 0644 /dev/stdin ${rival}`);
    const written = await readFile(join(lab.directory, 'cluster.yaml'), 'utf8');
    const [cp, w1, w2] = [...written.matchAll(/address: ([\d.]+)/g)].map((match) => match[1]!);
    await writeFile(
      join(lab.directory, 'cluster.yaml'),
      `spec:
  ssh: { user: root, identityFile: ./id_ed25519, knownHosts: ./known_hosts }
  hosts:
    - { address: ${cp}, roles: [control-plane] }
    - { address: ${w1} }
    - { address: ${w2} }
`,
    );
    await lab.ok('plan', '--out', 'plan.json');
  });
  afterAll(() => lab.down());

  test('becomes a verified cluster with one command', async () => {
    const { stderr } = await lab.ok('apply', '--yes');
    expect(stderr).toContain('slipway kubeconfig');
    expect(await readFile(/^Report: (.*)/m.exec(stderr)![1]!, 'utf8')).toContain('Pod network and Services');
    const dns = await lab.kubectl("-n kube-system get pods -l k8s-app=kube-dns -o jsonpath='{.items[*].spec.nodeName}'");
    expect(new Set(dns.split(' ')).size).toBe(2);
    const nodes = await lab.kubectl(
      'get nodes -o jsonpath=\'{range .items[*]}{.metadata.name} {.status.nodeInfo.kubeletVersion}{"\\n"}{end}\'',
    );
    expect(nodes.split('\n')).toEqual(['cp-1', 'w-1', 'w-2'].map((node) => `${node} v${DEFAULT_KUBERNETES_VERSION}`));
    // Nothing was started before what it needs was there.
    const starts = Object.entries(await lab.everywhere(STARTS)).flatMap(([host, lines]) =>
      lines.split('\n').map((line) => `${host} ${line}`),
    );
    expect(starts.filter((line) => !/\.service 0 /.test(line))).toEqual([]);
  });

  test('is left alone by a second apply: nothing planned, nothing written, no unit restarted', async () => {
    const before = await lab.everywhere(FINGERPRINT);
    const { stderr } = await lab.ok('apply', '--yes');
    expect(stderr).toContain('Nothing to change');
    expect(await lab.everywhere(FINGERPRINT)).toEqual(before);
    const { exitCode } = await lab.slipway('plan', '--detailed-exitcode');
    expect(exitCode).toBe(0);
  });

  test('has hosts that are as unit tests take installed ones to be', async () => {
    const context = await contextOf(lab);
    const believed = installedStates(context);
    for (const [host, found] of Object.entries(context.states)) {
      const { commands, users, probes, recorded, ...rest } = believed[host]!;
      // These hosts come with it.
      const { [`${host}/deliver-artifacts/package-iptables`]: _, ...done } = recorded;
      expect(found).toMatchObject({ ...rest, recorded: done, commands: expect.arrayContaining([...commands]), users });
      for (const { name, labels, ours } of nodesFrom(believed[host])?.values() ?? [])
        expect(nodesFrom(found)!.get(name)).toMatchObject({ labels: expect.arrayContaining([...labels]), ours });
      for (const [name, text] of Object.entries(probes).filter(([probe]) => probe !== NODES_PROBE.name))
        expect(found.probes[name]?.split('\n')).toEqual(expect.arrayContaining(text.split('\n').filter((line) => line !== '')));
    }
  });

  test('refuses a plan that was saved when all was still to be done; one that was saved since is that of now', async () => {
    const before = await lab.everywhere(FINGERPRINT);
    const { exitCode, stderr } = await lab.slipway('apply', 'plan.json', '--yes');
    expect(stderr).toContain('[PLAN_OUTDATED]');
    expect(stderr).toMatch(/\| gone: +cp-1: [^]*\| and \d+ more$/m);
    expect(exitCode).toBe(5);
    expect(await lab.everywhere(FINGERPRINT)).toEqual(before);
    await lab.ok('plan', '--out', 'now.json');
    expect((await lab.ok('apply', 'now.json', '--yes')).stderr).toContain('Nothing to change');
  });

  test('has a network without a flaw, tried with the ports that its daemons hold', async () => {
    const { stdout } = await lab.ok('verify', '--network');
    expect(stdout).toContain('ports tested: tcp 6443 kube-apiserver, tcp 10250 kubelet, udp 8472 flanneld');
    expect(stdout).toContain('6 of 6 paths between 3 hosts are open');
  });

  test('lets pods on different nodes talk by address, by Service name and by Service address; exec and logs work', async () => {
    const pod = (name: string, node: string): string => `
apiVersion: v1
kind: Pod
metadata: { name: ${name}, namespace: talk, labels: { app: ${name} } }
spec:
  nodeName: ${node}
  securityContext: { runAsNonRoot: true, runAsUser: 65534, seccompProfile: { type: RuntimeDefault } }
  containers:
    - name: main
      image: ${pinnedImageTag('image-coredns')}
      imagePullPolicy: Never
      args: [-dns.port=8080]
      securityContext: { allowPrivilegeEscalation: false, capabilities: { drop: [ALL], add: [NET_BIND_SERVICE] } }
`;
    const manifest = [
      'apiVersion: v1\nkind: Namespace\nmetadata: { name: talk }\n',
      pod('a', 'w-1'),
      pod('b', 'w-2'),
      'apiVersion: v1\nkind: Service\nmetadata: { name: b, namespace: talk }\nspec: { selector: { app: b }, ports: [{ port: 80, targetPort: 8080 }] }\n',
    ].join('---\n');
    await lab.on('cp-1', `/opt/slipway/bin/kubectl --kubeconfig=/etc/kubernetes/admin.conf apply -f - <<'EOF'\n${manifest}\nEOF`);
    await lab.kubectl('-n talk wait --for=condition=Ready pod/a pod/b --timeout=60s');
    const podAddress = await lab.kubectl("-n talk get pod b -o jsonpath='{.status.podIP}'");
    const serviceAddress = await lab.kubectl("-n talk get service b -o jsonpath='{.spec.clusterIP}'");
    for (const target of [`${podAddress}/8080`, `${serviceAddress}/80`, 'b.talk.svc.cluster.local/80', 'b/80']) {
      await lab.on(
        'w-1',
        `pod=$(grep -lF '"io.kubernetes.cri.sandbox-namespace":"talk"' /run/containerd/io.containerd.runtime.v2.task/k8s.io/*/config.json | head -n 1)
pid=$(cat "$(dirname "$pod")/init.pid")
cat "/proc/$pid/root/etc/resolv.conf" >/run/resolv.conf-of-pod
nsenter --net --target "$pid" unshare --mount sh -ec 'mount --bind /run/resolv.conf-of-pod /etc/resolv.conf; timeout 60 bash -c "until (exec 3<>/dev/tcp/$0); do sleep 0.5; done"' ${target}`,
      );
    }
    expect(await lab.kubectl('-n talk exec a -- /coredns -version')).toContain('CoreDNS-');
    expect(await lab.kubectl('-n talk logs b')).toContain('CoreDNS-');
    const route = await lab.on('w-1', `ip route get ${podAddress}`);
    expect(route).toContain('flannel.1');
    await lab.kubectl('delete namespace talk --wait=true');
  });

  test('forwards a port to a pod from the operator’s machine with the kubeconfig that it prints', async () => {
    const { stdout } = await lab.ok('kubeconfig');
    const file = join(lab.directory, 'kubeconfig');
    await writeFile(file, stdout, { mode: 0o600 });
    const kubectl = await kubectlOf(lab);
    const { stdout: who } = await execa(kubectl, ['--kubeconfig', file, 'auth', 'whoami', '-o', 'jsonpath={.status.userInfo.username}']);
    expect(who).toBe('admin');
    const pod = await lab.kubectl("-n kube-system get pods -l k8s-app=kube-dns -o jsonpath='{.items[0].metadata.name}'");
    const forward = execa(kubectl, ['--kubeconfig', file, '-n', 'kube-system', 'port-forward', `pod/${pod}`, ':8181'], { reject: false });
    try {
      const port = await new Promise<string>((resolve, reject) => {
        forward.stdout.on('data', (data: Buffer) => {
          const match = /127\.0\.0\.1:(\d+)/.exec(String(data));
          if (match) resolve(match[1]!);
        });
        forward.then(({ stderr }) => reject(new Error(`port-forward ended: ${stderr}`)), reject);
      });
      expect((await fetch(`http://127.0.0.1:${port}/ready`)).status).toBe(200);
    } finally {
      forward.kill();
    }
  });

  test('keeps Secrets encrypted in etcd', async () => {
    await lab.kubectl('create secret generic marker --from-literal=word=open-sesame');
    const stored = await lab.on(
      'cp-1',
      `${ETCDCTL} get /registry/secrets/default/marker --print-value-only | tr -d '\\0' | head -c 400 | cat -v`,
    );
    expect(stored).toMatch(/^k8s:enc:secretbox:v1:key-1:/);
    expect(stored).not.toContain('open-sesame');
    await lab.kubectl('delete secret marker');
  });

  test.each([10257, 10259])('answers on port %i of a control plane with a certificate of the cluster', async (port) => {
    expect(await lab.on('cp-1', `${KUBECTL} --server=https://127.0.0.1:${port} get --raw /healthz`)).toBe('ok');
  });

  test('has units of which systemd does not warn', async () => {
    expect(await lab.everywhere('journalctl -q -b -o cat _PID=1 | grep world-inaccessible || :')).toEqual({
      'cp-1': '',
      'w-1': '',
      'w-2': '',
    });
  });

  test('satisfies every scored row of the hardening guide on the control plane and on a worker, with private units that restart nothing', async () => {
    const before = await lab.everywhere(STARTS);
    await appendFile(join(lab.directory, 'cluster.yaml'), '  hardening: { privateUnits: true }\n');
    await lab.ok('apply', '--yes');
    expect(await lab.everywhere(STARTS)).toEqual(before);
    expect(await hardeningOfControlPlane((command) => lab.on('cp-1', command))).toEqual([]);
    expect(await hardeningOfWorker((command) => lab.on('w-1', command))).toEqual([]);
  });

  test('keeps the daemons of the network from all else on their host', async () => {
    const tries = await lab.on(
      'w-1',
      `for unit in api-endpoint flanneld kube-proxy kube-router; do
  pid=$(systemctl show -P MainPID $unit)
  capabilities=$(sed -n 's/^CapBnd:[[:space:]]*/0x/p' /proc/$pid/status)
  # CAP_SYS_ADMIN is number 21.
  echo "$unit $((capabilities >> 21 & 1)) $(nsenter --mount --target $pid touch /usr/mark /etc/mark /opt/slipway/bin/mark /var/lib/kubelet/mark 2>&1 | grep -c 'Read-only')"
done`,
    );
    expect(tries).toBe('api-endpoint 0 4\nflanneld 0 4\nkube-proxy 0 4\nkube-router 0 4');
  });

  test('has no administrator’s credential on a worker, and no CA key but the kubelets’ on a control plane', async () => {
    expect(await lab.on('w-1', 'ls /etc/kubernetes /etc/kubernetes/pki')).not.toMatch(/admin|controller-manager|scheduler|ca\.key/);
    expect(await lab.on('cp-1', "find / -xdev -name '*ca*.key' -path '*kube*' 2>/dev/null")).toBe(
      '/etc/kubernetes/pki/kubelet-client-ca.key',
    );
  });

  test('keeps from pods what a host needs for itself, and lets them end before it goes down', async () => {
    const [reserved, total, most] = (
      await lab.on(
        'w-1',
        `sed -n 's/^kubeReserved:.*memory: "\\([0-9]*\\)Mi".*/\\1/p' /var/lib/kubelet/config.yaml
awk '/^MemTotal:/ { print $2 / 1024 }' /proc/meminfo
cat /sys/fs/cgroup/memory/kubepods/memory.limit_in_bytes /sys/fs/cgroup/kubepods.slice/memory.max 2>/dev/null | awk '{ printf "%.3f", $1 / 1048576 }'`,
      )
    )
      .split('\n')
      .map(Number);
    expect(reserved).toBeGreaterThan(0);
    expect(total! - most!).toBeCloseTo(reserved!, 0);
    const login = 'org.freedesktop.login1 /org/freedesktop/login1 org.freedesktop.login1.Manager';
    expect(await lab.on('w-1', `busctl get-property ${login} InhibitDelayMaxUSec; busctl call ${login} ListInhibitors`)).toMatch(
      /^t 60000000\n.* "shutdown" "kubelet" .* "delay" /,
    );
  });

  test('has its tools for root, and images that stay on every node', async () => {
    expect(await lab.on('cp-1', 'kubectl get nodes -o name && etcdctl endpoint health 2>&1')).toMatch(/node\/cp-1[^]*is healthy/);
    expect(await lab.on('w-1', 'ls /usr/local/bin; crictl images -o json 2>&1')).toMatch(/^crictl\n\{[^]*"id"/);
    const pinned = await lab.on('w-1', `/opt/slipway/bin/ctr -n k8s.io images ls -q 'labels."io.cri-containerd.pinned"==pinned'`);
    for (const name of ['pause', 'coredns']) expect(pinned).toContain(`/${name}:`);
  });

  test('gives a worker no credential that reaches beyond it', async () => {
    expect(await refusedToWorker(lab, await kubectlOf(lab))).toEqual([]);
  });

  test('answers strangers as the table in docs/security.md says', async () => {
    const documented = [...(await readFile(join(packageRoot(), 'docs/security.md'), 'utf8')).matchAll(/^\| \d+ \| .*$/gm)].map(
      ([row]) => row,
    );
    expect(await openPorts(lab, 'cp-1')).toEqual(documented);
    expect(await openPorts(lab, 'w-1')).toEqual(documented.filter((row) => !/etcd|apiserver/.test(row)));
  });

  test('takes no kubelet for the API, and no client of etcd for a member', async () => {
    const address = (node: string): Promise<string> => lab.kubectl(`get node ${node} -o jsonpath='{.status.addresses[0].address}'`);
    const posing = `kubectl --server=https://${await address('w-1')}:10250 --tls-server-name=w-1 get --raw /healthz 2>&1 || :`;
    expect(await lab.on('cp-1', posing)).toContain('certificate signed by unknown authority');
    const url = `https://${await address('cp-1')}`;
    const asks = (port: number, files: string): Promise<string> =>
      lab.on(
        'cp-1',
        `DISABLE_HTTP2=1 kubectl --server=${url}:${port} --certificate-authority=/etc/etcd/pki/ca.crt --client-certificate=${files}.crt --client-key=${files}.key get --raw /version 2>&1 || :`,
      );
    const client = '/etc/kubernetes/pki/apiserver-etcd-client';
    expect(await asks(2379, client)).toContain('"etcdserver"');
    expect(await asks(2380, client)).toContain('unknown certificate authority');
    expect(await asks(2380, '/etc/etcd/pki/peer')).toContain('"etcdserver"');
  });

  test('tells somebody who helps everything but secrets', async () => {
    await lab.ok('doctor', '--output', 'help.tar.gz');
    const unpacked = (flags: string): Promise<string> =>
      execa('tar', [flags, 'help.tar.gz'], { cwd: lab.directory }).then(({ stdout }) => stdout);
    const names = (await unpacked('-tzf')).split('\n').map((path) => path.replace(/^[^/]*\//, ''));
    expect(names).toEqual(
      expect.arrayContaining(['cluster.yaml', 'cp-1/api.txt', 'cp-1/log.txt', 'status.json', 'w-2/facts.json', 'w-2/units.txt']),
    );
    const text = await unpacked('-xzOf');
    expect(text).toMatch(/^w-2 +Ready/m);
    expect(secretsIn(text, await secretsBelow(lab.directory))).toEqual([]);
  });

  test('restarts exactly what a changed setting concerns', async () => {
    const file = join(lab.directory, 'cluster.yaml');
    const before = await readFile(file, 'utf8');
    const started = await lab.everywhere(STARTS);
    await writeFile(
      file,
      `${before}  network: { flannel: { mtu: 1400 } }\n  components: { kube-apiserver: { args: { v: 2 } }, kubelet: { args: { v: 2 } } }\n`,
    );
    const { stdout } = await lab.ok('plan', '-o', 'json');
    const units = (JSON.parse(stdout) as { steps: { host: string; action: { kind: string; name: string } }[] }).steps.flatMap(
      ({ host, action }) => (action.kind === 'unit' ? [`${host} ${action.name}`] : []),
    );
    const expected = [
      'cp-1 flanneld.service',
      'cp-1 kube-apiserver.service',
      'cp-1 kubelet.service',
      'w-1 flanneld.service',
      'w-1 kubelet.service',
      'w-2 flanneld.service',
      'w-2 kubelet.service',
    ];
    expect(units.sort()).toEqual(expected);
    await lab.ok('apply', '--yes');
    expect(movedUnits(started, await lab.everywhere(STARTS), expected)).toEqual(expected);
    // That of pods, as the file says; and of the link, which was there before.
    expect(await lab.on('w-1', 'grep MTU /run/flannel/subnet.env; cat /sys/class/net/flannel.1/mtu')).toBe('FLANNEL_MTU=1400\n1400');
    await gateStartedPods(lab, 'w-1');
    expect((await lab.slipway('plan', '--detailed-exitcode')).exitCode).toBe(0);
  });

  test('takes from its nodes what left the file, a role with its taint included, and nothing that somebody else set', async () => {
    const file = join(lab.directory, 'cluster.yaml');
    const before = await readFile(file, 'utf8');
    const set = async (): Promise<{ labels: string[]; taints: string[] }[]> => {
      const { items } = JSON.parse(await lab.kubectl('get nodes -o json')) as {
        items: { metadata: { labels: Record<string, string> }; spec: { taints?: { key: string; value?: string; effect: string }[] } }[];
      };
      return items.map(({ metadata, spec }) => ({
        labels: Object.entries(metadata.labels)
          .filter(([key]) => !/^(beta\.)?kubernetes\.io\//.test(key))
          .map(([key, value]) => `${key}=${value}`)
          .sort(),
        taints: (spec.taints ?? []).map(({ key, value = '', effect }) => `${key}=${value}:${effect}`).sort(),
      }));
    };
    const [controlPlane, worker] = ['node-role.kubernetes.io/control-plane=', 'node-role.kubernetes.io/worker='];
    const asBefore = [
      { labels: [controlPlane], taints: [`${controlPlane}:NoSchedule`] },
      { labels: ['mine=yes', worker], taints: ['mine=yes:NoSchedule'] },
      { labels: [worker], taints: [] },
    ];
    await lab.kubectl('label node w-1 mine=yes');
    await lab.kubectl('taint node w-1 mine=yes:NoSchedule');
    const [, w1] = /roles: \[control-plane\] \}\n(.*)\n/.exec(before)!;
    await writeFile(
      file,
      before
        .replace('[control-plane]', '[control-plane, worker]')
        .replace(w1!, w1!.replace(' }', ', labels: { disk: ssd }, taints: ["dedicated=db:PreferNoSchedule"] }')),
    );
    const started = await lab.everywhere(STARTS);
    await lab.ok('apply', '--yes');
    expect(await set()).toEqual([
      { labels: [controlPlane, worker], taints: [] },
      { labels: ['disk=ssd', 'mine=yes', worker], taints: ['dedicated=db:PreferNoSchedule', 'mine=yes:NoSchedule'] },
      asBefore[2],
    ]);
    await writeFile(file, before);
    await lab.ok('apply', '--yes');
    expect(await set()).toEqual(asBefore);
    expect(movedUnits(started, await lab.everywhere(STARTS), [])).toEqual([]);
    expect((await lab.slipway('plan', '--detailed-exitcode')).exitCode).toBe(0);
    await lab.kubectl('taint node w-1 mine-');
  });

  test('mends an edited, a deleted and a half-written file and a stopped unit, and touches nothing else', async () => {
    await lab.on('w-1', 'echo "# by hand" >>/etc/kubernetes/proxy.conf; systemctl stop kube-proxy');
    await lab.on('w-2', 'rm /etc/flannel/net-conf.json');
    await lab.on('cp-1', 'truncate -s 200 /etc/systemd/system/kube-scheduler.service');
    const started = await lab.everywhere(STARTS);
    const { stdout } = await lab.ok('plan', '-o', 'json');
    const planned = (JSON.parse(stdout) as { steps: { id: string }[] }).steps
      .map(({ id }) => id)
      .filter((id) => !/\/(addons\/api|ready\/units)$/.test(id));
    expect(planned.sort()).toEqual([
      'cp-1/kube-scheduler/file/etc/systemd/system/kube-scheduler.service',
      'cp-1/kube-scheduler/serves',
      'cp-1/kube-scheduler/unit',
      'w-1/kube-proxy/file/etc/kubernetes/proxy.conf',
      'w-1/kube-proxy/unit',
      'w-2/flanneld/file/etc/flannel/net-conf.json',
    ]);
    await lab.ok('apply', '--yes');
    expect(movedUnits(started, await lab.everywhere(STARTS), ['w-1 kube-proxy.service'])).toEqual(['w-1 kube-proxy.service']);
    expect((await lab.slipway('plan', '--detailed-exitcode')).exitCode).toBe(0);
  });

  test('gets space back at night that etcd has freed', async () => {
    expect(await lab.on('cp-1', 'systemctl is-active etcd-defrag.timer')).toBe('active');
    const said = await lab.on(
      'cp-1',
      `set -e
e() { ${LOCAL_ETCDCTL} --command-timeout=60s "$@"; }
number() { grep -o "\\"$1\\":[0-9]*" | cut -d: -f2; }
head -c 1400000 /dev/zero | tr '\\0' x >/run/value
for n in $(seq 90); do e put /filler/$n </run/value >/dev/null; done
systemctl start etcd-defrag.service
e compact "$(e del --prefix /filler/ -w json | number revision)" --physical >/dev/null
# Pages that a reader held meanwhile count as used until later writes, of which leases bring one every other second.
for n in $(seq 60); do [ "$(e endpoint status -w json | number dbSizeInUse)" -gt $((20 << 20)) ] || break; sleep 1; done
systemctl start etcd-defrag.service
journalctl --sync; journalctl -q --no-pager -o cat -u etcd-defrag.service -t defrag; rm /run/value`,
    );
    expect(said.split('\n')).toEqual([
      expect.stringMatching(/^cp-1: not needed: \d+ of \d+ MiB are in use$/),
      expect.stringMatching(/^cp-1: from 1[2-9]\d to \d\d? MiB$/),
    ]);
  });

  test('is back by itself after all hosts lost their power at once', async () => {
    const boots = await lab.everywhere('cat /proc/sys/kernel/random/boot_id; systemctl show -p UserspaceTimestampMonotonic --value');
    // As hardening guides have it.
    await lab.everywhere("echo 'net.ipv4.ip_forward = 0' >/etc/sysctl.d/99-cis.conf");
    const hosts = Object.keys(boots).map((host) => ({ name: lab.name, host }));
    await Promise.all(hosts.map((host) => powerOff(host)));
    await Promise.all(hosts.map((host) => powerOn(host)));
    await well(lab);
    // Whatever makes swap at boot is started for it.
    expect(await lab.on('w-1', 'systemctl is-enabled swap.target || :')).toBe('masked');
    const { exitCode, stderr } = await lab.slipway('apply', '--yes');
    expect(exitCode).toBe(0);
    expect(stderr).toContain('Nothing to change');
  });
});

/** What `apply` would plan from. */
async function contextOf({ directory }: TestLab): Promise<Context> {
  const file = join(directory, 'cluster.yaml');
  const open = await openCluster({
    ...{ file, loaded: await loadCluster(file), verb: 'plan', env: process.env, operator: 'test' },
    ...{ emit: () => {}, stop: new AbortController().signal, passphrase: async () => '' },
  });
  try {
    return (await planning(open, {}).gather()).context;
  } finally {
    await open.close();
  }
}

/** kubectl as it was delivered, on this machine. */
async function kubectlOf(lab: TestLab): Promise<string> {
  return binaryOf('kubectl', DEFAULT_KUBERNETES_VERSION, { lockPath: join(lab.directory, 'cluster.lock') });
}
