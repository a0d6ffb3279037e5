import { sh, type Shell } from '../base/quote.ts';
import type { Component } from './component.ts';
import type { Cluster, Host } from '../config/cluster.ts';
import { oomScore } from './resources.ts';
import { BIN, etcdClientUrl, etcdMembers, isEtcdMember, nodeAddress, PKI, UNITS } from './topology.ts';

/** Keys and certificates of a member. */
export const MEMBER_PKI = '/etc/etcd/pki';
export const DATA = '/var/lib/etcd';
const OWNER = 'etcd:etcd';
/** Runs nightly without an argument, and with `space` when etcd has run out of space and rejects writes. */
export const DEFRAG_SCRIPT = '/etc/etcd/defrag';
/** Marks that etcd has run on this host. Stored outside the data directory, whose disk may not be mounted. */
export const HAS_SERVED = '/etc/etcd/has-served';
const AWAIT_DATA = '/etc/etcd/await-data';
const RECONNECT = '/etc/etcd/reconnect';
const LOCAL_URL = 'https://127.0.0.1:2379';
const DEFRAG_TIMER = 'etcd-defrag.timer';
const DEFRAG = { service: `${UNITS}/etcd-defrag.service`, timer: `${UNITS}/${DEFRAG_TIMER}` };

export const ETCD_USER = 'etcd';

/** The unit file is where kube-bench expects it. The keys are outside /etc/kubernetes/pki, because etcd runs as its own user. */
export const etcd: Component = {
  name: 'etcd',
  summary: 'The key-value store that holds all of the cluster’s state.',
  runsOn: isEtcdMember,
  rollout: 'one-by-one',
  ownedPaths: ['/etc/etcd', '/usr/lib/systemd/system/etcd.service', ...Object.values(DEFRAG)],
  sharedPaths: [DATA],
  leaves: { data: [DATA] },
  declare({ cluster, network, host, facts }) {
    const address = nodeAddress(host);
    const members = etcdMembers(cluster);
    return {
      artifacts: ['etcd'],
      user: { name: ETCD_USER, home: DATA },
      directories: [
        { path: '/etc/etcd', mode: '0755' },
        { path: MEMBER_PKI, mode: '0700', owner: OWNER },
        { path: DATA, mode: '0700', owner: OWNER },
      ],
      files: [
        { path: `${MEMBER_PKI}/ca.crt`, from: { ref: 'authority:etcd' }, mode: '0600', owner: OWNER },
        { path: `${MEMBER_PKI}/client-ca.crt`, from: { ref: 'document:etcd-client-ca.crt' }, mode: '0600', owner: OWNER },
        // Read only at the first start. A member with data takes the member list from that data, so adding members never changes this file.
        {
          path: '/etc/etcd/bootstrap.env',
          from: {
            template: 'etcd/bootstrap.env.hbs',
            data: bootstrapEnvironment(cluster, {
              state: 'new',
              members: members.map((member) => ({ name: member.name, url: `https://${nodeAddress(member)}:2380` })),
            }),
          },
          once: true,
          reloaded: true,
        },
        {
          path: AWAIT_DATA,
          from: { template: 'etcd/await-data.sh.hbs', data: { data: DATA, marker: HAS_SERVED } },
          mode: '0755',
          reloaded: true,
        },
        { path: RECONNECT, from: { template: 'etcd/reconnect.sh.hbs', data: { url: LOCAL_URL } }, mode: '0755', reloaded: true },
        {
          path: DEFRAG_SCRIPT,
          from: {
            template: 'etcd/defrag.sh.hbs',
            data: { etcdctlAtUrl: ETCDCTL_AT_URL, url: LOCAL_URL },
          },
          mode: '0755',
          reloaded: true,
        },
        {
          path: DEFRAG.service,
          from: { template: 'etcd/etcd-defrag.service.hbs', data: { script: DEFRAG_SCRIPT } },
          mode: '0644',
          reloaded: true,
        },
        {
          path: DEFRAG.timer,
          from: { template: 'etcd/etcd-defrag.timer.hbs', data: {} },
          mode: '0644',
          reloaded: true,
        },
      ],
      certificates: [
        {
          name: 'etcd-server',
          authority: 'etcd',
          commonName: host.name,
          organizations: [],
          usages: ['server', 'client'],
          dnsNames: [host.name, 'localhost'],
          ipAddresses: [address, '127.0.0.1'],
          certificatePath: `${MEMBER_PKI}/server.crt`,
          keyPath: `${MEMBER_PKI}/server.key`,
          owner: OWNER,
        },
        {
          name: 'etcd-peer',
          authority: 'etcd',
          commonName: host.name,
          organizations: [],
          usages: ['server', 'client'],
          dnsNames: [host.name],
          ipAddresses: [address],
          certificatePath: `${MEMBER_PKI}/peer.crt`,
          keyPath: `${MEMBER_PKI}/peer.key`,
          owner: OWNER,
        },
      ],
      companions: [{ name: DEFRAG_TIMER, loss: 'etcd never reclaims unused disk space' }],
      unit: {
        name: 'etcd.service',
        path: '/usr/lib/systemd/system/etcd.service',
        scored: true,
        template: 'etcd/etcd.service.hbs',
        creates: [HAS_SERVED],
        data: {
          binary: `${BIN}/etcd`,
          data: DATA,
          awaitData: AWAIT_DATA,
          reconnect: RECONNECT,
          defragTimer: DEFRAG_TIMER,
          marker: HAS_SERVED,
          oomScore: oomScore(facts, 'server'),
        },
        flags: [
          { name: 'name', value: host.name },
          { name: 'data-dir', value: DATA },
          { name: 'listen-client-urls', value: `${LOCAL_URL},${etcdClientUrl(host)}` },
          { name: 'advertise-client-urls', value: etcdClientUrl(host) },
          { name: 'listen-peer-urls', value: `https://${address}:2380` },
          { name: 'initial-advertise-peer-urls', value: `https://${address}:2380` },
          { name: 'cert-file', value: `${MEMBER_PKI}/server.crt` },
          { name: 'key-file', value: `${MEMBER_PKI}/server.key` },
          { name: 'trusted-ca-file', value: `${MEMBER_PKI}/client-ca.crt` },
          { name: 'client-cert-auth', value: 'true' },
          { name: 'peer-cert-file', value: `${MEMBER_PKI}/peer.crt` },
          { name: 'peer-key-file', value: `${MEMBER_PKI}/peer.key` },
          { name: 'peer-trusted-ca-file', value: `${MEMBER_PKI}/ca.crt` },
          { name: 'peer-client-cert-auth', value: 'true' },
          { name: 'tls-min-version', value: 'TLS1.2' },
          { name: 'auto-compaction-mode', value: 'periodic' },
          { name: 'auto-compaction-retention', value: '8h' },
          { name: 'quota-backend-bytes', value: String(8 * 1024 ** 3) },
          { name: 'snapshot-count', value: '10000' },
          // As in kubeadm: API server watches get progress notifications, and a member whose data differs from the others' does not serve.
          { name: 'watch-progress-notify-interval', value: '5s' },
          { name: 'feature-gates', value: 'InitialCorruptCheck=true' },
          { name: 'listen-metrics-urls', value: 'http://127.0.0.1:2381' },
        ],
      },
      ports: [
        {
          port: 2379,
          protocol: 'tcp',
          from: network.leasesInEtcd(cluster) ? 'nodes' : 'control-plane',
          purpose: 'etcd clients',
        },
        { port: 2380, protocol: 'tcp', from: 'etcd', purpose: 'etcd peers' },
        { port: 2381, protocol: 'tcp', from: 'local', purpose: 'etcd metrics' },
      ],
      health: { scheme: 'http', port: 2381, path: '/health' },
    };
  },
};

