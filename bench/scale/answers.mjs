// What a host says: its facts as a real one once told them, under a name and an address of its own, and its state as the product's own plan leaves it.
import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { WANTS } from '../../dist/src/engine/state.js';

const recorded = readFileSync(join(import.meta.dirname, '../../test/fixtures/facts/bookworm.txt'), 'utf8');
const [, address] = /inet ([\d.]+)\/\d+ .* host0/.exec(recorded);
const machine = /machine-id:(\w+)/.exec(recorded)[1];

export const STAMP = '1 0';
const POD_CIDR = '10.128.0.0/14';

/** A host by its place in the cluster file. */
export function hostAt(i, planes) {
  const place = `${(i + 1) >> 8}.${(i + 1) & 255}`;
  return {
    i,
    name: `h-${i + 1}`,
    login: `127.20.${place}`,
    address: `10.86.${place}`,
    subnet: `10.${128 + (i >> 8)}.${i & 255}`,
    isControlPlane: i < planes,
  };
}

export function clusterFile(hosts, { version, port, identityFile, knownHosts }) {
  const lines = hosts.map(
    ({ name, login, address: own, isControlPlane }) =>
      `    - { name: ${name}, address: ${login}, privateAddress: ${own}${isControlPlane ? ', roles: [control-plane]' : ''} }\n`,
  );
  return `apiVersion: slipway.dev/v1
kind: Cluster
metadata: { name: scale }
spec:
  kubernetes: { version: ${version} }
  ssh: { user: root, port: ${port}, identityFile: ${identityFile}, knownHosts: ${knownHosts} }
  network: { podCidr: ${POD_CIDR} }
  hosts:
${lines.join('')}`;
}

/** What the script of a gathering prints. `state`: HostState; undefined: nobody was there yet. */
export function gathered(host, { state, hosts, version, api }) {
  const facts = recorded
    .replaceAll('10.86.2.0/24', '10.86.0.0/16')
    .replaceAll(address, host.address)
    .replace(`${host.address}/24 brd 10.86.2.255`, `${host.address}/16 brd 10.86.255.255`)
    .replace('hostname:cp-1', `hostname:${host.name}`)
    .replace(
      '6a:26:77:1c:9c:40',
      `6a:26:77:1c:${(host.i >> 8).toString(16).padStart(2, '0')}:${(host.i & 255).toString(16).padStart(2, '0')}`,
    )
    .replace(machine, host.i.toString(16).padStart(32, '0'))
    .replace(/^(@facts clock) .*/m, `$1 ${Date.now()}`)
    .replace('@facts cluster\n', state ? `@facts cluster\n"cluster": "scale"\n"host": "${host.name}"\n` : '$&')
    .replace('@facts leftovers\n', state ? '@facts leftovers\nslipway /opt/slipway\n' : '$&')
    .replace('@facts commands\n', `@facts commands\n${(state?.commands ?? []).map((name) => `${name}\n`).join('')}`);
  return `${facts}=====state=====\n${state ? stateText(host, { state, hosts, version, api }) : '@list\n@end\n'}=====stamp=====\n${STAMP}\n`;
}

/** The inverse of parseState. */
function stateText(host, { state, hosts, version, api }) {
  const units = Object.entries(state.units);
  const lines = (section, entries) => [`@${section}`, ...entries];
  const daemons = units.map(([name]) => name.replace('.service', '')).filter((name) => name.startsWith('kube'));
  const probes = { ...state.probes, ours: 'path /opt/slipway', running: daemons.map((name) => `runs ${name} ${version}`).join('\n') };
  if (host.isControlPlane) {
    probes.nodes = api.nodesProbe();
    probes.members = `data\nmembers ${memberList(hosts)}`;
  }
  return [
    ...lines('list', [
      ...Object.entries(state.directories).map(([path, { mode, owner }]) => `d ${mode} ${owner} ${path}\t`),
      ...Object.entries(state.files).map(([path, { mode, owner }]) => `f ${mode} ${owner} ${path}\t`),
      ...Object.entries(state.links).map(([path, target]) => `l 777 root:root ${path}\t${target}`),
      ...units.map(([name]) => `l 777 root:root ${WANTS}/${name}\t/etc/systemd/system/${name}`),
    ]),
    ...lines(
      'hash',
      Object.entries(state.files).map(([path, { sha256 }]) => `${sha256}  ${path}`),
    ),
    ...lines(
      'manifest',
      Object.entries(state.artifacts).map(([name, digest]) => `/opt/slipway/${name}/.manifest digest ${digest}`),
    ),
    ...lines(
      'units',
      units.map(
        ([name], i) =>
          `MainPID=${i + 10}\nNRestarts=0\nId=${name}\nLoadState=loaded\nActiveState=active\nNeedDaemonReload=no${i === units.length - 1 ? '' : '\n'}`,
      ),
    ),
    ...lines(
      'digests',
      units.flatMap(([, { digest }], i) => (digest === undefined ? [] : [`/proc/${i + 10}/environ:${digest}`])),
    ),
    ...lines(
      'record',
      Object.entries(state.recorded).map(([id, digest]) => `${digest} ${id}`),
    ),
    ...lines('users', state.users),
    ...lines(
      'sysctls',
      Object.entries(state.sysctls).map(([key, value]) => `${key.replaceAll('.', '/')}=${value}`),
    ),
    ...Object.entries(probes).flatMap(([name, text]) =>
      lines(
        `probe ${name}`,
        text.split('\n').map((line) => ` ${line}`),
      ),
    ),
    '@end\n',
  ].join('\n');
}

