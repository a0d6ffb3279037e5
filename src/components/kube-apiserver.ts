import type { Cluster, Host } from '../config/cluster.ts';
import type { Component, Flag } from './component.ts';
import { etcdServers } from './etcd.ts';
import { clusterAdmins, superAdmins } from './groups.ts';
import { clientCertificate, kubeconfig } from './kubernetes-client.ts';
import { oomScore } from './resources.ts';
import {
  API_PORT,
  apiNames,
  apiServiceAddress,
  BIN,
  isControlPlane,
  isEtcdMember,
  KUBECTL,
  localApiServer,
  nodeAddress,
  noticeSeconds,
  PKI,
  tlsCipherSuites,
  TOOLS,
  UNITS,
} from './topology.ts';

const CONFIG = '/etc/kubernetes/apiserver';

/** The flags that point to each key managed by Slipway. */
const KEY_FLAGS = {
  'encryption-key': { 'encryption-provider-config': `${CONFIG}/encryption-config.yaml` },
  'service-account.key': {
    'service-account-key-file': `${PKI}/service-account.pub`,
    'service-account-signing-key-file': `${PKI}/service-account.key`,
  },
} as const;
type Key = keyof typeof KEY_FLAGS;

const flagsOf = (key: Key): Flag[] => Object.entries(KEY_FLAGS[key]).map(([name, value]) => ({ name, value }));

const isOurs = ({ components }: Cluster, { name, value }: Flag): boolean => (components['kube-apiserver']?.args[name] ?? value) === value;

/** The flag in the cluster file that replaces this key with a custom file. Undefined if Slipway's key is in use. */
export const flagReplacing = (cluster: Cluster, key: Key): string | undefined => flagsOf(key).find((flag) => !isOurs(cluster, flag))?.name;

const CLIENT_CA: Flag = { name: 'client-ca-file', value: `${PKI}/client-ca.crt` };
const PROXY_CA: Flag = { name: 'requestheader-client-ca-file', value: `${PKI}/front-proxy-ca.crt` };

/** The flags whose CA files the API server publishes to extension API servers under the flag's name, except those set to a custom file. */
export const publishedCaFlags = (cluster: Cluster): Flag[] => [CLIENT_CA, PROXY_CA].filter((flag) => isOurs(cluster, flag));

const SIGNING_KEY = 'service-account-signing-key-file';

/** The key that signs ServiceAccount tokens. With an external signer, which has no file, the user sets the flag to an empty value. */
export const signingKeyFile = ({ components }: Cluster): string =>
  components['kube-apiserver']?.args[SIGNING_KEY] || KEY_FLAGS['service-account.key'][SIGNING_KEY];

const tools = { kubectl: '/usr/local/bin/kubectl', etcdctl: '/usr/local/bin/etcdctl' } as const;

/** Keeps clients away from an API server that has lost etcd (see the script). The API server's unit starts it through `Wants=`. */
const FENCE = { script: `${TOOLS}/fence`, unit: 'kube-apiserver-fence.service' };
const UNTIL_READY = `${TOOLS}/until-ready`;

/** Time for in-flight requests to finish, after the load balancers have noticed the shutdown. */
const DRAIN_SECONDS = 26;

export const API_SERVER_UNIT = 'kube-apiserver.service';

/** Shell text that kills a running API server at once, without a graceful shutdown and without waiting for an unavailable etcd. */
export const KILL_API_SERVER = `systemctl kill --signal=KILL ${API_SERVER_UNIT} 2>/dev/null || :`;

