import { expect } from '@jest/globals';
import { pinnedImageTag } from '../../src/artifacts/catalog.ts';
import { CNI_PLUGINS } from '../../src/components/cni.ts';
import { CTR } from '../../src/providers/runtime/containerd/containerd.ts';
import { LOCAL_ETCDCTL } from '../../src/components/etcd.ts';
import { KUBECTL, UNITS } from '../../src/components/topology.ts';
import type { Answer } from '../../src/checks/verify/index.ts';
import type { VerifyReport } from '../../src/verbs/verify.ts';
import type { TestLab } from './lab.ts';

export async function verify(
  lab: TestLab,
  ...options: string[]
): Promise<{ exitCode: number; report: VerifyReport; failed: Record<string, Answer> }> {
  const { exitCode, stdout, stderr } = await lab.slipway('verify', '-o', 'json', ...options);
  if (!stdout.startsWith('{')) throw new Error(`verify printed no report: ${stderr}`);
  const report = JSON.parse(stdout) as VerifyReport;
  return {
    exitCode,
    report,
    failed: Object.fromEntries(report.checks.filter(({ ok }) => ok === 'fail').map((check) => [check.id, check])),
  };
}

export interface Breakage {
  name: string;
  host: string;
  /** Only `verify --deep` looks. */
  deep?: boolean;
  breaks: string;
  repairs: string;
  /** The checks that fail, each with what its message must say. */
  named: Readonly<Record<string, RegExp>>;
  evidence?: RegExp;
}

/** Shell text that gives etcd another quota. */
export const quota = (bytes: string): string =>
  `sed -i "s/--quota-backend-bytes=[0-9]*/--quota-backend-bytes=${bytes}/" /usr/lib/systemd/system/etcd.service; systemctl daemon-reload; systemctl restart etcd`;

const apiServer = (change: string, file: string): string =>
  `sed -i '${change}' ${file}; systemctl daemon-reload; systemctl restart kube-apiserver; until ${KUBECTL} get --raw /readyz >/dev/null 2>&1; do sleep 0.2; done`;

