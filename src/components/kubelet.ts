import semver from 'semver';
import { sh, type Shell } from '../base/quote.ts';
import { BEHIND_STUB, RESOLV_CONF } from '../base/resolver.ts';
import { hasDnsCache, STATIC_PODS } from '../config/dns-cache.ts';
import { isOff } from '../config/flags.ts';
import { podAddresses } from '../config/rules/network.ts';
import type { Component } from './component.ts';
import { cgroupDriver, containerdPlace } from './containerd.ts';
import { DNS_CACHE, nameServers } from './dns-cache.ts';
import { clientCertificate, kubeconfig } from './kubernetes-client.ts';
import { oomScore, reservedFor } from './resources.ts';
import { BIN, isControlPlane, isNode, nodeAddress, nodeApiServer, nodeTaints, PKI, tlsCipherSuites, UNITS } from './topology.ts';

/** Renewed by the kubelet itself: certificate and key of `system:node:NAME`. */
export const KUBELET_IDENTITY = '/var/lib/kubelet/pki/kubelet-client-current.pem';
export const KUBELET_KUBECONFIG = '/etc/kubernetes/kubelet.conf';
export const KUBELET_CONFIG = '/var/lib/kubelet/config.yaml';
/** A link to the log of each container. */
export const LOG_LINKS = '/var/log/containers';

const DROP_INS = '/var/lib/kubelet/config.d';
/**
 * A new certificate is read by the kubelet itself, and written at once. Its configuration names the authority: so one of another authority comes in the node's turn,
 * when the API servers trust it.
 */
const SERVING_AUTHORITY = 'kubelet-server';
/** Before, it shows the new one only to clients that ask for a name, and API servers ask for its address (kubernetes, ListenAndServeTLS in pkg/kubelet/server/server.go). */
const SERVES_RENEWED = '1.36.3';
const LOGIND = '/etc/systemd/logind.conf.d';
/** The last name counts, and unattended-upgrades has a file that allows 30 s: https://github.com/kubernetes/kubernetes/issues/102818 */
const LOGIND_FILE = `${LOGIND}/zz-slipway.conf`;

/** Its own default. */
const MOST_PODS = 110;

/** Seconds that pods have when the host goes down: all of it, and the last part for those that the cluster cannot be without. Ordinary ones get the 30 that most ask for. */
const SHUTDOWN = { all: 60, critical: 15 };

/**
 * cAdvisor, which is in the kubelet, asks the containerd in the usual place whose a container is. Where that is somebody else's, a flag tells it of ours;
 * from this version on there is no such flag, and the runtime measures the pods instead.
 *
 * @see https://kubernetes.io/docs/reference/instrumentation/cri-pod-container-metrics/
 */
const NO_CADVISOR_FLAGS = '1.37.0';

/** Per cent of the disk: from where on images that nobody uses are deleted, and down to where. */
const IMAGE_GC = { high: 80, low: 75 };

/** Settings of ours with which it would not start beside some flags of the user's (kubernetes, pkg/kubelet/apis/config/validation). */
function givingWayTo(args: Readonly<Record<string, string>>): Record<string, unknown> {
  const high = Number(args['image-gc-high-threshold'] ?? IMAGE_GC.high);
  const low = Number(args['image-gc-low-threshold'] ?? IMAGE_GC.low);
  const gap = IMAGE_GC.high - IMAGE_GC.low;
  const graceful = /\bGracefulNodeShutdown *= *(\w+)/.exec(args['feature-gates'] ?? '')?.[1];
  return {
    // The one that a flag names is overridden by it.
    imageGc: low < high ? IMAGE_GC : { high: Math.min(100, low + gap), low: Math.max(0, high - gap) },
    parallelPulls: isOff(args['serialize-image-pulls'] ?? 'false'),
    shutdown: isOff(graceful) ? undefined : SHUTDOWN,
  };
}

/** By manager, shell text that sets `now` to what its checkpoint shares out. Another kernel leaves some pages more or fewer (kubernetes, issue 131253). */
const sharedOut = (args: Readonly<Record<string, string>>): Record<string, Shell> => ({
  cpu: 'now=$(cat /sys/devices/system/cpu/online)',
  memory: sh`now=$(grep -h -e MemTotal -e HugePages_Total /sys/devices/system/node/node*/meminfo; echo ${args['reserved-memory'] ?? ''})`,
});

/**
 * The kubelet ends at a checkpoint of another policy or machine. Without the flag the policy may be that of somebody's drop-in, whose checkpoint is valid: so
 * a mark tells that it was a flag's, and of which machine.
 *
 * @see https://kubernetes.io/docs/tasks/administer-cluster/cpu-management-policies/#changing-the-cpu-manager-policy
 */
