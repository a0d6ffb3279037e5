import semver from 'semver';
import { sh, type Shell } from '../base/quote.ts';
import { UPSTREAM_RESOLV_CONF, RESOLV_CONF } from '../base/resolver.ts';
import { hasDnsCache, STATIC_PODS } from '../config/dns-cache.ts';
import { isOff } from '../config/flags.ts';
import { podAddresses } from '../config/rules/network.ts';
import type { Component } from './component.ts';
import { DNS_CACHE, nameServers } from './dns-cache.ts';
import { clientCertificate, kubeconfig } from './kubernetes-client.ts';
import { oomScore, reservedFor } from './resources.ts';
import { BIN, isControlPlane, isNode, nodeAddress, nodeApiServer, nodeTaints, PKI, tlsCipherSuites, UNITS } from './topology.ts';

/** Renewed by the kubelet itself: certificate and key of `system:node:NAME`. */
export const KUBELET_IDENTITY = '/var/lib/kubelet/pki/kubelet-client-current.pem';
export const KUBELET_KUBECONFIG = '/etc/kubernetes/kubelet.conf';
export const KUBELET_CONFIG = '/var/lib/kubelet/config.yaml';
/** Contains a link to each container's log. */
export const LOG_LINKS = '/var/log/containers';

const DROP_INS = '/var/lib/kubelet/config.d';
/**
 * A renewed serving certificate is written at once, and the kubelet reloads it. The configuration names the CA, so that a certificate from
 * a different CA is only installed during the node's rolling update, when the API servers trust that CA.
 */
const SERVING_CA = 'kubelet-server';
/**
 * Older kubelets present a renewed certificate only to clients that send a server name, and API servers connect by address (kubernetes,
 * ListenAndServeTLS in pkg/kubelet/server/server.go).
 */
const SERVES_RENEWED = '1.36.3';
const LOGIND = '/etc/systemd/logind.conf.d';
/**
 * The last file by name wins, and unattended-upgrades has one that allows only 30 s: https://github.com/kubernetes/kubernetes/issues/102818
 */
const LOGIND_FILE = `${LOGIND}/zz-slipway.conf`;

/** The kubelet's default for maxPods. */
const DEFAULT_MAX_PODS = 110;

/**
 * Graceful node shutdown, in seconds: the total, and the final part that is reserved for critical pods. Ordinary pods get the 30 seconds
 * that most of them request.
 */
const SHUTDOWN = { all: 60, critical: 15 };

/**
 * cAdvisor, which is part of the kubelet, queries the runtime at its default socket unless a flag names another. From this version on there
 * is no such flag, and the runtime measures the pods instead.
 * @see https://kubernetes.io/docs/reference/instrumentation/cri-pod-container-metrics/
 */
const NO_CADVISOR_FLAGS = '1.37.0';

/** Disk usage in percent at which garbage collection of unused images starts, and at which it stops. */
const IMAGE_GC = { high: 80, low: 75 };

/**
 * Adjusts the settings that conflict with custom flags and would keep the kubelet from starting (kubernetes,
 * pkg/kubelet/apis/config/validation).
 */
function settingsCompatibleWith(args: Readonly<Record<string, string>>): Record<string, unknown> {
  const high = Number(args['image-gc-high-threshold'] ?? IMAGE_GC.high);
  const low = Number(args['image-gc-low-threshold'] ?? IMAGE_GC.low);
  const gap = IMAGE_GC.high - IMAGE_GC.low;
  const graceful = /\bGracefulNodeShutdown *= *(\w+)/.exec(args['feature-gates'] ?? '')?.[1];
  return {
    // The flag overrides its own threshold, so only the other one matters.
    imageGc: low < high ? IMAGE_GC : { high: Math.min(100, low + gap), low: Math.max(0, high - gap) },
    parallelPulls: isOff(args['serialize-image-pulls'] ?? 'false'),
    shutdown: isOff(graceful) ? undefined : SHUTDOWN,
  };
}

/**
 * For each resource manager, shell text that sets `now` to the resources that its checkpoint allocates. The memory total changes by a few
 * pages with the kernel (kubernetes, issue 131253).
 */
