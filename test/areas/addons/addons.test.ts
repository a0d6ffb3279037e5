import { mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { sh } from '../../../src/base/quote.ts';
import { installedLab } from '../../helpers/installed-lab.ts';
import type { TestLab } from '../../helpers/lab.ts';

const MARKER = 'bWFya2VyLTdmM2E5';

/** What needs something else stands before it. */
const SHOP = `apiVersion: v1
kind: Secret
metadata: { name: keys, namespace: shop }
data: { key: ${MARKER} }
---
apiVersion: example.com/v1
kind: Lamp
metadata: { name: desk, namespace: shop }
spec: { watts: 7 }
---
apiVersion: v1
kind: Namespace
metadata: { name: shop, namespace: stray }
`;
const LAMPS = `apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: lamps.example.com }
spec:
  group: example.com
  scope: Namespaced
  names: { kind: Lamp, plural: lamps, singular: lamp }
  versions:
    - name: v1
      served: true
      storage: true
      schema: { openAPIV3Schema: { type: object, properties: { spec: { type: object, properties: { watts: { type: integer } } } } } }
`;
/** Is done without a pod, and gone at once. */
const JOB = `apiVersion: batch/v1
kind: Job
metadata: { name: once }
spec:
  completions: 0
  ttlSecondsAfterFinished: 0
  template: { spec: { restartPolicy: Never, containers: [{ name: none, image: none }] } }
`;
const OPERATOR = `apiVersion: apps/v1
kind: Deployment
metadata: { name: operator }
spec:
  replicas: 0
  selector: { matchLabels: { app: operator } }
  template: { metadata: { labels: { app: operator } }, spec: { containers: [{ name: none, image: none }] } }
`;
const NOTE = (text: string): string => `apiVersion: v1\nkind: ConfigMap\nmetadata: { name: note }\ndata: { text: ${text} }\n`;

/** Asks on and on, on the pod's node and in its network, as its own resolv.conf says. */
const ASK = `pid=$(crictl inspect -o go-template --template '{{.info.pid}}' $(crictl ps -q --name '^NAME$'))
echo $pid >/run/asks-NAME.pid
cat /proc/$pid/root/etc/resolv.conf >/run/asks-NAME.conf
cat >/run/asks-NAME <<'END'
mount --bind /run/asks-NAME.conf /etc/resolv.conf
while sleep 0.1; do
  if timeout 30 getent ahostsv4 kube-dns.kube-system.svc.cluster.local >/dev/null; then echo answered; else echo "nothing at $(date +%T)"; fi
done >/run/asks-NAME.log
END
systemd-run -q --unit asks-NAME nsenter -t $pid -n unshare -m sh /run/asks-NAME
awk '$1 == "nameserver" { print $2 }' /run/asks-NAME.conf`;
/** The same more often than the kernel refuses a pod in a row. A server that says nothing is waited for longer than all questions may take. */
const ASK_AT_ONCE = `{ cat /run/asks-NAME.conf; echo 'options timeout:30 attempts:1'; } >/run/at-once.conf
timeout 25 nsenter -t $(cat /run/asks-NAME.pid) -n unshare -m sh -ec 'mount --bind /run/at-once.conf /etc/resolv.conf
for n in $(seq 20); do getent ahostsv4 kube-dns.kube-system.svc.cluster.local; done'`;

describe('addons of the cluster file', () => {
  let lab: TestLab;
  let bare: string;
  const path = (name: string): string => join(lab.directory, name);
  const clusterFile = (addons: string): Promise<void> => writeFile(path('cluster.yaml'), `${bare.trimEnd()}\n  addons: ${addons}\n`);
  const unchanged = async (): Promise<void> => expect((await lab.slipway('plan', '--detailed-exitcode')).exitCode).toBe(0);
  const there = async (what: string): Promise<boolean> => (await lab.kubectl(`get ${what} --ignore-not-found -o name`)) !== '';
  const corefile = (): Promise<string> => lab.kubectl("-n kube-system get configmap coredns -o jsonpath='{.data.Corefile}'");

  beforeAll(async () => {
    lab = await installedLab('pair');
    bare = await readFile(path('cluster.yaml'), 'utf8');
    await mkdir(path('manifests'));
    await writeFile(path('manifests/a-shop.yaml'), SHOP);
    await writeFile(path('manifests/b-lamps.yml'), `${LAMPS}---\n${JOB}`);
    await writeFile(path('note.yaml'), NOTE('first'));
    await clusterFile(
      '{ coredns: { stubDomains: { corp.example.com: [10.0.0.53] } }, metricsServer: true, manifests: [manifests, note.yaml] }',
    );
  });
  afterAll(() => lab.down());

  test('are applied in whatever order they depend on each other, and once', async () => {
    const { stdout } = await lab.ok('plan', '-o', 'json');
    expect(stdout).not.toContain(MARKER);
    await lab.ok('apply', '--yes');
    expect(await lab.kubectl("-n shop get lamp desk -o jsonpath='{.spec.watts}'")).toBe('7');
    expect(await lab.kubectl("-n shop get secret keys -o jsonpath='{.data.key}'")).toBe(MARKER);
    expect(await lab.kubectl("get configmap note -o jsonpath='{.data.text}'")).toBe('first');
    await lab.kubectl('wait --for=delete job/once --timeout=120s');
    await unchanged();
    // Neither the text nor a file with it stays on the host.
    expect(await lab.on('cp-1', `grep -rl ${MARKER} /run/slipway /var/lib/slipway /etc/kubernetes || echo nowhere`)).toBe('nowhere');
  });

  test('have had no node ask a registry for metrics-server, whose image came in the same run', async () => {
    const events = await lab.kubectl('-n kube-system get events --no-headers -o custom-columns=:reason,:involvedObject.name');
    expect(events).toMatch(/^Pulled +metrics-server-/m);
    expect(events).not.toMatch(/^Pulling +metrics-server-/m);
  });

  test('CoreDNS runs on both nodes, and knows the domains that the cluster file gives to others', async () => {
    await lab.kubectl('-n kube-system rollout status deployment/coredns --timeout=120s');
    // Without those that end.
    const names = '{{range .items}}{{if not .metadata.deletionTimestamp}}{{.spec.nodeName}} {{end}}{{end}}';
    const nodes = await lab.kubectl(`-n kube-system get pods -l k8s-app=kube-dns -o go-template='${names}'`);
    expect(nodes.split(' ').sort()).toEqual(['cp-1', 'w-1']);
    expect(await corefile()).toContain('corp.example.com:1053 {');
  });

  test('an object that somebody edited is named, shown and put back, and others are not', async () => {
    const data = { Corefile: `# mine\n${await corefile()}\n` };
    await lab.kubectl(sh`-n kube-system patch configmap coredns --type merge -p ${JSON.stringify({ data })}`);
    const named = 'data.Corefile of ConfigMap kube-system/coredns';
    const status = await lab.slipway('status', '--drift');
    expect([status.exitCode, status.stdout]).toEqual([2, expect.stringContaining(named)]);
    const { stdout } = await lab.ok('plan');
    expect(stdout).toContain(named);
    expect(stdout).toMatch(/- +# mine$/m);
    const readers = (await lab.kubectl('-n kube-system get pods -l k8s-app=kube-dns -o name')).split('\n');
    await lab.ok('repair', '--yes');
    // Those that may have read it give way to new ones.
    await lab.kubectl(sh`-n kube-system wait --for=delete ${readers} --timeout=120s`);
    expect((await lab.ok('status', '--drift')).stdout).toContain('No drift');
    await unchanged();
  });

  test('a DNS cache on every node comes, retires and goes, and pods get all their answers meanwhile', async () => {
    const withCache = (wanted: boolean | 'retiring'): Promise<void> =>
      clusterFile(
        `{ coredns: { stubDomains: { corp.example.com: [10.0.0.53] }, nodeLocalCache: ${wanted} }, metricsServer: true, manifests: [manifests, note.yaml] }`,
      );
    const caches = (): Promise<string> => lab.kubectl('-n kube-system get pods -l k8s-app=dns-cache -o name');
    const image = await lab.on('w-1', 'crictl images | awk \'/pause/ { print $1 ":" $2; exit }\'');
    /** A pod that asks for a name all the time, as its own resolv.conf says; says what that says. */
    const asking = async (name: string): Promise<string> => {
      await lab.kubectl(`run ${name} --image=${image} --overrides='{"spec":{"nodeName":"w-1"}}'`);
      await lab.kubectl(`wait --for=condition=Ready pod/${name} --timeout=60s`);
      return lab.on('w-1', ASK.replaceAll('NAME', name));
    };
    const answers = (name: string): Promise<string> =>
      lab.on('w-1', `systemctl stop asks-${name}; sort /run/asks-${name}.log | uniq -c | awk '{ print $2 }'`);
    expect(await asking('before')).toBe('10.96.0.10');
    await withCache(true);
    await lab.ok('apply', '--yes');
    await unchanged();
    expect(await caches()).toBe('pod/dns-cache-cp-1\npod/dns-cache-w-1');
    expect(await asking('after')).toBe('169.254.20.10\n10.96.0.10');
    // It is the node's own cache that answers.
    expect(await lab.on('w-1', `ss -Hlnup 'src = 169.254.20.10:53'`)).toContain('coredns');
    // It answers nobody, and gets none of the questions.
    const port53 = {
      spec: { nodeName: 'w-1', containers: [{ name: 'other', image, ports: [{ containerPort: 53, hostPort: 53, protocol: 'UDP' }] }] },
    };
    await lab.kubectl(`-n kube-system run other --image=${image} --overrides='${JSON.stringify(port53)}'`);
    await lab.kubectl('-n kube-system wait --for=condition=Ready pod/other --timeout=60s');
    expect(await lab.on('w-1', 'iptables -t nat -S CNI-HOSTPORT-DNAT')).toContain('! -d 169.254.20.10/32');
    await lab.kubectl('-n kube-system delete pod other');
    await withCache(false);
    const refused = await lab.slipway('apply', '--yes');
    expect([refused.exitCode, refused.stderr]).toEqual([5, expect.stringMatching(/default\/after\s[^]*PREFLIGHT_DNS_CACHE/)]);
    expect(refused.stderr).not.toMatch(/default\/before|kube-system\/dns-cache|slipway-verify-/);
    await withCache('retiring');
    await lab.ok('apply', '--yes');
    expect(await lab.on('w-1', ASK_AT_ONCE.replaceAll('NAME', 'after'))).toContain('10.96.0.10');
    expect(await answers('after')).toBe('answered');
    await lab.kubectl('delete pod after --now');
    expect(await asking('anew')).toBe('10.96.0.10');
    await withCache(false);
    await lab.ok('apply', '--yes');
    await unchanged();
    expect([await answers('before'), await answers('anew')]).toEqual(['answered', 'answered']);
    expect(await caches()).toBe('');
    expect(await lab.on('w-1', ASK_AT_ONCE.replaceAll('NAME', 'anew'))).toContain('10.96.0.10');
    await lab.kubectl('delete pod before anew --now');
  });

  test('a mirror that leaves the cluster file leaves the nodes, and one that somebody else has written there stays', async () => {
    const without = await readFile(path('cluster.yaml'), 'utf8');
    const mirrored = (): Promise<string> => lab.on('w-1', 'cd /etc/containerd/certs.d && ls */hosts.toml');
    await writeFile(
      path('cluster.yaml'),
      `${without}  runtime: { registryMirrors: [{ registry: docker.io, endpoints: ['https://mirror.invalid'] }] }\n`,
    );
    await lab.ok('apply', '--yes');
    await lab.on('w-1', 'cp -r /etc/containerd/certs.d/docker.io /etc/containerd/certs.d/quay.io');
    expect(await mirrored()).toBe('docker.io/hosts.toml\nquay.io/hosts.toml');
    await writeFile(path('cluster.yaml'), without);
    await lab.ok('apply', '--yes');
    expect(await mirrored()).toBe('quay.io/hosts.toml');
    await unchanged();
  });

  test('metrics-server shows what nodes and pods use, and trusts no kubelet that it does not know', async () => {
    await lab.kubectl('-n kube-system rollout status deployment/metrics-server --timeout=120s');
    const top = await lab.on(
      'cp-1',
      'export KUBECONFIG=/etc/kubernetes/admin.conf; n=0; until /opt/slipway/bin/kubectl top nodes --no-headers 2>&1 | tee /tmp/top | grep -c [0-9]Mi | grep -qx 2; do n=$((n+1)); [ $n -lt 60 ] || break; sleep 1; done; cat /tmp/top; rm /tmp/top',
    );
    expect(top.split('\n').map((line) => line.split(/\s+/)[0])).toEqual(['cp-1', 'w-1']);
    for (const line of top.split('\n')) expect(line).toMatch(/^\S+ +\d+m +\d+% +\d+Mi +\d+%/);
    expect(await lab.kubectl('-n kube-system top pods --no-headers')).toMatch(/^coredns-/m);
    const pod = await lab.kubectl('-n kube-system get pods -l k8s-app=metrics-server -o json');
    expect(pod).toContain('--kubelet-certificate-authority');
    expect(pod).not.toContain('insecure');
    const service = await lab.kubectl('get apiservice v1beta1.metrics.k8s.io -o json');
    expect(JSON.parse(service)).toMatchObject({ spec: { caBundle: expect.any(String) }, status: { conditions: [{ status: 'True' }] } });
    expect(service).not.toContain('insecureSkipTLSVerify');
    const { stdout } = await lab.ok('verify', '-o', 'json');
    expect((JSON.parse(stdout) as { checks: object[] }).checks).toContainEqual(
      expect.objectContaining({ id: 'metrics', ok: 'pass', message: '2 of 2 nodes' }),
    );
  });

  test('an object that somebody deleted is put back', async () => {
    await lab.kubectl('delete configmap note');
    await lab.kubectl('-n kube-system delete secret metrics-server');
    const { stdout } = await lab.ok('plan', '-v');
    expect(stdout).toContain('give metrics-server its certificate');
    expect(stdout).toContain('apply 6 objects of spec.addons.manifests (missing: ConfigMap note)');
    await lab.ok('apply', '--yes');
    expect(await there('configmap note')).toBe(true);
    await unchanged();
  });

  const states = async (): Promise<string[]> => {
    const { addons } = JSON.parse((await lab.ok('addons', 'list', '-o', 'json')).stdout) as { addons: { name: string; state: string }[] };
    return addons.map(({ name, state }) => `${name} ${state}`);
  };

  test('a finished Job does not run again when another file changes, and every add-on is listed as healthy', async () => {
    await writeFile(path('note.yaml'), NOTE('changed'));
    const { stderr } = await lab.ok('apply', '--yes');
    expect(stderr).toMatch(/ConfigMap note\n[^]*- +text: first\n +\+ +text: changed/);
    expect(
      await lab.on(
        'cp-1',
        `grep '"verb":"patch".*"resource":"jobs"' /var/log/kubernetes/audit.log | grep -c 'fieldManager=slipway-manifests'`,
      ),
    ).toBe('1');
    expect(await states()).toEqual(['coredns healthy', 'metrics-server healthy', 'manifests healthy']);
    expect((await lab.ok('addons', 'list')).stdout).toMatch(/^manifests +manifests +6 +healthy$/m);
  });

  test('a broken add-on fails apply with a remedy, and blocks neither another add-on nor a key rotation', async () => {
    const before = await readFile(path('cluster.yaml'), 'utf8');
    const job = (image: string): Promise<void> =>
      writeFile(
        path('prod/job.yaml'),
        JOB.replace('once', 'stays')
          .replace(/.*ttl.*\n/, '')
          .replace('image: none', `image: ${image}`),
      );
    await mkdir(path('prod'));
    await writeFile(path('prod/kustomization.yaml'), 'resources: [job.yaml]\n');
    await job('first');
    await writeFile(path('cluster.yaml'), before.replace('manifests: [', 'kustomize: [prod], manifests: ['));
    await lab.ok('apply', '--yes');
    await job('second');
    await writeFile(path('note.yaml'), NOTE('beside'));
    const { exitCode, stderr } = await lab.slipway('apply', '--yes');
    expect([exitCode, stderr]).toEqual([1, expect.stringMatching(/ADDON_IMMUTABLE[^]*kubectl -n default delete job stays/)]);
    expect(await lab.kubectl("get configmap note -o jsonpath='{.data.text}'")).toBe('beside');
    expect((await lab.ok('status')).stdout).toContain('manifests (healthy), prod (failed)');
    await lab.ok('secrets', 'rotate', 'encryption-key', '--yes');
    await writeFile(path('cluster.yaml'), before);
    await lab.ok('apply', '--yes');
    expect([await there('job stays'), (await states()).length]).toEqual([false, 3]);
  });

  test('a changed file is applied, and what left the files is deleted and nothing else', async () => {
    await writeFile(path('note.yaml'), NOTE('second'));
    await rm(path('manifests/b-lamps.yml'));
    await writeFile(path('manifests/a-shop.yaml'), SHOP.split('---\n')[2]!.replace(', namespace: stray', ''));
    const { stdout } = await lab.ok('plan', '--delete-data');
    expect(stdout.split('This plan deletes:')[1]!.match(/(?<=^ {2}- )[^,\n]+/gm)).toEqual([
      'Lamp shop/desk',
      'Secret shop/keys',
      'CustomResourceDefinition lamps.example.com',
    ]);
    await lab.ok('apply', '--yes', '--delete-data');
    expect(await lab.kubectl("get configmap note -o jsonpath='{.data.text}'")).toBe('second');
    expect([await there('-n shop secret keys'), await there('crd lamps.example.com'), await there('namespace shop')]).toEqual([
      false,
      false,
      true,
    ]);
    expect(await lab.kubectl('get namespace shop -o jsonpath={.status.phase}')).toBe('Active');
    await unchanged();
  });

  test('a key that leaves stringData leaves the Secret; a refused change is rolled back, and its objects can be applied later', async () => {
    const secret = (keys: string): string => `{ apiVersion: v1, kind: Secret, metadata: { name: users }, stringData: { ${keys} } }`;
    const role = (metadata: string, verbs: string): string =>
      `{ apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: { ${metadata} }, rules: [{ nonResourceURLs: [/a], verbs: [${verbs}] }] }`;
    await writeFile(path('manifests/c-more.yaml'), secret('alice: 2026-01-01, bob: b'));
    await lab.ok('apply', '--yes');
    await writeFile(path('manifests/c-more.yaml'), `${secret('bob: c')}\n---\n${role('name: mine, namespace: a', '')}`);
    expect((await lab.slipway('apply', '--yes')).exitCode).toBe(1);
    expect(await lab.kubectl('get secret users -o jsonpath={.data.bob}')).toBe('Yg==');
    await writeFile(path('manifests/c-more.yaml'), `${secret('alice: 2026-01-01')}\n---\n${role('name: mine', 'get')}`);
    await lab.ok('apply', '--yes');
    expect(JSON.parse(await lab.kubectl('get secret users -o jsonpath={.data}'))).toEqual({ alice: btoa('2026-01-01') });
    expect(await there('clusterrole mine')).toBe(true);
  });

  test('what may be an operator goes when the custom resources that leave with it are gone', async () => {
    const lamp = '{ apiVersion: example.com/v1, kind: Lamp, metadata: { name: held, finalizers: [example.com/off] } }';
    await writeFile(path('manifests/c-more.yaml'), [OPERATOR, LAMPS, lamp].join('\n---\n'));
    await lab.ok('apply', '--yes');
    await rm(path('manifests/c-more.yaml'));
    const removal = lab.ok('apply', '--yes', '--delete-data');
    await lab.kubectl('wait --for=jsonpath={.metadata.deletionTimestamp} lamp/held --timeout=120s');
    const hadOperator = await there('deployment operator');
    await lab.kubectl(`patch lamp held --type merge -p '{"metadata":{"finalizers":null}}'`);
    await removal;
    expect([hadOperator, await there('deployment operator')]).toEqual([true, false]);
  });

  test('a file with a mistake is refused before a host is asked; what the API server refuses fails at once, with its words', async () => {
    await writeFile(path('note.yaml'), `${NOTE('third')}---\nkind: ConfigMap\n`);
    const early = await lab.slipway('apply', '--yes');
    expect([early.exitCode, early.stderr]).toEqual([
      3,
      expect.stringContaining('note.yaml:6:1: the object has no apiVersion [MANIFEST_INVALID]'),
    ]);
    expect(early.stderr).not.toContain('cp-1');
    await writeFile(path('note.yaml'), `${NOTE('third')}colour: green\n`);
    const late = await lab.slipway('apply', '--yes');
    expect([late.exitCode, late.stderr]).toEqual([
      1,
      expect.stringMatching(/could not apply 2 objects of spec.addons.manifests[^]*colour/),
    ]);
    const refusals = `grep '"verb":"patch".*"name":"note"' /var/log/kubernetes/audit.log | grep -c '"code":[45]'`;
    expect(await lab.on('cp-1', refusals)).toBe('1');
    await writeFile(path('note.yaml'), NOTE('fourth'));
    await lab.ok('apply', '--yes');
    expect(await lab.kubectl("get configmap note -o jsonpath='{.data.text}'")).toBe('fourth');
  });

  test('verify says which node metrics-server knows nothing of', async () => {
    await lab.kubectl('-n kube-system scale deployment metrics-server --replicas=0');
    await lab.kubectl('-n kube-system wait --for=delete pods -l k8s-app=metrics-server --timeout=60s');
    const { exitCode, stdout } = await lab.slipway('verify');
    expect([exitCode, stdout]).toEqual([1, expect.stringContaining('the metrics API does not answer')]);
  });

  test('leave the cluster when they leave the file, and take nothing along that was not theirs', async () => {
    await lab.kubectl('create namespace precious');
    const record = await lab.kubectl("-n kube-system get configmap slipway-addon-manifests -o jsonpath='{.data.objects}'");
    const objects = `${record}\n{"apiVersion":"v1","kind":"Namespace","name":"precious"}\n`;
    await lab.kubectl(`-n kube-system patch configmap slipway-addon-manifests --type merge -p '${JSON.stringify({ data: { objects } })}'`);
    await clusterFile('{ metricsServer: false }');
    const { stdout } = await lab.ok('plan');
    expect(stdout).toContain('remove metrics-server');
    await lab.ok('apply', '--yes', '--delete-data');
    const left = 'secret,deployment,service,serviceaccount,rolebinding,clusterrole,clusterrolebinding,apiservice';
    expect(await lab.kubectl(`get ${left} -A -o name`)).not.toMatch(/metrics-server|metrics\.k8s\.io|aggregated-metrics/);
    expect([await there('configmap note'), await there('-n kube-system configmap slipway-addon-manifests')]).toEqual([false, false]);
    expect(await there('namespace precious')).toBe(true);
    expect(await lab.on('cp-1', 'ls /etc/kubernetes/pki | grep metrics || :')).toBe('');
    await unchanged();
  });
});
