import * as z from 'zod';
import { API_VERSION } from '../base/api-version.ts';
import { chartEntry, kustomizeEntry } from './addon-sources.ts';
import { ARTIFACT_NAMES, VERSIONED_ARTIFACTS } from './artifact-names.ts';
import { catalogFields } from './catalog-charts.ts';
import { NOTICE_SECONDS, PROXY_MODES } from './cluster.ts';
import { COMPONENT_NAMES } from './component-names.ts';
import { NETWORK_PROVIDERS, RUNTIME_KINDS } from './providers.ts';
import * as fields from './fields.ts';

export const KIND = 'Cluster';
export const DEFAULT_KUBERNETES_VERSION = '1.37.4';

export const DEFAULT_CLUSTER_DOMAIN = 'cluster.local';
/** The default destination of scheduled backups. */
export const LOCAL_BACKUPS = '/var/backups/slipway';

/** The maximum number of charts in a cluster file, and likewise of kustomizations. */
const MAX_ADDONS = 200;

const sshFields = {
  user: fields.userName.optional().describe('SSH user. Default: the user in ssh_config, or your local user name.'),
  port: fields.port.optional().describe('SSH port. Default: the port in ssh_config, or 22.'),
  identityFile: fields.path
    .optional()
    .describe(
      "SSH private key. Relative to the directory of this file; ~ is your home directory. Default: the SSH agent's keys, then ~/.ssh/id_*.",
    ),
  become: z
    .enum(['sudo', 'none'])
    .optional()
    .describe('How to become root: sudo, or none when the login user is root. Default: sudo (not used for the user root).'),
  hostKeys: z
    .enum(['strict', 'accept-new', 'off'])
    .optional()
    .describe(
      'Host key checking: strict rejects keys that are not in known_hosts; accept-new adds them; off skips the check and never sends a password. A changed key is rejected unless this is off. Default: strict.',
    ),
  knownHosts: fields.path
    .optional()
    .describe('known_hosts file to use instead of ~/.ssh/known_hosts. Relative to the directory of this file; ~ is your home directory.'),
  jump: z
    .union([fields.jump, z.array(fields.jump)])
    .optional()
    .describe('Jump host as [user@]host[:port], or a list of them in connection order. Default: ProxyJump in ssh_config.'),
};

const ssh = z.strictObject(sshFields);

const taint = z.strictObject({
  key: fields.labelKey.describe('Key of the taint, with an optional prefix.'),
  value: fields.labelValue.default('').describe('Value of the taint.'),
  effect: z.enum(['NoSchedule', 'PreferNoSchedule', 'NoExecute']).describe('What happens to pods that do not tolerate the taint.'),
});

const host = z.strictObject({
  name: fields.nodeName.optional().describe('Node name, which must match the hostname. Default: the hostname that the host reports.'),
  address: fields.sshAddress.describe('IPv4 address or DNS name that SSH connects to.'),
  privateAddress: fields.privateAddress
    .optional()
    .describe(
      'IPv4 address for internal cluster traffic (node address, etcd, API server, flannel). Default: address if it is an IPv4 address; otherwise the address that the host reports, which stays in use as long as the host has it.',
    ),
  interface: fields.interfaceName
    .optional()
    .describe("Network interface for flannel. Default: the interface that routes to the other nodes' private addresses."),
  roles: z
    .array(z.enum(['control-plane', 'etcd', 'worker']))
    .min(1)
    .default(['worker'])
    .describe(
      'Roles of the host: control-plane, etcd, worker. A control plane host runs workloads only if it is also a worker. If no host has the etcd role, the control plane hosts run etcd.',
    ),
  labels: z
    .record(fields.labelKey, fields.labelValue.describe('Value of the label.'))
    .default({})
    .describe('Node labels, kept in sync through the Kubernetes API.'),
  taints: z
    .array(z.union([taint, fields.taintText]))
    .default([])
    .describe('Node taints, as { key, value, effect } or key=value:Effect.'),
  ssh: ssh.prefault({}).describe('SSH settings for this host. Omitted fields are inherited from spec.ssh.'),
});

/** The sources for a single artifact. A bundle is not among them, because it supplies all artifacts. */
const origin = [
  z.enum(['auto', 'release', 'go']),
  z.strictObject({
    mirror: fields.url.describe('URL of a mirror of the release files.'),
    user: fields.login.optional().describe('User name for the mirror. Set the password or token in SLIPWAY_MIRROR_PASSWORD.'),
    insecure: z
      .boolean()
      .default(false)
      .describe('Allow an http URL. An attacker on the network path can then modify any file for which Slipway has no digest.'),
  }),
] as const;

