import * as z from 'zod';
import { API_VERSION } from '../base/api-version.ts';
import { ARTEFACT_NAMES, VERSIONED_ARTIFACTS } from './artefact-names.ts';
import { NOTICE_SECONDS, PROXY_MODES } from './cluster.ts';
import { COMPONENT_NAMES } from './component-names.ts';
import * as fields from './fields.ts';

export const KIND = 'Cluster';
export const DEFAULT_KUBERNETES_VERSION = '1.37.3';

export const DEFAULT_CLUSTER_DOMAIN = 'cluster.local';
/** Where scheduled backups lie when nobody says otherwise. */
export const LOCAL_BACKUPS = '/var/backups/slipway';

const sshFields = {
  user: fields.userName.optional().describe('Login user. Default: what ssh_config says, else your own user name.'),
  port: fields.port.optional().describe('Port of the SSH server. Default: what ssh_config says, else 22.'),
  identityFile: fields.path
    .optional()
    .describe(
      'Private key. Relative to the directory of this file; ~ is your home directory. Default: the keys of the agent, then ~/.ssh/id_*.',
    ),
  become: z
    .enum(['sudo', 'none'])
    .optional()
    .describe('How to become root: sudo, or none when the login user is root. Default: sudo (not used for the user root).'),
  hostKeys: z
    .enum(['strict', 'accept-new', 'off'])
    .optional()
    .describe(
      'strict refuses host keys that are not in known_hosts; accept-new records them; off does not check, and sends no password. A changed key is always refused unless off. Default: strict.',
    ),
  knownHosts: fields.path
    .optional()
    .describe('known_hosts file to use instead of ~/.ssh/known_hosts. Relative to the directory of this file; ~ is your home directory.'),
  jump: z
    .union([fields.jump, z.array(fields.jump)])
    .optional()
    .describe('Jump host [user@]host[:port], or a list of them from here outwards. Default: ProxyJump of ssh_config.'),
};

const ssh = z.strictObject(sshFields);

const taint = z.strictObject({
  key: fields.labelKey.describe('Key of the taint, with an optional prefix.'),
  value: fields.labelValue.default('').describe('Value of the taint.'),
  effect: z.enum(['NoSchedule', 'PreferNoSchedule', 'NoExecute']).describe('What happens to pods that do not tolerate the taint.'),
});

const host = z.strictObject({
  name: fields.nodeName
    .optional()
    .describe("Name of the node; must be the host's own hostname. Default: the hostname that the host reports."),
  address: fields.sshAddress.describe('IPv4 address or DNS name that SSH connects to.'),
  privateAddress: fields.privateAddress
    .optional()
    .describe(
      "IPv4 address for the cluster's own traffic (node address, etcd, API server, flannel). Default: address when it is an IPv4 address, else what the host reports, and from then on that one for as long as the host has it.",
    ),
  interface: fields.interfaceName
    .optional()
    .describe("Network interface for flannel. Default: the one on the way to the other nodes' private addresses."),
  roles: z
    .array(z.enum(['control-plane', 'etcd', 'worker']))
    .min(1)
    .default(['worker'])
    .describe(
      'control-plane, etcd, worker. A control-plane host takes ordinary pods only when it is a worker too. When no host has etcd, the control-plane hosts run it.',
    ),
  labels: z
    .record(fields.labelKey, fields.labelValue.describe('Value of the label.'))
    .default({})
    .describe('Labels of the node, kept up to date through the API.'),
  taints: z
    .array(z.union([taint, fields.taintText]))
    .default([])
    .describe('Taints of the node, as { key, value, effect } or key=value:Effect.'),
  ssh: ssh.prefault({}).describe('How to reach this host; what is missing comes from spec.ssh.'),
});

