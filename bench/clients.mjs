import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../test/setup.mjs';
import { rounded } from './results.mjs';

export const KUBECTL = '/opt/slipway/bin/kubectl --kubeconfig=/etc/kubernetes/super-admin.conf';
/** By name: the mode of test/helpers/client.py, and the Service that it asks. */
const CLIENTS = { new: ['new'], kept: ['kept'], watch: ['watch'], service: ['service', 'web'], gated: ['service', 'gated'] };

/** Two pods on different nodes that answer over HTTP, behind a Service; one of them may be away at a time. */
const workload = (name, { image, gates = [] }) => `
apiVersion: apps/v1
kind: Deployment
metadata: { name: ${name} }
spec:
  replicas: 2
  # Never: nobody opens gates before the clients start, and a snapshot may be old by then.
  progressDeadlineSeconds: 2147483647
  selector: { matchLabels: { app: ${name} } }
  template:
    metadata:
      labels: { app: ${name} }
      annotations: { Corefile: ".:1053 {\\n health :8080 {\\n lameduck 5s\\n }\\n}" }
    spec:
      readinessGates: ${JSON.stringify(gates.map((conditionType) => ({ conditionType })))}
      topologySpreadConstraints: [{ maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: { matchLabels: { app: ${name} } } }]
      containers:
        - name: web
          image: '${image}'
          args: [-conf, /web/Corefile]
          readinessProbe: { httpGet: { path: /health, port: 8080 }, periodSeconds: 1 }
          volumeMounts: [{ name: web, mountPath: /web }]
      volumes:
        - name: web
          downwardAPI: { items: [{ path: Corefile, fieldRef: { fieldPath: "metadata.annotations['Corefile']" } }] }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: ${name} }
spec: { maxUnavailable: 1, selector: { matchLabels: { app: ${name} } } }
---
apiVersion: v1
kind: Service
metadata: { name: ${name} }
spec: { selector: { app: ${name} }, ports: [{ port: 80, targetPort: 8080 }] }
`;

/**
 * Clients on a worker of an installed cluster: ten rounds a second with a new connection for each request, the same over a kept one, and to two workloads behind
 * Services, one of them with a readiness gate; and a watch.
 */
export function clientsOn(lab, worker) {
  const { quiet, slipway } = lab;
  const kubectl = (command) => exec('cp-1', `${KUBECTL} ${command}`);

  async function exec(host, command) {
    const address = new RegExp(`name: ${host}, +address: ([\\d.]+)`).exec(readFileSync(lab.clusterFile, 'utf8'))[1];
    const options = [
      '-i',
      join(lab.directory, 'id_ed25519'),
      '-o',
      `UserKnownHostsFile=${join(lab.directory, 'known_hosts')}`,
      '-o',
      'BatchMode=yes',
    ];
    return (await quiet`ssh ${options} root@${address} ${command}`).stdout.trim();
  }

  return {
    exec,
    kubectl,
    /** Puts the client on its host, and starts the workload. */
    async install() {
      const { pinnedImageTag } = await import('../dist/src/artifacts/catalog.js');
      const kubeconfig = join(lab.work, 'kubeconfig');
      writeFileSync(kubeconfig, (await quiet`${slipway} kubeconfig -f ${lab.clusterFile}`).stdout);
      const { users, clusters } = (await import('yaml')).parse(readFileSync(kubeconfig, 'utf8'));
      const image = pinnedImageTag('image-coredns');
      const workloads = [workload('web', { image }), workload('gated', { image, gates: ['example.com/balanced'] })];
      const files = {
        'ca.crt': clusters[0].cluster['certificate-authority-data'],
        'client.crt': users[0].user['client-certificate-data'],
        'client.key': users[0].user['client-key-data'],
        'client.py': readFileSync(join(root, 'test/helpers/client.py')).toString('base64'),
        'web.yaml': Buffer.from(workloads.join('---')).toString('base64'),
      };
      const python =
        'DEBIAN_FRONTEND=noninteractive apt-get -q -y install --no-install-recommends python3-minimal libpython3-stdlib >/dev/null';
      const written = Object.entries(files).map(([file, bytes]) => `echo ${bytes} | base64 -d >/root/client/${file}`);
      for (const host of [worker, 'cp-1'])
        await exec(host, `${host === worker ? python : ':'}; mkdir -p -m 0700 /root/client; ${written.join('; ')}`);
      await kubectl('apply -f /root/client/web.yaml');
      await kubectl('rollout status deployment/web --timeout=120s');
    },
    /** Resolves when all are under way, with how to end them: that gives, for each, its requests, those that failed, and the longest time without an answer. */
    async start() {
      await exec(worker, 'rm -f /root/client/end*');
      const run = async (name, [mode, service]) => {
        const address = service === undefined ? '' : await kubectl(`get service ${service} -o jsonpath={.spec.clusterIP}`);
        return [name, JSON.parse(await exec(worker, `python3 /root/client/client.py ${mode} bench-${name} /root/client/end ${address}`))];
      };
      const gates = run('gate', ['gate']);
      await kubectl('rollout status deployment --timeout=120s');
      const clients = Object.entries(CLIENTS).map(([name, client]) => run(name, client));
      await exec(
        worker,
        Object.keys(CLIENTS)
          .map((name) => `until [ -e /root/client/end.bench-${name} ]; do sleep 0.1; done`)
          .join('; '),
      );
      return async () => {
        await exec(worker, 'touch /root/client/end');
        await gates;
        return Object.fromEntries(await Promise.all(clients));
      };
    },
  };
}

/** Prints what clients saw while something took so many seconds, and gives back the figures. */
export function tellSeen(what, { seconds, saw }) {
  const clients = Object.fromEntries(
    Object.entries(saw).map(([mode, { requests, failed, gap }]) => [mode, { requests, failed: failed.length, gap: rounded(gap, 1) }]),
  );
  console.log(`${what}, ${seconds} s`);
  for (const [mode, { requests, failed, gap }] of Object.entries(clients))
    console.log(`  ${mode.padEnd(7)} ${failed} of ${requests} requests failed, longest gap ${gap} s`);
  for (const [mode, { failed }] of Object.entries(saw))
    for (const [at, method, why] of failed) console.error(`    ${mode} ${new Date(at * 1000).toISOString()} ${method}: ${why}`);
  return { what, seconds, clients };
}