const endpoint = z.strictObject({
  host: fields.hostOrAddress.describe('DNS name or IPv4 address of your load balancer.'),
  port: fields.port.default(6443).describe('Port of your load balancer.'),
  noticeSeconds: z
    .int()
    .min(1)
    .max(60)
    .default(NOTICE_SECONDS)
    .describe(
      'Maximum time your load balancer needs to detect that an API server is down or up again. An API server keeps serving for this long before it restarts, and the next restart waits equally long after it is back.',
    ),
});

const network = z.strictObject({
  podCidr: fields.cidr.default('10.244.0.0/16').describe('Pod address range. Cannot be changed later.'),
  nodeCidrMaskSize: z
    .int()
    .min(16)
    .max(28)
    .default(24)
    .describe("Prefix length of each node's subnet of podCidr. 24 allows 253 pods per node."),
  serviceCidr: fields.cidr.default('10.96.0.0/16').describe('Service address range, from /12 to /24. Cannot be changed later.'),
  nodeCidrs: z
    .array(fields.cidr)
    .default([])
    .describe(
      "Networks that contain the nodes; firewall rules allow traffic from them. Default: the hosts' private networks, up to /16, or otherwise their individual addresses.",
    ),
  clusterDomain: fields.domain.default(DEFAULT_CLUSTER_DOMAIN).describe('DNS domain for Services. Cannot be changed later.'),
  provider: z
    .enum(NETWORK_PROVIDERS)
    .default('flannel')
    .describe('Pod network: flannel, or none to install your own CNI plugin. Cannot be changed later.'),
  flannel: z
    .strictObject({
      backend: z
        .enum(['vxlan', 'host-gw', 'wireguard', 'udp'])
        .default('vxlan')
        .describe(
          'vxlan works on any network; host-gw is fastest but requires all nodes on one layer 2 network; wireguard encrypts traffic; udp is slow, for old kernels on amd64 only.',
        ),
      store: z
        .enum(['kubernetes', 'etcd'])
        .default('kubernetes')
        .describe(
          "Where flannel stores subnet leases: the Kubernetes API, or etcd, with a user that can write only flannel's subnets. Cannot be changed later.",
        ),
      mtu: z.int().min(576).max(9216).optional().describe('MTU of the pod network. Default: derived by flannel from the interface MTU.'),
    })
    .prefault({})
    .describe('Settings for provider: flannel.'),
  proxy: z
    .strictObject({
      mode: z.enum(PROXY_MODES).default('iptables').describe('Proxy mode that kube-proxy uses to implement Services.'),
    })
    .prefault({})
    .describe('kube-proxy settings.'),
  forwarding: z
    .enum(['scoped', 'accept'])
    .default('scoped')
    .describe(
      'scoped forwards only pod traffic on a host whose FORWARD policy is DROP; accept sets the policy to ACCEPT for the whole host.',
    ),
  metadataAccess: z
    .boolean()
    .default(false)
    .describe(
      "Allow pods to reach the cloud metadata address (169.254.169.254), which exposes the host's credentials to any client. DNS on that address is always allowed.",
    ),
  networkPolicy: z
    .boolean()
    .default(true)
    .describe(
      'Enforce NetworkPolicy objects, with kube-router on every node. With provider: none, whether your CNI plugin enforces them; verify tests it.',
    ),
  nodePorts: z
    .strictObject({
      allowFrom: z
        .array(fields.sourceCidr)
        .optional()
        .describe(
          'Networks that may connect to NodePorts, besides the nodes and pods. Default: none on a host with an active firewall, all on other hosts.',
        ),
    })
    .prefault({})
    .describe('NodePort settings.'),
});

// CoreDNS rejects more than 15.
const nameServers = z.array(fields.nameServer).max(15);

const coredns = z.strictObject({
  stubDomains: z
    .record(fields.domain, nameServers.min(1).describe('DNS servers for the domain.'))
    .default({})
    .describe('Domains resolved by their own DNS servers, such as { corp.example.com: [10.0.0.53] }.'),
  forwarders: nameServers
    .default([])
    .describe('Upstream DNS servers for all other names outside the cluster. Default: those of the node that CoreDNS runs on.'),
  replicas: z.int().min(1).optional().describe('Number of CoreDNS pods. Default: 2, or 1 in a single-node cluster.'),
  nodeLocalCache: z
    .union([z.boolean(), z.literal('retiring')])
    .default(false)
    .describe(
      'Run a DNS cache on every node for its pods. To disable it, set retiring first and then false: with retiring, the cache still runs but new pods do not use it.',
    ),
  corefile: z
    .union([
      fields.corefile,
      z.strictObject({ file: fields.path.describe('Path to the Corefile. Relative to the directory of this file.') }),
    ])
    .optional()
    .describe('Custom Corefile that replaces the entire default configuration, as text or { file: PATH }.'),
});