/** Where one artefact may come from; a bundle has all of them. */
const origin = [
  z.enum(['auto', 'release', 'go']),
  z.strictObject({
    mirror: fields.url.describe('URL of a mirror of the release files.'),
    user: fields.login.optional().describe('Whom it is asked as; the password or token is in SLIPWAY_MIRROR_PASSWORD.'),
    insecure: z
      .boolean()
      .default(false)
      .describe('Whether an http URL will do: whoever is on the way can change what Slipway has no digest of.'),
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
      'How long it may take your load balancer to notice that an API server is gone or back: an API server that restarts serves on for so long, and the next one waits as long for it.',
    ),
});

const network = z.strictObject({
  podCidr: fields.cidr.default('10.244.0.0/16').describe('Addresses for pods. Cannot be changed later.'),
  nodeCidrMaskSize: z
    .int()
    .min(16)
    .max(28)
    .default(24)
    .describe('Size of the part of podCidr that each node gets. 24 has room for 254 pods on a node.'),
  serviceCidr: fields.cidr.default('10.96.0.0/16').describe('Addresses for services, from /12 to /24. Cannot be changed later.'),
  nodeCidrs: z
    .array(fields.cidr)
    .default([])
    .describe(
      'Networks in which nodes live; firewall rules admit these networks. Default: the private networks of the hosts, up to /16, else their addresses.',
    ),
  clusterDomain: fields.domain.default(DEFAULT_CLUSTER_DOMAIN).describe('DNS domain of the services. Cannot be changed later.'),
  flannel: z
    .strictObject({
      backend: z
        .enum(['vxlan', 'host-gw', 'wireguard', 'udp'])
        .default('vxlan')
        .describe(
          'vxlan works on any network; host-gw is fastest but needs all nodes in one layer-2 network; wireguard encrypts; udp is slow, for old kernels on amd64 only.',
        ),
      store: z
        .enum(['kubernetes', 'etcd'])
        .default('kubernetes')
        .describe(
          'Where flannel keeps its leases: the Kubernetes API, or etcd, where it gets a user that may write its subnets only. Cannot be changed later.',
        ),
      mtu: z.int().min(576).max(9216).optional().describe("MTU of the pod network. Default: flannel derives it from the interface's."),
    })
    .prefault({})
    .describe('The pod network.'),
  proxy: z
    .strictObject({
      mode: z.enum(PROXY_MODES).default('iptables').describe('How kube-proxy programs services.'),
    })
    .prefault({})
    .describe('kube-proxy.'),
  forwarding: z
    .enum(['scoped', 'accept'])
    .default('scoped')
    .describe(
      'scoped lets only pod traffic through a host whose FORWARD policy is DROP; accept sets the policy of the whole host to ACCEPT.',
    ),
  metadataAccess: z
    .boolean()
    .default(false)
    .describe(
      "Whether pods reach a cloud's metadata address (169.254.169.254), which gives the machine's own credentials to whoever asks. Its name server they always reach.",
    ),
});

// More are refused by CoreDNS.
const nameServers = z.array(fields.nameServer).max(15);

const coredns = z.strictObject({
  stubDomains: z
    .record(fields.domain, nameServers.min(1).describe('Name servers of the domain.'))
    .default({})
    .describe('Domains that name servers of their own know, such as { corp.example.com: [10.0.0.53] }.'),
  forwarders: nameServers
    .default([])
    .describe('Name servers for all other names outside of the cluster. Default: those of the node that CoreDNS runs on.'),
  replicas: z.int().min(1).optional().describe('How many pods. Default: 2, and 1 on a single node.'),
  nodeLocalCache: z
    .union([z.boolean(), z.literal('retiring')])
    .default(false)
    .describe(
      'Whether every node keeps what CoreDNS has answered to its pods, and answers them itself. From true to false by way of retiring: it still runs, and new pods do not ask it.',
    ),
  corefile: z
    .union([fields.corefile, z.strictObject({ file: fields.path.describe('File with the text. Relative to the directory of this file.') })])
    .optional()
    .describe('The whole configuration of CoreDNS instead of ours, as text or { file: PATH }.'),
});

