import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import type { IncomingMessage } from 'node:http';
import { Agent, createServer, request } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { execa } from 'execa';
import { KUBECTL } from '../../src/components/topology.ts';
import { RUN } from '../../src/engine/state.ts';
import type { Runner } from '../../src/remote/runner.ts';
import { binaryOf } from './binaries.ts';
import { shellHost } from './shell-host.ts';
import { freePort } from './sshd.ts';
import { NEW } from './versions.ts';

export interface HollowCluster {
  /** This machine as a control plane: kubectl in its scripts is the real one, and asks this API server. */
  observer: Runner;
  /** Returns the API server's answer, and throws its refusal. A PATCH merges. */
  ask(method: 'GET' | 'POST' | 'PATCH' | 'DELETE', path: string, body?: object): Promise<string>;
  etcdUrl: string;
  /** Pods whose kubelet refuses to give their logs. */
  mute: Set<string>;
  stop(): Promise<void>;
}

/** The status of a node, or a part of that of a pod. */
export const readiness = (status: 'True' | 'False'): object => ({ conditions: [{ type: 'Ready', status }] });

/**
 * More nodes than a lab has room for: a real etcd and API server on the loopback of this machine, with nodes that are Ready and run nothing. One server
 * gives the logs of all pods, as their kubelets would. There are no controllers.
 */
export async function hollowCluster(nodes: readonly string[]): Promise<HollowCluster> {
  const directory = await mkdtemp(join(tmpdir(), 'slipway-hollow-'));
  const file = (name: string): string => join(directory, name);
  const token = randomUUID();
  await writeFile(file('tokens'), `${token},admin,1,system:masters\n`);
  await execa({
    cwd: directory,
  })`openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -out cert -subj /CN=hollow -addext subjectAltName=IP:127.0.0.1`;
  const [key, cert] = await Promise.all([readFile(file('key')), readFile(file('cert'))]);

  const mute = new Set<string>();
  const kubelet = createServer({ key, cert }, ({ url }, response) => {
    const [, what, , pod] = url!.split('/');
    if (what === 'containerLogs' && !mute.has(pod!)) response.end('started\n');
    else response.writeHead(403).end('refused\n');
  });
  await once(kubelet.listen(0, '127.0.0.1'), 'listening');

  const daemons = await startDaemons(directory);
  const agent = new Agent({ ca: cert, keepAlive: true, maxSockets: 4 });
  const ask: HollowCluster['ask'] = async (method, path, body) => {
    const headers = { authorization: `Bearer ${token}`, 'content-type': `application/${method === 'PATCH' ? 'merge-patch+json' : 'json'}` };
    const sent = request(daemons.server + path, { method, headers, agent }).end(JSON.stringify(body));
    const [response] = (await once(sent, 'response')) as [IncomingMessage];
    if (response.statusCode! >= 300) throw new Error(await text(response));
    return text(response);
  };
  const stop = async (): Promise<void> => {
    await daemons.stop();
    kubelet.close();
    await rm(directory, { recursive: true });
  };

  try {
    while ((await ask('GET', '/readyz').catch(() => 'not yet')) !== 'ok') await Promise.race([delay(200), daemons.ended]);
    const status = {
      ...readiness('True'),
      nodeInfo: { kubeletVersion: `v${NEW}` },
      addresses: [{ type: 'InternalIP', address: '127.0.0.1' }],
      daemonEndpoints: { kubeletEndpoint: { Port: (kubelet.address() as AddressInfo).port } },
    };
    await Promise.all(nodes.map((name) => ask('POST', '/api/v1/nodes', { metadata: { name }, status })));
    return { observer: await observerIn(directory, { server: daemons.server, token }), ask, etcdUrl: daemons.store, mute, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** `ended` rejects with the words of the first that ends. */
async function startDaemons(cwd: string): Promise<{ server: string; store: string; ended: Promise<unknown>; stop(): Promise<unknown> }> {
  const [etcd, apiServer] = [await binaryOf('etcd', NEW), await binaryOf('kube-apiserver', NEW)];
  const [clients, port] = await Promise.all([freePort(), freePort()]);
  const store = `http://127.0.0.1:${clients}`;
  const start = execa({ cwd });
  const running = [
    start`${etcd} --unsafe-no-fsync --log-level=error --listen-client-urls=${store} --advertise-client-urls=${store} --listen-peer-urls=http://127.0.0.1:0`,
    start`${apiServer} --etcd-servers=${store} --bind-address=127.0.0.1 --secure-port=${port} --tls-cert-file=cert --tls-private-key-file=key
      --token-auth-file=tokens --anonymous-auth=false --service-cluster-ip-range=10.96.0.0/24 --advertise-address=192.0.2.1
      --service-account-issuer=hollow --service-account-key-file=cert --service-account-signing-key-file=key`,
  ];
  const ended = Promise.race(running);
  ended.catch(() => {});
  const stop = (): Promise<unknown> => {
    for (const daemon of running) daemon.kill('SIGKILL');
    return Promise.allSettled(running);
  };
  return { server: `https://127.0.0.1:${port}`, store, ended, stop };
}

async function observerIn(directory: string, { server, token }: { server: string; token: string }): Promise<Runner> {
  const kubeconfig = {
    'current-context': 'hollow',
    contexts: [{ name: 'hollow', context: { cluster: 'hollow', user: 'admin' } }],
    clusters: [{ name: 'hollow', cluster: { server, 'certificate-authority': 'cert' } }],
    users: [{ name: 'admin', user: { token } }],
  };
  await writeFile(join(directory, 'kubeconfig'), JSON.stringify(kubeconfig));
  const kubectl = `${await binaryOf('kubectl', NEW)} --kubeconfig=${directory}/kubeconfig --cache-dir=${directory}/cache`;
  const host = shellHost('observer', { root: directory });
  /** Such scripts are too long for a command line. */
  const filed = (script: string): string => {
    const path = join(directory, randomUUID());
    // The API server shares its processors with another suite.
    const patient = script.replaceAll(/--request-timeout=\d+s/g, '--request-timeout=60s');
    writeFileSync(path, patient.replaceAll(KUBECTL, kubectl).replaceAll(RUN, join(host.root, 'run')));
    return `exec sh ${path}`;
  };
  return {
    ...host,
    run: (script, options) => host.run(filed(script), options),
    open: (script, options) => host.open(filed(script), options),
  };
}