/** What verify must notice, on a lab of one control plane and two workers. */
export const breakages: readonly Breakage[] = [
  {
    name: 'a kubelet that was stopped',
    host: 'w-1',
    breaks: 'systemctl stop kubelet',
    repairs: 'systemctl start kubelet',
    named: { units: /^w-1: kubelet\.service is inactive$/, kubelet: /^w-1: /, pods: /^w-1: / },
    evidence: /Stopped kubelet\.service/,
  },
  {
    name: 'a flanneld that was stopped',
    host: 'w-1',
    breaks: 'systemctl stop flanneld',
    repairs: 'systemctl start flanneld',
    named: { units: /^w-1: flanneld\.service is inactive$/ },
  },
  {
    name: 'a forwarding chain that was flushed on a host that drops',
    host: 'w-1',
    // Held still: it would put the chain in place again before the pods are tried.
    breaks: 'systemctl kill -s STOP slipway-forwarding; iptables -w -F SLIPWAY-FORWARD; iptables -w -P FORWARD DROP',
    repairs: 'systemctl restart slipway-forwarding; iptables -w -P FORWARD ACCEPT',
    named: {
      forwarding: /^w-1: the chain SLIPWAY-FORWARD does not accept traffic from pods and to pods, and the policy of FORWARD is DROP/,
      'pod-network': /^w-1: pods here and pods on other nodes do not reach each other$/,
    },
  },
  {
    // Not ip_forward: the bridge plugin sets that again for the next pod, which is one of the verification.
    name: 'a kernel that shows its firewall no packet of a bridge',
    host: 'w-1',
    breaks: 'sysctl -qw net.bridge.bridge-nf-call-iptables=0',
    repairs: 'sysctl -qw net.bridge.bridge-nf-call-iptables=1',
    named: { forwarding: /^w-1: net.bridge.bridge-nf-call-iptables is 0, so its pods do not reach each other through Services/ },
  },
  {
    name: 'a network that loses large packets',
    host: 'w-1',
    breaks: 'iptables -w -I INPUT -p udp --dport 8472 -m length --length 1300:65535 -j DROP',
    repairs: 'iptables -w -D INPUT -p udp --dport 8472 -m length --length 1300:65535 -j DROP',
    named: { 'packet-size': /small packets reach the pod on w-1, large ones do not/ },
  },
  {
    name: 'an etcd whose data are gone, as when their disk is not mounted',
    host: 'cp-1',
    breaks: 'systemctl stop kube-apiserver etcd; mv /var/lib/etcd/member /root/; systemctl start --no-block etcd',
    // It starts by itself.
    repairs: `mv /root/member /var/lib/etcd/; systemctl restart kube-apiserver kube-scheduler kube-controller-manager; until ${KUBECTL} get --raw /readyz >/dev/null 2>&1; do sleep 0.2; done`,
    named: { units: /cp-1: etcd\.service does not become ready/ },
    evidence: /has lost its etcd data/,
  },
  {
    name: 'an audit log that was deleted',
    host: 'cp-1',
    breaks: 'mv /var/log/kubernetes/audit.log /var/log/kubernetes/away',
    repairs: 'mv /var/log/kubernetes/away /var/log/kubernetes/audit.log',
    named: { 'audit-log': /^cp-1: the audit log \S+ is gone$/ },
  },
  {
    name: 'a scheduler that was stopped',
    host: 'cp-1',
    breaks: 'systemctl stop kube-scheduler',
    repairs: 'systemctl start kube-scheduler',
    named: {
      units: /^cp-1: kube-scheduler\.service is inactive$/,
      scheduler: /cp-1: .*kube-scheduler has no leader/,
      scheduling: /the pod of a Deployment is not scheduled/,
    },
  },
  {
    name: 'a daemon that ends again and again, with its own words',
    host: 'w-2',
    breaks:
      'sed -i "s/--proxy-mode=[a-z]*/--proxy-mode=nonsense/" /etc/systemd/system/kube-proxy.service; systemctl daemon-reload; systemctl restart kube-proxy',
    repairs:
      'sed -i "s/--proxy-mode=[a-z]*/--proxy-mode=iptables/" /etc/systemd/system/kube-proxy.service; systemctl daemon-reload; systemctl restart kube-proxy',
    named: { units: /^w-2: kube-proxy\.service (?:keeps restarting|does not become ready)/, 'kube-proxy': /^w-2: /, services: /^w-2: / },
    evidence: /command failed.*nonsense/,
  },
  {
    name: 'pods whose packets leave with addresses that nobody outside knows',
    host: 'w-1',
    deep: true,
    breaks: 'iptables -w -t nat -I POSTROUTING -s 10.244.0.0/16 ! -d 10.244.0.0/16 -j ACCEPT',
    repairs: 'iptables -w -t nat -D POSTROUTING -s 10.244.0.0/16 ! -d 10.244.0.0/16 -j ACCEPT',
    named: { outside: /^w-1: a pod here does not reach [\d.]+, the name server of its node$/ },
  },
  {
    name: 'ports of a node that lead to no pod',
    host: 'w-2',
    deep: true,
    breaks: 'iptables -w -t nat -I PREROUTING -p tcp --dport 20000:20100 -j ACCEPT',
    repairs: 'iptables -w -t nat -D PREROUTING -p tcp --dport 20000:20100 -j ACCEPT',
    named: { 'host-port': /^w-2: a pod's hostPort is not reached from another host$/ },
  },
  {
    name: 'an etcd that has used up its quota',
    host: 'cp-1',
    breaks: `${quota('65536')}; ${LOCAL_ETCDCTL} put /full yes 2>&1 | grep 'space exceeded'`,
    repairs: `${quota('8589934592')}; ${LOCAL_ETCDCTL} alarm disarm; until ${KUBECTL} get --raw /readyz >/dev/null 2>&1; do sleep 0.2; done`,
    named: { etcd: /etcd at https:\/\/[\d.]+:2379 says: .*NOSPACE/ },
  },
  {
    name: 'an API server that lets nothing privileged run',
    host: 'cp-1',
    breaks: apiServer('s/--allow-privileged=true/--allow-privileged=false/', `${UNITS}/kube-apiserver.service`),
    repairs: apiServer('s/--allow-privileged=false/--allow-privileged=true/', `${UNITS}/kube-apiserver.service`),
    named: { privileged: /^the API server rejects privileged pods in all namespaces$/ },
  },
  {
    name: 'an API server that lets everything privileged run',
    host: 'cp-1',
    breaks: apiServer('s/enforce: baseline/enforce: privileged/', '/etc/kubernetes/apiserver/admission.yaml'),
    repairs: apiServer('s/enforce: privileged/enforce: baseline/', '/etc/kubernetes/apiserver/admission.yaml'),
    named: { privileged: /^a namespace without labels accepts a privileged pod: Pod Security is not enforced$/ },
  },
  {
    name: 'a node whose pods get no network, in the words of its kubelet',
    host: 'w-1',
    breaks: `mv ${CNI_PLUGINS}/bridge ${CNI_PLUGINS}/away`,
    repairs: `mv ${CNI_PLUGINS}/away ${CNI_PLUGINS}/bridge`,
    named: { pods: /^w-1: no pod starts: .*failed to find plugin "bridge"/ },
  },
  {
    name: 'a privileged pod that is taken and does not start',
    host: 'cp-1',
    breaks: `${CTR} images rm ${pinnedImageTag('image-pause')}`,
    repairs: 'true',
    named: { privileged: /^cp-1: a privileged pod does not start: .*ErrImageNeverPull/ },
  },
  {
    name: 'a CoreDNS that was deleted',
    host: 'cp-1',
    // Until its pods are gone: they answer for as long as the garbage collector takes, and for their lame duck's seconds.
    breaks: `${KUBECTL} -n kube-system delete deployment coredns --cascade=foreground`,
    repairs: 'true',
    named: { coredns: /^the Deployment coredns is missing in kube-system$/, dns: /^cp-1, w-1 and w-2: / },
  },
];

/** Breaks it all, lets verify look once, mends it: the checks that must notice have failed, in the words that they must find. */
export async function named(lab: TestLab, ...broken: readonly Breakage[]): Promise<void> {
  for (const { host, breaks } of broken) await lab.on(host, breaks);
  const deep = broken.some((one) => one.deep);
  const { exitCode, failed } = await verify(lab, '--wait', '30', ...(deep ? ['--deep'] : [])).finally(async () => {
    for (const { host, repairs } of broken) await lab.on(host, repairs);
  });
  expect(exitCode).toBe(1);
  for (const { named: wanted, evidence } of broken) {
    for (const [id, message] of Object.entries(wanted)) expect(failed[id]?.message ?? `${id} does not fail`).toMatch(message);
    if (evidence) expect(failed['units']?.evidence).toMatch(evidence);
  }
}