const s3 = z.strictObject({
  endpoint: fields.s3Endpoint.describe(
    'URL of the service, such as https://s3.eu-central-1.amazonaws.com or https://minio.example.com:9000.',
  ),
  bucket: fields.bucket.describe('Name of the bucket. It must be there.'),
  prefix: fields.objectPrefix.default('').describe('Folder in the bucket. Default: none.'),
  region: fields.region
    .default('us-east-1')
    .describe('Region that requests are signed for. MinIO and Ceph have the default unless somebody gave them another.'),
  credentialsFile: fields.path.describe(
    'File with the access key, as aws configure writes it: that of [default] is taken, and kept on the hosts of etcd for root alone. Relative to the directory of this file.',
  ),
  caFile: fields.path
    .optional()
    .describe(
      'Authority that signed the certificate of the service, in PEM. Relative to the directory of this file. Default: those that the hosts trust.',
    ),
  pathStyle: z
    .boolean()
    .default(true)
    .describe('Whether the bucket stands in the path of URLs, which all services understand, or else before the name of the server.'),
});

const spec = z.strictObject({
  kubernetes: z
    .strictObject({
      version: fields.version.default(DEFAULT_KUBERNETES_VERSION).describe('Kubernetes version, in full: any patch of a supported minor.'),
    })
    .prefault({})
    .describe('Which Kubernetes.'),
  ssh: ssh.prefault({}).describe('How to reach the hosts; a host can override each field.'),
  hosts: z.array(host).min(1).describe('The hosts of the cluster.'),
  network: network.prefault({}).describe('Pod, service and node networks.'),
  runtime: z
    .strictObject({
      kind: z.enum(['containerd']).default('containerd').describe('Container runtime.'),
      registryMirrors: z
        .array(
          z.strictObject({
            registry: fields.registry.describe('Registry that is mirrored, such as docker.io.'),
            endpoints: z.array(fields.url).min(1).describe('URLs of the mirrors, tried in this order before the registry itself.'),
          }),
        )
        .default([])
        .describe('Mirrors that the nodes ask first.'),
    })
    .prefault({})
    .describe('The container runtime.'),
  api: z
    .strictObject({
      endpoint: z
        .union([z.literal('node-local'), endpoint])
        .default('node-local')
        .describe(
          'How nodes reach the API: node-local runs a small load balancer on every node; { host, port } names a load balancer of your own.',
        ),
      certSANs: z.array(fields.certificateName).default([]).describe("More DNS names and IPv4 addresses for the API server's certificate."),
    })
    .prefault({})
    .describe('The Kubernetes API.'),
  artifacts: z
    .strictObject({
      source: z
        .union([
          ...origin,
          z.strictObject({
            bundle: fields.path.describe('Bundle file made by slipway bundle create. Relative to the directory of this file.'),
          }),
        ])
        .default('auto')
        .describe('Where the binaries come from: auto | release | { mirror: URL } | { bundle: FILE } | go.'),
      overrides: z
        .partialRecord(
          z.enum(ARTEFACT_NAMES),
          z.union([...origin]).describe(`auto | release | { mirror: URL } | go, for one of ${ARTEFACT_NAMES.join(', ')}.`),
        )
        .default({})
        .describe('Artefacts that come from elsewhere than the others, such as { containerd: { mirror: URL } }.'),
      versions: z
        .partialRecord(
          z.enum(VERSIONED_ARTIFACTS),
          fields.componentVersion.describe(`Version of one of ${VERSIONED_ARTIFACTS.join(', ')}.`),
        )
        .optional()
        .describe(
          'Versions to install instead of the defaults, such as { containerd: 2.4.4 }. Each must be in the range that Slipway supports.',
        ),
      verifySignatures: z
        .boolean()
        .default(false)
        .describe('Whether binaries of Kubernetes that are downloaded must have its signature. Needs cosign on this machine.'),
    })
    .prefault({})
    .describe('The binaries and images.'),
  addons: z
    .strictObject({
      coredns: z.union([z.boolean(), coredns]).default(true).describe('DNS for services; a mapping sets how it answers.'),
      metricsServer: z.boolean().default(false).describe('Metrics for kubectl top and autoscaling.'),
      manifests: z
        .array(fields.path)
        .default([])
        .describe(
          'Manifests of your own to apply, as files or directories, which are read recursively. Relative to the directory of this file.',
        ),
    })
    .prefault({})
    .describe('What runs on top.'),
  components: z
    .partialRecord(
      z.enum(COMPONENT_NAMES),
      z
        .strictObject({
          args: z
            .record(fields.flagName, fields.flagValue)
            .default({})
            .describe('Flags without their dashes, such as { v: 4 }; checked against the flags that the component itself prints.'),
        })
        .describe(`One of ${COMPONENT_NAMES.join(', ')}.`),
    )
    .default({})
    .describe('Extra flags, by component.'),
  backup: z
    .strictObject({
      schedule: fields.calendar
        .default('daily')
        .describe('When, as OnCalendar of systemd: daily, 04:30, Mon..Fri 22:00, or *-*-* 00/6:00 for every six hours.'),
      recipients: z
        .array(fields.recipient)
        .min(1)
        .describe('Public keys of age, one for each private key that is to open the backups: age-keygen makes a pair.'),
      to: z
        .array(z.union([fields.hostDirectory, z.strictObject({ s3: s3.describe('A bucket of an S3 service.') })]))
        .min(1)
        .default([LOCAL_BACKUPS])
        .describe(
          `Directories on the hosts of etcd, such as one on an NFS mount, and buckets as { s3: ... }; each gets every backup. They must be there: only ${LOCAL_BACKUPS} is made.`,
        ),
      keep: z.int().min(1).default(7).describe('How many of the scheduled backups stay in each of these places.'),
    })
    .optional()
    .describe('Backups that the hosts make by themselves. Default: none.'),
  rollout: z
    .strictObject({
      maxUnavailable: z
        .union([z.int().min(1), fields.percentage])
        .default('10%')
        .describe(
          'How many nodes may be away at once while what runs on them changes, as a number or a percentage of all nodes (at least one). The first batch is a single node.',
        ),
      timeoutSeconds: z
        .int()
        .min(30)
        .default(180)
        .describe('How long what was started on a host may take until it serves. A change that takes longer is put back.'),
    })
    .prefault({})
    .describe('How changes reach hosts that serve.'),
  pki: z
    .strictObject({
      certificateDays: z
        .int()
        .min(60)
        .max(3650)
        .optional()
        .describe(
          'The longest lifetime of certificates between components, for policies that demand one. Every upgrade then renews them, and status fails 30 days before one expires. Default: they last as long as their CA.',
        ),
    })
    .prefault({})
    .describe('Certificates between components.'),
  hardening: z
    .strictObject({
      privateUnits: z
        .boolean()
        .default(false)
        .describe(
          'The unit files of etcd, the control plane and the kubelet get mode 0600, which the CIS benchmark scores. They hold no secret, and systemd warns of that mode at each reload.',
        ),
    })
    .prefault({})
    .describe('What an audit may ask for beyond the defaults.'),
});

/** The cluster file, version 1: the one source of types, defaults, documentation and the JSON Schema. */
export const clusterFileSchema = z
  .strictObject({
    apiVersion: z.literal(API_VERSION).default(API_VERSION).describe('Version of this file format.'),
    kind: z.literal(KIND).default(KIND).describe('Kind of this file.'),
    metadata: z
      .strictObject({
        name: fields.clusterName.default('kubernetes').describe('Name of the cluster, used for files and kubeconfig contexts.'),
      })
      .prefault({})
      .describe('About the cluster.'),
    spec: spec.describe('What the cluster should be.'),
  })
  .describe('The cluster file of Slipway.');

/** The file after the schema: defaults applied, paths not yet resolved, hosts not yet merged with spec.ssh. */
export type ClusterFile = z.output<typeof clusterFileSchema>;
/** What a person may write. */
export type ClusterFileInput = z.input<typeof clusterFileSchema>;