/** The output of `etcdctl member list -w json`. */
export function memberList(hosts) {
  const planes = hosts.filter(({ isControlPlane }) => isControlPlane);
  return JSON.stringify({ members: planes.map(({ i, name, address: own }) => ({ ID: i + 1, name, peerURLs: [`https://${own}:2380`] })) });
}

/** Of the subnets that all nodes have a way to. */
function waysOf(hosts) {
  const lines = hosts.map(({ subnet }) => `${subnet}.0/24\n`).sort();
  return createHash('sha256').update(lines.join('')).digest('hex');
}

/** What the probes of a verification print where all is well. */
export const wellBeing = (host, { hosts, script }) => {
  const units = /UNITS='\\''([^'\\]*)/
    .exec(script)[1]
    .split(' ')
    .map((name) => `Id=${name}\nLoadState=loaded\nActiveState=active\nSubState=running\nResult=success\nNRestarts=0\n`)
    .join('\n');
  const planes = hosts.filter(({ isControlPlane }) => isControlPlane);
  const lease = `HTTP 200\nok\n@lease 1 {"spec":{"holderIdentity":"${planes[0].name}_00000000-0000-0000-0000-000000000000"}}`;
  const statuses = planes.map(({ address: own }) => ({ Endpoint: `https://${own}:2379`, Status: { leader: 7, dbSize: 1 << 25 } }));
  const listed = script.includes('s_all()') ? [] : hosts.filter((other) => other !== host);
  return {
    units: `@before\n${units}\n@after\n${units}`,
    etcd: `HTTP 200\nok\n@members\n${memberList(hosts)}\n@status\n${JSON.stringify(statuses)}`,
    'api-server': 'readyz check passed',
    admission: 'accepted',
    'controller-manager': lease,
    scheduler: lease,
    'api-endpoint': 'HTTP 400 Bad Request\n@servers\n',
    kubelet: 'HTTP 200\nok',
    'kube-proxy': 'HTTP 200\nok\n@mode\nHTTP 200 OK\niptables',
    'kube-router': 'HTTP 200\nOK',
    flannel: () =>
      [
        `FLANNEL_NETWORK=${POD_CIDR}\nFLANNEL_SUBNET=${host.subnet}.1/24\nFLANNEL_MTU=1450\nFLANNEL_IPMASQ=true\n@routes`,
        ...(script.includes('s_all()')
          ? [`all ${waysOf(hosts)}`]
          : listed.map(({ subnet }) => `${subnet}.0/24 via ${subnet}.0 dev flannel.1 onlink`)),
        '@device\n9: flannel.1: <BROADCAST,MULTICAST,UP,LOWER_UP> mtu 1450 qdisc noqueue state UNKNOWN',
        '@fdb',
        ...listed.map(
          ({ address: own, i }) =>
            `5a:00:00:00:${(i >> 8).toString(16).padStart(2, '0')}:${(i & 255).toString(16).padStart(2, '0')} dst ${own} self permanent`,
        ),
      ].join('\n'),
    forwarding: `-P FORWARD ACCEPT\n-A FORWARD -j SLIPWAY-FORWARD\n-N SLIPWAY-FORWARD\n-A SLIPWAY-FORWARD -s ${POD_CIDR} -j ACCEPT\n-A SLIPWAY-FORWARD -d ${POD_CIDR} -j ACCEPT`,
    coredns: '{"spec":{"replicas":2},"status":{"availableReplicas":2}}\n@pods\n',
    metrics: () => `${JSON.stringify({ items: hosts.map(({ name }) => ({ metadata: { name } })) })}\n@log\n`,
    'audit-log': 'written',
    certificates: '',
    snapshots: `schedule waiting\nscheduled ${Math.floor(Date.now() / 1000)}`,
  };
};

/** What doctor is told: nothing but a log, which is as long as one of a host that has run for a while. */
export function examined({ name }) {
  const line = (i) =>
    `2027-01-04T10:00:00+0000 ${name} kubelet[812]: I0104 10:00:00.${i} 812 reconciler_common.go:251] "Volume is attached" pod="shop/web-${i}" ` +
    `podUID="${createHash('md5').update(`${name} ${i}`).digest('hex')}" volume="kubernetes.io/projected/kube-api-access"`;
  return { log: Array.from({ length: 3000 }, (_, i) => line(i)).join('\n') };
}

/** The output of the smoke test's kubectl logs and kubectl exec. */
export function execAndLogs(script) {
  const pods = script.match(/\becho-\d+\b/g);
  return [`exec ${pods.at(-1)} CoreDNS-1.0`, ...pods.map((pod) => `logs [pod/${pod}/echo] ready`)].join('\n');
}

/** What the callers of a trial print. */
export function calls(script) {
  const own = /\bPOD='?(echo-\d+)/.exec(script)[1];
  const words = script.matchAll(
    /s_until (?:'\\'')?'?((?:pod|large|dns|search|service|self|outside|host|host-service|host-port|exempt|denied) [^\s']+)/g,
  );
  return [...words]
    .map(([, call]) => {
      const [kind, to] = call.split(' ');
      if (kind === 'denied') return `${call} Connection refused\n`;
      return kind === 'search' ? `${call} .\n` : `${call} HTTP 200 OK zone="${to.startsWith('echo-') ? to : own}."\n`;
    })
    .join('');
}
