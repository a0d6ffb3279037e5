import { writeFile } from 'node:fs/promises';
import { request } from 'node:https';
import { join } from 'node:path';
import { execa } from 'execa';
import type { TestLab } from './lab.ts';

/** Certificate and key in one file, on w-1. */
const CREDENTIALS = {
  kubelet: 'cat /etc/kubernetes/pki/kubelet.crt /etc/kubernetes/pki/kubelet.key',
  flannel: 'cat /etc/kubernetes/pki/flannel-node.crt /etc/kubernetes/pki/flannel-node.key',
  'kube-proxy': 'cat /etc/kubernetes/pki/kube-proxy.crt /etc/kubernetes/pki/kube-proxy.key',
  'api-endpoint': 'cat /etc/kubernetes/pki/api-endpoint.crt /etc/kubernetes/pki/api-endpoint.key',
};
type Owner = keyof typeof CREDENTIALS;

/** What none of them may be good for. */
const TO_NONE = [
  'get secrets -A',
  'get pod -n kube-system of-another-node',
  'get configmap -n kube-system slipway-manifests',
  'get --raw /api/v1/nodes/w-2/proxy/pods',
  'get nodes --as=slipway-admin',
  'create clusterrolebinding mine --clusterrole=cluster-admin --user=system:node:w-1',
  'create token default',
  'run mine --image=mine',
  'delete node w-2',
  'label node w-1 node-role.kubernetes.io/control-plane=',
];
/** What each may do, so that a refusal is one of rights and no mistake of the test. */
const TO_ITSELF: Partial<Record<Owner, string>> = {
  kubelet: 'get node w-1',
  flannel: 'get node w-2',
  'kube-proxy': 'get services -A',
};

/** Tries with everything that lies on a worker what only others may do; returns what was not refused, or should not have been. */
export async function refusedToWorker(lab: TestLab, kubectl: string): Promise<string[]> {
  const server = /address: ([\d.]+), roles: \[control-plane/.exec(await readCluster(lab))![1]!;
  const found: string[] = [];
  for (const [owner, command] of Object.entries(CREDENTIALS) as [Owner, string][]) {
    const pem = await lab.on('w-1', command);
    const file = join(lab.directory, `${owner}.pem`);
    await writeFile(file, `${pem}\n`, { mode: 0o600 });
    const flags = [`--server=https://${server}:6443`, `--client-certificate=${file}`, `--client-key=${file}`, '--insecure-skip-tls-verify'];
    const run = (words: string) =>
      execa(kubectl, [...flags, '--request-timeout=10s', ...words.split(' ')], { reject: false, env: { KUBECONFIG: '/dev/null' } });
    const refused = await Promise.all(TO_NONE.map(async (words) => ({ words, said: (await run(words)).stderr })));
    found.push(
      ...refused
        .filter(({ said }) => !/forbidden|is not allowed|denied request/i.test(said))
        .map(({ words, said }) => `${owner}: ${words}: ${said || 'done'}`),
    );
    const own = TO_ITSELF[owner];
    if (own !== undefined) {
      const { exitCode, stderr } = await run(own);
      if (exitCode !== 0) found.push(`${owner}: ${own}: ${stderr}`);
    }
    const [itself, other] = await Promise.all(
      ['w-1', 'w-2'].map((node) => statusOf({ host: server, port: 6443, pem, ...annotating(node) })),
    );
    if (other !== 403) found.push(`${owner}: changes the status of w-2: ${other}`);
    if (owner === 'flannel' && itself !== 200) found.push(`${owner}: does not change the status of its own node: ${itself}`);
    for (const [what, call] of Object.entries(TO_ITS_NODE)) {
      const status = await statusOf({ host: server, port: 6443, pem, ...call, path: `${call.path}?dryRun=All` });
      if (status !== 403) found.push(`${owner}: gives its node ${what}: ${status}`);
    }
    for (const port of [2379, 2380]) {
      const status = await statusOf({ host: server, port, pem, method: 'GET', path: '/health' });
      if (status !== undefined) found.push(`${owner}: etcd answers on ${port}: ${status}`);
    }
  }
  return found;
}

const readCluster = async (lab: TestLab): Promise<string> => (await execa('cat', ['cluster.yaml'], { cwd: lab.directory })).stdout;

/** As flannel writes when it has its network; kubectl would read it first, which flannel may not. */
const patching = (path: string, metadata: object) => ({
  method: 'PATCH',
  path: `/api/v1/nodes/${path}`,
  body: JSON.stringify({ metadata }),
});
const annotating = (node: string) => patching(`${node}/status`, { annotations: { 'slipway.dev/tried': 'yes' } });

/** What reaches beyond a node, though it is written to its own object. */
const TO_ITS_NODE = {
  'an address that ends every flanneld': patching('w-1/status', { annotations: { 'flannel.alpha.coreos.com/public-ip': '::1' } }),
  'that address beside its status': patching('w-1', { annotations: { 'flannel.alpha.coreos.com/public-ip': '::1' } }),
  'a role': patching('w-1/status', { labels: { 'node-role.kubernetes.io/control-plane': '' } }),
  'an owner': patching('w-1/status', { ownerReferences: [{ apiVersion: 'v1', kind: 'Namespace', name: 'none', uid: '0' }] }),
  'a finalizer': patching('w-1/status', { finalizers: ['example.com/stay'] }),
  'a subnet': {
    method: 'POST',
    path: '/api/v1/nodes',
    body: JSON.stringify({ metadata: { name: 'w-1' }, spec: { podCIDR: '10.244.0.0/24' } }),
  },
};

export interface Call {
  host: string;
  port: number;
  /** Certificate and key of the client. */
  pem: string;
  method: string;
  path: string;
  body?: string;
}

/** The status of the answer; undefined: the server lets nobody in with this certificate. */
export function statusOf({ host, port, pem, method, path, body }: Call): Promise<number | undefined> {
  return new Promise((resolve) => {
    const headers = { 'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json' };
    request({ host, port, path, method, headers, cert: pem, key: pem, rejectUnauthorized: false, timeout: 10_000 }, (answer) => {
      answer.resume();
      resolve(answer.statusCode);
    })
      .on('error', () => resolve(undefined))
      .on('timeout', () => resolve(undefined))
      .end(body);
  });
}
