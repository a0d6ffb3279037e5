import { sh } from '../../../base/quote.ts';
import { API_ENDPOINT, API_ENDPOINT_UNIT, endpointCertificate as client } from '../../../components/api-endpoint.ts';
import type { Cluster } from '../../../config/cluster.ts';
import type { Facts } from '../../../facts/facts.ts';
import type { Component, PackageUse } from '../../../components/component.ts';
import { oomScore } from '../../../components/resources.ts';
import { API_ENDPOINT_PORT, controlPlanes, isNode, nodeAddress, noticeSeconds, PKI, UNITS } from '../../../components/topology.ts';

const DIRECTORY = '/etc/slipway/api-endpoint';
const UNIT_FILE = `${UNITS}/${API_ENDPOINT_UNIT}`;
const RUN = '/run/api-endpoint';
export const CONFIG = `${DIRECTORY}/haproxy.cfg`;
/** A copy of the configuration that HAProxy loaded last. */
const CONFIG_IN_USE = `${RUN}/haproxy.cfg`;
/** Certificate and key in one file: HAProxy before 2.4 (Debian 11 has 2.2) cannot load a separate key for backend connections. */
const PAIR = `${RUN}/client.pem`;
const bothOf = sh`cat ${client.certificatePath} ${client.keyPath}`;
/** HAProxy's admin socket. */
export const ENDPOINT_SOCKET = `${RUN}/haproxy.sock`;
const CA_FILE = `${PKI}/ca.crt`;
/** The files that HAProxy reads again on a reload, which keeps connections open. */
export const ENDPOINT_READS: readonly string[] = [CONFIG, client.certificatePath, client.keyPath];
/** Shell text that succeeds if HAProxy has loaded the current version of these files and of the CA certificate. */
export const ENDPOINT_HAS_READ = `cmp -s ${CONFIG} ${CONFIG_IN_USE} && [ ! ${CA_FILE} -nt ${CONFIG_IN_USE} ] && ${bothOf} | cmp -s - ${PAIR}`;

/** Shell text that removes the load balancer from a node that no longer uses it. The package stays until the host is reset. */
export const REMOVE_ENDPOINT = sh`! grep -qsF ${`127.0.0.1:${API_ENDPOINT_PORT}`} /etc/kubernetes/*.conf || exit 0
systemctl disable --now ${API_ENDPOINT_UNIT}
rm -rf ${[DIRECTORY, client.certificatePath, client.keyPath, UNIT_FILE]}
systemctl daemon-reload`;

/** For how long connections outlive a reload. */
export const LINGER_MINUTES = 5;
/** The script that monitors those connections until they close. */
export const WATCH_SCRIPT = `${RUN}/watch`;

/** The name of HAProxy's backend for the API servers. */
export const ENDPOINT_BACKEND = 'control-planes';

/** The target limit of health check handshakes per second on one API server, from all load balancers together. */
const CHECKS_PER_SECOND = 50;
/** The shortest and longest health check interval, in milliseconds. */
const [MIN_INTERVAL, MAX_INTERVAL] = [200, 12_800];
/** Jitter of the interval, in percent. Without it, nodes that started together would always check at the same time. */
const SPREAD = 20;

/**
 * Milliseconds between a node's readiness checks of an API server. Every node checks independently, so larger clusters check less often:
 * `down` is 200 for up to 10 nodes, and doubles whenever the total would exceed 50 checks per second (6400 for 300 nodes, or 47 checks per
 * second). `up` is the same, but at least one second. The values are constant over wide ranges, such as 160 to 320 nodes, so adding or
 * removing a host rarely reconfigures the others.
 */
export function healthCheckIntervals({ hosts }: Pick<Cluster, 'hosts'>): { up: number; down: number } {
  const nodes = hosts.filter(isNode).length;
  let down = MIN_INTERVAL;
  while (down < MAX_INTERVAL && (nodes * 1000) / down > CHECKS_PER_SECOND) down *= 2;
  return { up: Math.max(1000, down), down };
}

/**
 * Seconds that an API server must be ready before the next one may stop, so that every load balancer has a backend. The next server's
 * shutdown delay already gives node-local load balancers some time, so they need more only when they check rarely.
 */
export function returnSeconds(cluster: Cluster): number {
  const served = noticeSeconds(cluster);
  const seconds = Math.ceil((healthCheckIntervals(cluster).down * (100 + SPREAD)) / 100_000);
  return seconds > served ? seconds : 0;
}

/**
 * Whether a health check can drain a server, which needs HAProxy 2.4. HAProxy is not installed yet at planning time, so this uses the
 * systemd version: Debian 11 and its derivatives have an older HAProxy, and also the oldest supported systemd, unless that was backported.
 */
const canDrain = ({ systemdVersion, os }: Facts): boolean => systemdVersion > 247 && !(os.id === 'debian' && os.versionId === '11');

const packages: readonly PackageUse[] = [{ name: 'haproxy', provides: ['haproxy'] }];

/** Nodes reach the API through their own loopback, so that no control plane is special. */
export const apiEndpoint: Component = {
  name: API_ENDPOINT,
  summary: 'HAProxy on each node’s loopback interface, which load-balances across all API servers.',
  runsOn: (host, cluster) => isNode(host) && cluster.api.endpoint === 'node-local',
  rollout: 'batches',
  packages: () => packages,
  ownedPaths: [UNIT_FILE],
  declare: ({ cluster, facts }) => ({
    packages,
    directories: [{ path: DIRECTORY, mode: '0700' }],
    files: [
      {
        path: CONFIG,
        // Reloaded by a separate step.
        reloaded: true,
        from: {
          template: 'api-endpoint/haproxy.cfg.hbs',
          data: {
            port: API_ENDPOINT_PORT,
            authority: CA_FILE,
            pair: PAIR,
            socket: ENDPOINT_SOCKET,
            backend: ENDPOINT_BACKEND,
            pauses: healthCheckIntervals(cluster),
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
