import { sh } from '../base/quote.ts';
import type { Cluster } from '../config/cluster.ts';
import type { Facts } from '../facts/facts.ts';
import type { Component, PackageUse } from './component.ts';
import { clientCertificate } from './kubernetes-client.ts';
import { oomScore } from './resources.ts';
import { API_ENDPOINT_PORT, controlPlanes, isNode, nodeAddress, noticeSeconds, PKI, UNITS } from './topology.ts';

const DIRECTORY = '/etc/slipway/api-endpoint';
export const API_ENDPOINT_UNIT = 'api-endpoint.service';
const UNIT_FILE = `${UNITS}/${API_ENDPOINT_UNIT}`;
const RUN = '/run/api-endpoint';
export const CONFIG = `${DIRECTORY}/haproxy.cfg`;
/** A copy of what HAProxy has read last. */
const CONFIG_IN_USE = `${RUN}/haproxy.cfg`;
const identity = { name: 'api-endpoint', user: 'slipway-api-endpoint' };
const client = clientCertificate(identity);
/** As what it asks API servers whether they are ready: flags of kubectl. */
export const ENDPOINT_IDENTITY = sh`--client-certificate=${client.certificatePath} --client-key=${client.keyPath}`;
/** Certificate and key in one file: HAProxy before 2.4 (Debian 11 has 2.2) finds a key towards servers nowhere else. */
const PAIR = `${RUN}/client.pem`;
const bothOf = sh`cat ${client.certificatePath} ${client.keyPath}`;
/** Where HAProxy tells root what it does. */
export const ENDPOINT_SOCKET = `${RUN}/haproxy.sock`;
const AUTHORITY = `${PKI}/ca.crt`;
/** What HAProxy reads again when it is told to: connections outlive that. */
export const ENDPOINT_READS: readonly string[] = [CONFIG, client.certificatePath, client.keyPath];
/** Shell text that succeeds when it has read them as they are, and the authority since that was written. */
export const ENDPOINT_HAS_READ = `cmp -s ${CONFIG} ${CONFIG_IN_USE} && [ ! ${AUTHORITY} -nt ${CONFIG_IN_USE} ] && ${bothOf} | cmp -s - ${PAIR}`;

/** Shell text that takes it from a node on which nothing is sent to it any more. The package stays until the host is given back. */
export const WITHDRAW_ENDPOINT = sh`! grep -qsF ${`127.0.0.1:${API_ENDPOINT_PORT}`} /etc/kubernetes/*.conf || exit 0
systemctl disable --now ${API_ENDPOINT_UNIT}
rm -rf ${[DIRECTORY, client.certificatePath, client.keyPath, UNIT_FILE]}
systemctl daemon-reload`;

/** For how long connections outlive a reload. */
export const LINGER_MINUTES = 5;
/** Where the script lies that looks after them meanwhile. */
export const WATCH_SCRIPT = `${RUN}/watch`;

/** What HAProxy calls the API servers together. */
export const ENDPOINT_BACKEND = 'control-planes';

/** Handshakes a second that an API server has with all load balancers together. */
const ASKED = 50;
/** Milliseconds between two questions, at the least and at the most. */
const [SOONEST, LATEST] = [200, 12_800];
/** By how many percent each pause is longer or shorter than the one before: nodes that were started together would ask together for ever. */
const SPREAD = 20;

/**
 * Milliseconds after which a node asks an API server again whether it is ready. Each node asks by itself, so that more nodes ask less often: `down` is 200 up to
 * 10 nodes, and doubled each time that they would ask more than 50 times a second, which is 6400 for 300 nodes, or 47 questions. `up` is the same, from a second on.
 * Between 160 and 320 nodes nothing changes, so that hosts come and go without a word to the others.
 */
export function askingPauses({ hosts }: Pick<Cluster, 'hosts'>): { up: number; down: number } {
  const nodes = hosts.filter(isNode).length;
  let down = SOONEST;
  while (down < LATEST && (nodes * 1000) / down > ASKED) down *= 2;
  return { up: Math.max(1000, down), down };
}

/**
 * Seconds that an API server has to be ready before the next one may go, so that no load balancer is without one. Those on the nodes have the time for it in which the
 * next one serves on, and need more only where they ask seldom.
 */
export function returnSeconds(cluster: Cluster): number {
  const served = noticeSeconds(cluster);
  if (cluster.api.endpoint !== 'node-local') return served;
  const seconds = Math.ceil((askingPauses(cluster).down * (100 + SPREAD)) / 100_000);
  return seconds > served ? seconds : 0;
}

/**
 * Whether a check can drain a server, as since HAProxy 2.4. It is not installed when this is planned; the systems that come with an older one, Debian 11 and what is
 * made of it, are those with the oldest systemd that we take, unless that is a backport.
 */
const canDrain = ({ systemdVersion, os }: Facts): boolean => systemdVersion > 247 && !(os.id === 'debian' && os.versionId === '11');

/** What it needs of the distribution. */
export const apiEndpointPackages: readonly PackageUse[] = [{ name: 'haproxy', provides: ['haproxy'] }];

/** Nodes reach the API through their own loopback, so that no control plane is special. */
export const apiEndpoint: Component = {
  name: 'api-endpoint',
  summary: 'HAProxy on each node’s loopback interface, which load-balances across all API servers.',
  runsOn: (host, cluster) => isNode(host) && cluster.api.endpoint === 'node-local',
  rollout: 'batches',
  ownedPaths: [UNIT_FILE],
  declare: ({ cluster, facts }) => ({
    packages: apiEndpointPackages,
    directories: [{ path: DIRECTORY, mode: '0700' }],
    files: [
      {
        path: CONFIG,
        // By a step of its own.
        reloaded: true,
        from: {
          template: 'api-endpoint/haproxy.cfg.hbs',
          data: {
            port: API_ENDPOINT_PORT,
            authority: AUTHORITY,
            pair: PAIR,
            socket: ENDPOINT_SOCKET,
            backend: ENDPOINT_BACKEND,
            pauses: askingPauses(cluster),
            spread: SPREAD,
            lingers: LINGER_MINUTES,
            sole: controlPlanes(cluster).length === 1,
            drains: canDrain(facts),
            servers: controlPlanes(cluster).map((host) => ({ name: host.name, address: nodeAddress(host) })),
          },
        },
      },
    ],
    certificates: [client],
    unit: {
      name: API_ENDPOINT_UNIT,
      path: UNIT_FILE,
      template: 'api-endpoint/api-endpoint.service.hbs',
      data: {
        config: CONFIG,
        read: `umask 077; ${bothOf} >${PAIR}; cp ${CONFIG} ${CONFIG_IN_USE}`,
        oomScore: oomScore(facts, 'server'),
      },
    },
    ports: [{ port: API_ENDPOINT_PORT, protocol: 'tcp', from: 'local', purpose: 'node-local Kubernetes API endpoint' }],
  }),
};