const managedResources = (args: Readonly<Record<string, string>>): Record<string, Shell> => ({
  cpu: 'now=$(cat /sys/devices/system/cpu/online)',
  memory: sh`now=$(grep -h -e MemTotal -e HugePages_Total /sys/devices/system/node/node*/meminfo; echo ${args['reserved-memory'] ?? ''})`,
});

/**
 * The kubelet exits if a checkpoint is from a different policy or machine. Without the flag, the policy may come from a custom drop-in,
 * whose checkpoint is valid. So a marker file records that a flag set the policy, and the machine's resources at the time.
 * @see https://kubernetes.io/docs/tasks/administer-cluster/cpu-management-policies/#changing-the-cpu-manager-policy
 */
const forgetOtherCheckpoints = (args: Readonly<Record<string, string>>): Shell[] =>
  Object.entries(managedResources(args)).map(([manager, machine]) => {
    const policy = args[`${manager}-manager-policy`];
    const checkpoint = `/var/lib/kubelet/${manager}_manager_state`;
    const mark = `${checkpoint}.by-flag`;
    if (policy === undefined) return sh`[ ! -e ${mark} ] || rm -f ${checkpoint} ${mark}`;
    return [
      machine,
      sh`grep -qs ${`policyName[^[:alpha:]]*${policy}`} ${checkpoint} || rm -f ${checkpoint}`,
      sh`[ ! -s ${mark} ] || [ "$(cat ${mark})" = "$now" ] || rm -f ${checkpoint}`,
      sh`echo "$now" >${mark}`,
    ].join('; ');
  });

const RESOLVER_LINK = '/run/slipway-kubelet/resolv.conf';

/**
 * Pods use the resolver file that was found when the host was read, unless systemd-resolved has been enabled or removed since, for example
 * by an operating system upgrade. No pod starts if the file is missing, and CoreDNS would query itself at the stub address.
 */
function linkResolver(found: string): Shell {
  const isStub = '$1 == "nameserver" { if ($2 ~ /^127[.]0[.]0[.]5[34]$/) stub = 1; else other = 1 } END { exit !stub || other }';
  return [
    sh`file=${found}`,
    sh`if awk ${isStub} ${RESOLV_CONF}; then [ ! -e ${UPSTREAM_RESOLV_CONF} ] || file=${UPSTREAM_RESOLV_CONF}`,
    sh`elif [ ! -e "$file" ] && [ -e ${RESOLV_CONF} ]; then file=${RESOLV_CONF}; fi`,
    sh`ln -sfn "$file" ${RESOLVER_LINK}`,
  ].join('; ');
}