export const kubeApiserver: Component = {
  name: 'kube-apiserver',
  summary: 'The cluster’s API; the only client of etcd.',
  runsOn: isControlPlane,
  rollout: 'one-by-one',
  ownedPaths: [`${UNITS}/kube-apiserver.service`, `${UNITS}/${FENCE.unit}`, ...Object.values(tools)],
  sharedPaths: ['/var/log/kubernetes'],
  declare({ cluster, host, facts }) {
    const address = nodeAddress(host);
    const isAddress = (name: string): boolean => /^[\d.]+$/.test(name);
    const names = apiNames(cluster);
    const superAdmin = clientCertificate({ name: 'super-admin', user: 'slipway-super-admin', groups: [superAdmins] });
    return {
      // The etcd artifact provides etcdctl on hosts that are not etcd members.
      artifacts: ['kube-apiserver', 'kubectl', ...(isEtcdMember(host) ? [] : ['etcd'])],
      directories: [
        { path: CONFIG, mode: '0700' },
        { path: '/var/log/kubernetes', mode: '0700' },
      ],
      files: [
        { path: `${PKI}/client-ca.crt`, from: { ref: 'document:client-ca.crt' }, mode: '0644', reloaded: true },
        { path: `${PKI}/etcd-ca.crt`, from: { ref: 'authority:etcd' }, mode: '0644' },
        { path: `${PKI}/kubelet-ca.crt`, from: { ref: 'document:kubelet-ca.crt' }, mode: '0644' },
        { path: `${PKI}/front-proxy-ca.crt`, from: { ref: 'authority:front-proxy' }, mode: '0644', reloaded: true },
        { path: `${PKI}/service-account.key`, from: { ref: 'document:service-account.key', secret: true } },
        { path: `${PKI}/service-account.pub`, from: { ref: 'document:service-account.pub' } },
        { path: `${CONFIG}/encryption-config.yaml`, from: { ref: 'document:encryption-config.yaml', secret: true }, reloaded: true },
        { path: `${CONFIG}/audit-policy.yaml`, from: { template: 'kube-apiserver/audit-policy.yaml.hbs', data: {} } },
        { path: `${CONFIG}/admission.yaml`, from: { template: 'kube-apiserver/admission.yaml.hbs', data: {} } },
        { ...kubeconfig({ name: 'admin', user: 'slipway-admin', server: localApiServer }), reloaded: true },
        { ...kubeconfig({ name: 'super-admin', user: 'slipway-super-admin', server: localApiServer }), reloaded: true },
        {
          path: `${TOOLS}/kubectl`,
          from: {
            template: 'kube-apiserver/kubectl.sh.hbs',
            data: { kubectl: `${BIN}/kubectl`, kubeconfig: '/etc/kubernetes/admin.conf' },
          },
          mode: '0755',
          reloaded: true,
        },
        {
          path: `${TOOLS}/etcdctl`,
          from: {
            template: 'kube-apiserver/etcdctl.sh.hbs',
            data: { etcdctl: `${BIN}/etcdctl`, settings: etcdctlSettings(cluster, host) },
          },
          mode: '0755',
          reloaded: true,
        },
        {
          path: FENCE.script,
          from: { template: 'kube-apiserver/fence.sh.hbs', data: { etcdctl: `${TOOLS}/etcdctl`, kubectl: KUBECTL, port: API_PORT } },
          mode: '0700',
          reloaded: true,
        },
        {
          path: UNTIL_READY,
          from: {
            template: 'kube-apiserver/until-ready.sh.hbs',
            data: { kubectl: KUBECTL, port: API_PORT, certificate: superAdmin.certificatePath, key: superAdmin.keyPath },
          },
          mode: '0700',
          reloaded: true,
        },
        {
          path: `${UNITS}/${FENCE.unit}`,
          from: { template: 'kube-apiserver/kube-apiserver-fence.service.hbs', data: { script: FENCE.script } },
          mode: '0644',
          reloaded: true,
        },
      ],
      conveniences: Object.fromEntries(Object.entries(tools).map(([name, path]) => [path, `${TOOLS}/${name}`])),
      certificates: [
        {
          name: 'kube-apiserver',
          authority: 'kubernetes',
          commonName: 'kube-apiserver',
          organizations: [],
          usages: ['server'],
          dnsNames: [
            'kubernetes',
            'kubernetes.default',
            'kubernetes.default.svc',
            `kubernetes.default.svc.${cluster.network.clusterDomain}`,
            'localhost',
            host.name,
            ...names.filter((name) => !isAddress(name)),
            ...(isAddress(host.address) || host.address === host.name ? [] : [host.address]),
          ],
          ipAddresses: [
            ...new Set([
              '127.0.0.1',
              apiServiceAddress(cluster),
              address,
              ...names.filter(isAddress),
              ...(isAddress(host.address) ? [host.address] : []),
            ]),
          ],
          certificatePath: `${PKI}/apiserver.crt`,
          keyPath: `${PKI}/apiserver.key`,
          owner: 'root:root',
        },
        clientCertificate({ name: 'apiserver-kubelet-client', user: 'kube-apiserver-kubelet-client' }),
        // admin is for people and can be revoked. super-admin is for Slipway, and for recovery when the role bindings are broken.
        clientCertificate({ name: 'admin', user: 'slipway-admin', groups: [clusterAdmins] }),
        superAdmin,
        { ...clientCertificate({ name: 'front-proxy-client', user: 'front-proxy-client' }), authority: 'front-proxy' },
        { ...clientCertificate({ name: 'apiserver-etcd-client', user: 'kube-apiserver' }), authority: 'etcd-client' },
      ],
      unit: {
        name: API_SERVER_UNIT,
        path: `${UNITS}/kube-apiserver.service`,
        scored: true,
        template: 'kube-apiserver/kube-apiserver.service.hbs',
        data: {
          binary: `${BIN}/kube-apiserver`,
          untilReady: UNTIL_READY,
          fence: FENCE,
          oomScore: oomScore(facts, 'server'),
          stopSeconds: noticeSeconds(cluster) + DRAIN_SECONDS,
        },
        // The automatic reload has no deadline, and a new key may only be used once all API servers are known to have it.
        reads: ['document:encryption-config.yaml'],
        flags: flags(),
      },
      companions: [{ name: FENCE.unit, loss: 'an API server that loses its etcd keeps its clients' }],
      ports: [{ port: API_PORT, protocol: 'tcp', from: 'anyone', pods: true, purpose: 'Kubernetes API' }],
    };

    function flags(): Flag[] {
      return [
        { name: 'advertise-address', value: address },
        { name: 'bind-address', value: '0.0.0.0' },
        { name: 'secure-port', value: String(API_PORT) },
        { name: 'service-cluster-ip-range', value: cluster.network.serviceCidr },
        { name: 'etcd-servers', value: etcdServers(cluster, host) },
        { name: 'etcd-cafile', value: `${PKI}/etcd-ca.crt` },
        { name: 'etcd-certfile', value: `${PKI}/apiserver-etcd-client.crt` },
        { name: 'etcd-keyfile', value: `${PKI}/apiserver-etcd-client.key` },
        ...flagsOf('encryption-key'),
        { name: 'encryption-provider-config-automatic-reload', value: 'true' },
        { name: 'tls-cert-file', value: `${PKI}/apiserver.crt` },
        { name: 'tls-private-key-file', value: `${PKI}/apiserver.key` },
        { name: 'tls-min-version', value: 'VersionTLS12' },
        { name: 'tls-cipher-suites', value: tlsCipherSuites.join(',') },
        CLIENT_CA,
        // PodSecurity decides per namespace which pods may be privileged. Without this flag none may be, so no CSI
        // driver or network plugin runs.
        { name: 'allow-privileged', value: 'true' },
        { name: 'anonymous-auth', value: 'false' },
        { name: 'authorization-mode', value: 'Node,RBAC' },
        { name: 'enable-admission-plugins', value: 'NodeRestriction,DenyServiceExternalIPs,EventRateLimit' },
        { name: 'admission-control-config-file', value: `${CONFIG}/admission.yaml` },
        { name: 'kubelet-certificate-authority', value: `${PKI}/kubelet-ca.crt` },
        { name: 'kubelet-client-certificate', value: `${PKI}/apiserver-kubelet-client.crt` },
        { name: 'kubelet-client-key', value: `${PKI}/apiserver-kubelet-client.key` },
        // Node names need not resolve from the control plane.
        { name: 'kubelet-preferred-address-types', value: 'InternalIP,Hostname,InternalDNS,ExternalDNS,ExternalIP' },
        PROXY_CA,
        { name: 'requestheader-allowed-names', value: 'front-proxy-client' },
        { name: 'requestheader-extra-headers-prefix', value: 'X-Remote-Extra-' },
        { name: 'requestheader-group-headers', value: 'X-Remote-Group' },
        { name: 'requestheader-username-headers', value: 'X-Remote-User' },
        { name: 'proxy-client-cert-file', value: `${PKI}/front-proxy-client.crt` },
        { name: 'proxy-client-key-file', value: `${PKI}/front-proxy-client.key` },
        { name: 'service-account-issuer', value: `https://kubernetes.default.svc.${cluster.network.clusterDomain}` },
        ...flagsOf('service-account.key'),
        { name: 'service-account-lookup', value: 'true' },
        { name: 'service-account-extend-token-expiration', value: 'false' },
        { name: 'audit-policy-file', value: `${CONFIG}/audit-policy.yaml` },
        { name: 'audit-log-path', value: '/var/log/kubernetes/audit.log' },
        { name: 'audit-log-maxage', value: '30' },
        { name: 'audit-log-maxbackup', value: '10' },
        { name: 'audit-log-maxsize', value: '100' },
        { name: 'profiling', value: 'false' },
        { name: 'request-timeout', value: '300s' },
        // Connections are long-lived and would stay on the servers that restarted first. This makes one request in a thousand reconnect.
        // With a single server that only costs a handshake, and its flags need not change when others join.
        { name: 'goaway-chance', value: '0.001' },
        { name: 'shutdown-delay-duration', value: `${noticeSeconds(cluster)}s` },
        { name: 'shutdown-send-retry-after', value: 'true' },
      ];
    }
  },
};

/** etcdctl flags and their equivalent environment variables. etcdctl refuses to have both set. */
function etcdctlSettings(cluster: Cluster, host: Host) {
  const client = `${PKI}/apiserver-etcd-client`;
  return [
    { option: 'endpoints', variable: 'ETCDCTL_ENDPOINTS', value: etcdServers(cluster, host) },
    { option: 'cacert', variable: 'ETCDCTL_CACERT', value: `${PKI}/etcd-ca.crt` },
    { option: 'cert', variable: 'ETCDCTL_CERT', value: `${client}.crt` },
    { option: 'key', variable: 'ETCDCTL_KEY', value: `${client}.key` },
  ];
}