const s3 = z.strictObject({
  endpoint: fields.s3Endpoint.describe(
    'URL of the S3 service, such as https://s3.eu-central-1.amazonaws.com or https://minio.example.com:9000.',
  ),
  bucket: fields.bucket.describe('Name of the bucket, which must already exist.'),
  prefix: fields.objectPrefix.default('').describe('Key prefix (folder) in the bucket. Default: none.'),
  region: fields.region
    .default('us-east-1')
    .describe('Region used to sign requests. MinIO and Ceph use the default unless configured otherwise.'),
  credentialsFile: fields.path.describe(
    "Credentials file in the format that aws configure writes. The [default] profile's access key is stored on the etcd hosts, readable only by root. Relative to the directory of this file.",
  ),
  caFile: fields.path
    .optional()
    .describe(
      'CA certificate (PEM) for verifying the S3 service. Relative to the directory of this file. Default: the CAs that the hosts trust.',
    ),
  pathStyle: z
    .boolean()
    .default(true)
    .describe(
      'Put the bucket name in the URL path, which all services support. If false, it is prepended to the host name (virtual-hosted style).',
    ),
});

const spec = z.strictObject({
  kubernetes: z
    .strictObject({
      version: fields.version
        .default(DEFAULT_KUBERNETES_VERSION)
        .describe('Full Kubernetes version: any patch release of a supported minor version.'),
    })
    .prefault({})
    .describe('Kubernetes settings.'),
  ssh: ssh.prefault({}).describe('SSH settings for all hosts. Each host can override any field.'),
  hosts: z.array(host).min(1).describe('The hosts of the cluster.'),
  network: network.prefault({}).describe('Pod, service and node networks.'),
  runtime: z
    .strictObject({
      kind: z
        .enum(RUNTIME_KINDS)
        .default('containerd')
        .describe(
          'Container runtime: containerd, which Slipway installs, or external for a CRI runtime that you manage. Cannot be changed later.',
        ),
      socket: z
        .string()
        .regex(/^\/[\w./@+-]{1,106}$/, 'must be the absolute path of a Unix socket, without unix://, such as /run/crio/crio.sock')
        .optional()
        .describe('With kind: external, the path of the CRI socket on every node. Cannot be changed later.'),
      registryMirrors: z
        .array(
          z.strictObject({
            registry: fields.registry.describe('Registry to mirror, such as docker.io.'),
            endpoints: z.array(fields.url).min(1).describe('URLs of the mirrors, tried in this order before the registry itself.'),
          }),
        )
        .default([])
        .describe('Registry mirrors that nodes try first when pulling images.'),
    })
    .prefault({})
    .describe('The container runtime.'),
  api: z
    .strictObject({
      endpoint: z
        .union([z.literal('node-local'), endpoint])
        .default('node-local')
        .describe(
          'How nodes reach the API server: node-local runs a small load balancer on every node; { host, port } uses your external load balancer.',
        ),
      certSANs: z
        .array(fields.certificateName)
        .default([])
        .describe("Additional DNS names and IPv4 addresses for the API server's certificate."),
    })
    .prefault({})
    .describe('The Kubernetes API.'),
  artifacts: z
    .strictObject({
      source: z
        .union([
          ...origin,
          z.strictObject({
            bundle: fields.path.describe('Bundle file created by slipway bundle create. Relative to the directory of this file.'),
          }),
        ])
        .default('auto')
        .describe('Where the binaries come from: auto | release | { mirror: URL } | { bundle: FILE } | go.'),
      overrides: z
        .partialRecord(
          z.enum(ARTIFACT_NAMES),
          z.union([...origin]).describe(`auto | release | { mirror: URL } | go, for one of ${ARTIFACT_NAMES.join(', ')}.`),
        )
        .default({})
        .describe('Source overrides for individual artifacts, such as { containerd: { mirror: URL } }.'),
      versions: z
        .partialRecord(
          z.enum(VERSIONED_ARTIFACTS),
          fields.componentVersion.describe(`Version of one of ${VERSIONED_ARTIFACTS.join(', ')}.`),
        )
        .optional()
        .describe(
          'Versions to install instead of the defaults, such as { containerd: 2.3.9 }. Each must be in the range that Slipway supports.',
        ),
      verifySignatures: z
        .boolean()
        .default(false)
        .describe('Require a valid Kubernetes release signature on downloaded Kubernetes binaries. Requires cosign on this machine.'),
    })
    .prefault({})
    .describe('Sources and versions of binaries and images.'),
  addons: z
    .strictObject({
      coredns: z.union([z.boolean(), coredns]).default(true).describe('Install CoreDNS for cluster DNS. Use a mapping to configure it.'),
      metricsServer: z.boolean().default(false).describe('Install metrics-server, for kubectl top and autoscaling.'),
      manifests: z
        .array(fields.path)
        .default([])
        .describe('Custom manifests to apply, as files or directories (read recursively). Relative to the directory of this file.'),
      kustomize: z
        .array(kustomizeEntry)
        .max(MAX_ADDONS)
        .default([])
        .describe('Kustomizations to build and apply, each as a directory or a mapping. Relative to the directory of this file.'),
      charts: z.array(chartEntry).max(MAX_ADDONS).default([]).describe('Helm charts, each installed as a Helm release.'),
      ...catalogFields,
    })
    .prefault({})
    .describe('Cluster add-ons.'),
  components: z
    .partialRecord(
      z.enum(COMPONENT_NAMES),
      z
        .strictObject({
          args: z
            .record(fields.flagName, fields.flagValue)
            .default({})
            .describe("Flags without the leading dashes, such as { v: 4 }. They are validated against the component's --help output."),
        })
        .describe(`One of ${COMPONENT_NAMES.join(', ')}.`),
    )
    .default({})
    .describe('Extra flags, by component.'),
  backup: z
    .strictObject({
      schedule: fields.calendar
        .default('daily')
        .describe('Schedule in systemd OnCalendar format: daily, 04:30, Mon..Fri 22:00, or *-*-* 00/6:00 for every six hours.'),
      recipients: z
        .array(fields.recipient)
        .min(1)
        .describe('age public keys. Each matching private key can decrypt the backups. Create a key pair with age-keygen.'),
      to: z
        .array(z.union([fields.hostDirectory, z.strictObject({ s3: s3.describe('An S3-compatible bucket.') })]))
        .min(1)
        .default([LOCAL_BACKUPS])
        .describe(
          `Destinations: directories on the etcd hosts, such as an NFS mount, and buckets as { s3: ... }. Each receives every backup and must already exist; only ${LOCAL_BACKUPS} is created automatically.`,
        ),
      keep: z.int().min(1).default(7).describe('Number of scheduled backups to keep in each destination.'),
    })
    .optional()
    .describe('Scheduled backups, run by the hosts. Default: none.'),
  rollout: z
    .strictObject({
      maxUnavailable: z
        .union([z.int().min(1), fields.percentage])
        .default('10%')
        .describe(
          'Maximum number of nodes that can be unavailable during a rolling update, as a number or a percentage of all nodes (at least one). The first batch is a single node.',
        ),
      timeoutSeconds: z
        .int()
        .min(30)
        .default(180)
        .describe('Time allowed for a component to become healthy after it starts. A change that takes longer is rolled back.'),
    })
    .prefault({})
    .describe('Rolling update settings for a running cluster.'),
  pki: z
    .strictObject({
      certificateDays: z
        .int()
        .min(60)
        .max(3650)
        .optional()
        .describe(
          'Maximum lifetime of component certificates, for policies that require one. If set, every upgrade renews them, and status fails 30 days before one expires. Default: they are valid as long as their CA.',
        ),
    })
    .prefault({})
    .describe('Certificates that components use to authenticate each other.'),
  hardening: z
    .strictObject({
      privateUnits: z
        .boolean()
        .default(false)
        .describe(
          'Set mode 0600 on the unit files of etcd, the control plane and the kubelet, as scored by the CIS benchmark. The files contain no secrets, and systemd warns about this mode on every reload.',
        ),
    })
    .prefault({})
    .describe('Optional hardening for compliance audits.'),
});

/** The cluster file, version 1: the one source of types, defaults, documentation and the JSON Schema. */
export const clusterFileSchema = z
  .strictObject({
    apiVersion: z.literal(API_VERSION).default(API_VERSION).describe('Version of this file format.'),
    kind: z.literal(KIND).default(KIND).describe('Kind of document.'),
    metadata: z
      .strictObject({
        name: fields.clusterName.default('kubernetes').describe('Name of the cluster, used for files and kubeconfig contexts.'),
      })
      .prefault({})
      .describe('Cluster metadata.'),
    spec: spec.describe('Desired state of the cluster.'),
  })
  .describe('Slipway cluster file.');

/** The file after the schema: defaults applied, paths not yet resolved, hosts not yet merged with spec.ssh. */
export type ClusterFile = z.output<typeof clusterFileSchema>;
/** The cluster file as a user may write it. */
export type ClusterFileInput = z.input<typeof clusterFileSchema>;