const forgetOtherCheckpoints = (args: Readonly<Record<string, string>>): Shell[] =>
  Object.entries(sharedOut(args)).map(([manager, machine]) => {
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
 * Pods get the name servers of the file that was right when the host was read, unless systemd-resolved has come or gone since, as with a new release of the
 * system: no pod starts without the file, and CoreDNS would ask itself at the address of the stub.
 */
function linkResolver(found: string): Shell {
  const isStub = '$1 == "nameserver" { if ($2 ~ /^127[.]0[.]0[.]5[34]$/) stub = 1; else other = 1 } END { exit !stub || other }';
  return [
    sh`file=${found}`,
    sh`if awk ${isStub} ${RESOLV_CONF}; then [ ! -e ${BEHIND_STUB} ] || file=${BEHIND_STUB}`,
    sh`elif [ ! -e "$file" ] && [ -e ${RESOLV_CONF} ]; then file=${RESOLV_CONF}; fi`,
    sh`ln -sfn "$file" ${RESOLVER_LINK}`,
  ].join('; ');
}

export const kubelet: Component = {
  name: 'kubelet',
  summary: 'The agent that runs a node’s pods.',
  runsOn: isNode,
  rollout: 'batches',
  ownedPaths: [KUBELET_CONFIG, DROP_INS, `${UNITS}/kubelet.service`, LOGIND_FILE],
  sharedPaths: ['/var/lib/kubelet'],
  leaves: { chains: ['KUBE'], data: ['/var/lib/kubelet', '/var/log/pods'], mounts: ['/var/lib/kubelet/*'] },
  declare({ cluster, host, facts, versions }) {
    const runtime = containerdPlace(facts);
    const args = cluster.components['kubelet']?.args ?? {};
    const cached = hasDnsCache(cluster);
    const identity = { name: 'kubelet', user: `system:node:${host.name}`, groups: ['system:nodes'], server: nodeApiServer(cluster) };
    return {
      artefacts: ['kubelet'],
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
              servingAuthority: SERVING_AUTHORITY,
              cipherSuites: tlsCipherSuites,
              clusterDomain: cluster.network.clusterDomain,
              nameServers: nameServers(cluster),
              staticPods: cached ? STATIC_PODS : undefined,
              address: nodeAddress(host),
              cgroupDriver: cgroupDriver(facts),
              cgroupV1: facts.kernelFeatures.cgroup === 1,
              statsFromRuntime: facts.containerdBeside && semver.gte(versions.kubelet, NO_CADVISOR_FLAGS),
              resolvConf: RESOLVER_LINK,
              maxPods: Math.min(MOST_PODS, podAddresses(cluster.network)),
              reserved: reservedFor(facts, { controlPlane: isControlPlane(host) }),
              ...givingWayTo(args),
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
          // Only a node that registers has them from here, before its first pod; later they change through the API.
          reloaded: true,
          from: { template: 'kubelet/taints.conf.hbs', data: { taints: nodeTaints(host) } },
        },
      ],
      certificates: [
        // The first identity; from then on the kubelet rotates it under /var/lib/kubelet/pki.
        { ...clientCertificate(identity), authority: 'kubelet-client' },
        {
          name: 'kubelet-server',
          authority: SERVING_AUTHORITY,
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
        // The last one where logind has not read ours in time.
        creates: ['/var/log/pods', LOG_LINKS, '/usr/libexec/kubernetes', `${LOGIND}/99-kubelet.conf`],
        data: {
          binary: `${BIN}/kubelet`,
          node: host.name,
          dnsCache: cached ? DNS_CACHE : undefined,
          path: `${BIN}:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin`,
          runtime: runtime.unit,
          oomScore: oomScore(facts, 'runtime'),
          given: `${PKI}/${identity.name}.crt`,
          renewed: KUBELET_IDENTITY,
          allRenewed: KUBELET_IDENTITY.replace('current', '*'),
          forgetOtherCheckpoints: forgetOtherCheckpoints(args),
          linkResolver: linkResolver(facts.resolvConf.path),
        },
        restartOnRenewal: semver.lt(versions.kubelet, SERVES_RENEWED) ? ['kubelet-server'] : [],
        // Of another signer it needs another identity.
        reads: ['authority:kubernetes', 'signer:kubelet-client'],
        flags: [
          { name: 'config', value: KUBELET_CONFIG },
          { name: 'config-dir', value: DROP_INS },
          { name: 'kubeconfig', value: KUBELET_KUBECONFIG },
          { name: 'node-ip', value: nodeAddress(host) },
          ...(facts.containerdBeside ? [{ name: 'containerd', value: runtime.socket, until: NO_CADVISOR_FLAGS }] : []),
        ],
      },
      ports: [
        {
          port: 10250,
          pods: true,
          protocol: 'tcp',
          // metrics-server asks every kubelet, from whatever node it runs on.
          from: cluster.addons.metricsServer ? 'nodes' : 'control-plane',
          purpose: 'kubelet API: logs, exec, metrics',
        },
        { port: 10248, protocol: 'tcp', from: 'local', purpose: 'kubelet health' },
      ],
      health: { scheme: 'http', port: 10248, path: '/healthz' },
    };
  },
};