/** The settings for a member's first start. */
export function bootstrapEnvironment(
  cluster: Cluster,
  { members, state }: { members: readonly { name: string; url: string }[]; state: 'new' | 'existing' },
): Record<string, unknown> {
  return { token: cluster.name, members, state };
}

/** The etcd endpoints of an API server: the local member, or all members if the host has none. */
export function etcdServers(cluster: Cluster, host: Host): string {
  return isEtcdMember(host) ? LOCAL_URL : etcdMembers(cluster).map(etcdClientUrl).join(',');
}

/** etcdctl on a member's host, using the member's server certificate, which is also valid for client authentication. */
export const etcdctlOfMember = (endpoints: string): string =>
  `${BIN}/etcdctl --endpoints=${endpoints} --cacert=${MEMBER_PKI}/ca.crt --cert=${MEMBER_PKI}/server.crt --key=${MEMBER_PKI}/server.key`;

/** etcdctl for the local member only. */
export const LOCAL_ETCDCTL = etcdctlOfMember(LOCAL_URL);

/**
 * etcdctl for scripts that units run, connecting to `$url`. Clears the proxy variables, which systemd may set for all units, so that
 * requests to other members do not go to a proxy.
 */
export const ETCDCTL_AT_URL = `HTTPS_PROXY='' https_proxy='' ${etcdctlOfMember('"$url"')}`;

/** etcdctl on a control-plane host, with the client certificate of its API server and these endpoints. */
export const etcdctlAt = (endpoints: string): string =>
  `${BIN}/etcdctl --endpoints=${endpoints} --cacert=${PKI}/etcd-ca.crt --cert=${PKI}/apiserver-etcd-client.crt --key=${PKI}/apiserver-etcd-client.key`;

/** etcdctl on a control-plane host, with the endpoints that its API server uses. */
export const ETCDCTL = etcdctlAt(`$(sed -n 's/.*--etcd-servers=\\([^ "]*\\).*/\\1/p' ${UNITS}/kube-apiserver.service)`);

/** Shell text that takes and verifies a snapshot on a member's host. The caller appends the commands that use the snapshot. */
export const SNAPSHOT_SCRIPT = {
  template: 'etcd/snapshot.sh.hbs',
  data: {
    data: DATA,
    pki: MEMBER_PKI,
    etcd: `${BIN}/etcd`,
    etcdutl: `${BIN}/etcdutl`,
    etcdctl: LOCAL_ETCDCTL,
    etcdctlOfCopy: etcdctlOfMember('https://127.0.0.1:"$s_client"'),
  },
};

/**
 * Shell text that succeeds if a member's data has this minor version, even when etcd is stopped. It relies on the database file storing a
 * key directly before its value.
 */
export const hasDataOf = (version: string): Shell =>
  sh`grep -qasF ${`clusterVersion${version.replace(/\.\d+$/, '.0')}`} ${`${DATA}/member/snap/db`}`;