export const kubelet: Component = {
  name: 'kubelet',
  summary: 'The agent that runs a node’s pods.',
  runsOn: isNode,
  rollout: 'batches',
  // Every pod needs the first. The smoke test runs the second, even in a cluster without CoreDNS.
  images: ['image-pause', 'image-coredns'],
  ownedPaths: [KUBELET_CONFIG, DROP_INS, `${UNITS}/kubelet.service`, LOGIND_FILE],
  sharedPaths: ['/var/lib/kubelet'],
  leaves: { chains: ['KUBE'], data: ['/var/lib/kubelet', '/var/log/pods'], mounts: ['/var/lib/kubelet/*'] },
  declare({ cluster, host, facts, versions, runtime }) {
    const args = cluster.components['kubelet']?.args ?? {};
    const cached = hasDnsCache(cluster);
    const identity = { name: 'kubelet', user: `system:node:${host.name}`, groups: ['system:nodes'], server: nodeApiServer(cluster) };
    return {
      artifacts: ['kubelet'],
      directories: [
        { path: '/var/lib/kubelet', mode: '0700' },
        { path: DROP_INS, mode: '0700' },
      ],
      files: [
        kubeconfig(identity),
        {
          path: KUBELET_CONFIG,
          from: {
            template: 'kubelet/config.yaml.hbs',
            data: {
              endpoint: `unix://${runtime.socket}`,
              authority: `${PKI}/ca.crt`,
              certificate: `${PKI}/kubelet-server.crt`,
              key: `${PKI}/kubelet-server.key`,
              servingAuthority: SERVING_CA,
              cipherSuites: tlsCipherSuites,
              clusterDomain: cluster.network.clusterDomain,
              nameServers: nameServers(cluster),
              staticPods: cached ? STATIC_PODS : undefined,
              address: nodeAddress(host),
              cgroupDriver: runtime.cgroupDriver,
              cgroupV1: facts.kernelFeatures.cgroup === 1,
              statsFromRuntime: runtime.cadvisorFlag !== undefined && semver.gte(versions.kubelet, NO_CADVISOR_FLAGS),
              resolvConf: RESOLVER_LINK,
              maxPods: Math.min(DEFAULT_MAX_PODS, podAddresses(cluster.network)),
              reserved: reservedFor(facts, { controlPlane: isControlPlane(host) }),
              ...settingsCompatibleWith(args),
            },
          },
        },
        {
          path: LOGIND_FILE,
          from: { template: 'kubelet/logind.conf.hbs', data: { seconds: SHUTDOWN.all } },
          mode: '0644',
        },
        {
          path: `${DROP_INS}/10-taints.conf`,
          // Applies only when the node registers, before its first pod. Later changes go through the API.
          reloaded: true,
          from: { template: 'kubelet/taints.conf.hbs', data: { taints: nodeTaints(host) } },
        },
      ],
      certificates: [
        // The initial client certificate. The kubelet then rotates it under /var/lib/kubelet/pki.
        { ...clientCertificate(identity), authority: 'kubelet-client' },
        {
          name: 'kubelet-server',
          authority: SERVING_CA,
          commonName: `system:node:${host.name}`,
          organizations: ['system:nodes'],
          usages: ['server'],
          dnsNames: [host.name],
          ipAddresses: [nodeAddress(host)],
          certificatePath: `${PKI}/kubelet-server.crt`,
          keyPath: `${PKI}/kubelet-server.key`,
          owner: 'root:root',
        },
      ],
      unit: {
        name: 'kubelet.service',
        path: `${UNITS}/kubelet.service`,
        scored: true,
        template: 'kubelet/kubelet.service.hbs',
        // The kubelet writes the last one if logind has not read Slipway's file in time.
        creates: ['/var/log/pods', LOG_LINKS, '/usr/libexec/kubernetes', `${LOGIND}/99-kubelet.conf`],
        data: {
          binary: `${BIN}/kubelet`,
          node: host.name,
          dnsCache: cached ? DNS_CACHE : undefined,
          path: `${BIN}:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin`,
          runtime: runtime.unit ?? '',
          oomScore: oomScore(facts, 'runtime'),
          given: `${PKI}/${identity.name}.crt`,
          renewed: KUBELET_IDENTITY,
          allRenewed: KUBELET_IDENTITY.replace('current', '*'),
          forgetOtherCheckpoints: forgetOtherCheckpoints(args),
          linkResolver: linkResolver(facts.resolvConf.path),
        },
        restartOnRenewal: semver.lt(versions.kubelet, SERVES_RENEWED) ? ['kubelet-server'] : [],
        // A new signing CA requires a new client certificate.
        reads: ['authority:kubernetes', 'signer:kubelet-client'],
        flags: [
          { name: 'config', value: KUBELET_CONFIG },
          { name: 'config-dir', value: DROP_INS },
          { name: 'kubeconfig', value: KUBELET_KUBECONFIG },
          { name: 'node-ip', value: nodeAddress(host) },
          ...(runtime.cadvisorFlag ? [{ name: runtime.cadvisorFlag, value: runtime.socket, until: NO_CADVISOR_FLAGS }] : []),
        ],
      },
      ports: [
        {
          port: 10250,
          pods: true,
          protocol: 'tcp',
          // metrics-server scrapes every kubelet, and may run on any node.
          from: cluster.addons.metricsServer ? 'nodes' : 'control-plane',
          purpose: 'kubelet API: logs, exec, metrics',
        },
        { port: 10248, protocol: 'tcp', from: 'local', purpose: 'kubelet health' },
      ],
      health: { scheme: 'http', port: 10248, path: '/healthz' },
    };
  },
};
