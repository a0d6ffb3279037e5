import { isSlipwayError } from '../../base/errors.ts';
import { admission } from './admission.ts';
import { apiEndpoint } from './api-endpoint.ts';
import { apiServer } from './api-server.ts';
import { auditLog } from './audit-log.ts';
import { backup } from './backup.ts';
import { certificates } from './certificates.ts';
import { controllerManager } from './controller-manager.ts';
import { coredns } from './coredns.ts';
import { dns } from './dns.ts';
import { encryption } from './encryption.ts';
import { etcd } from './etcd.ts';
import { execLogs } from './exec-logs.ts';
import { flannel } from './flannel.ts';
import { forwarding } from './forwarding.ts';
import { hairpin } from './hairpin.ts';
import { hostPort } from './host-port.ts';
import { hosts } from './hosts.ts';
import { identity } from './identity.ts';
import { kubeProxy } from './kube-proxy.ts';
import { kubeRouter } from './kube-router.ts';
import { kubelet } from './kubelet.ts';
import { metrics } from './metrics.ts';
import { networkPolicy } from './network-policy.ts';
import { nodes } from './nodes.ts';
import { outside } from './outside.ts';
import { packetSize } from './packet-size.ts';
import { podLinks } from './pod-links.ts';
import { podNetwork } from './pod-network.ts';
import { pods } from './pods.ts';
import { privileged } from './privileged.ts';
import { scheduler } from './scheduler.ts';
import { scheduling } from './scheduling.ts';
import { services } from './services.ts';
import { snapshots } from './snapshots.ts';
import { unenforcedPolicies } from './unenforced-policies.ts';
import { units } from './units.ts';
import { probeHosts, type Seen } from './probe.ts';
import { alwaysPulls, tryOut } from './trial.ts';
import {
  failing,
  list,
  notTried,
  verdict,
  type CheckContext,
  type CheckResult,
  type Trial,
  type VerifyCheck,
  type VerifyContext,
} from './verify.ts';
import type { Host } from '../../config/cluster.ts';

/** In the order of the report: what lies below comes first. */
export const verifyChecks: readonly VerifyCheck[] = [
  identity,
  hosts,
  units,
  etcd,
  apiServer,
  admission,
  controllerManager,
  scheduler,
  apiEndpoint,
  kubelet,
  nodes,
  flannel,
  podLinks,
  kubeProxy,
  kubeRouter,
  unenforcedPolicies,
  forwarding,
  coredns,
  metrics,
  auditLog,
  certificates,
  snapshots,
  backup,
  pods,
  podNetwork,
  packetSize,
  services,
  hairpin,
  networkPolicy,
  hostPort,
  outside,
  dns,
  scheduling,
  execLogs,
  encryption,
  privileged,
];

export interface Answer extends CheckResult {
  id: string;
  title: string;
}

export interface VerifyOptions {
  /** With the checks that cost seconds. */
  deep: boolean;
  /** Makes the names of this verification's objects unique: letters and digits. */
  suffix: string;
}

/** Looks at hosts and cluster at the same time, and answers in the order of the checks. Nothing of it stays in the cluster. */
export async function verify(context: VerifyContext, { deep, suffix }: VerifyOptions, checks = verifyChecks): Promise<Answer[]> {
  // One check says why there is no trial: the others would count as untried, which is no success.
  const possible = alwaysPulls(context) ? checks.filter((check) => !check.trial || check === pods) : checks;
  const due = possible.filter((check) => (deep || !check.deep) && (check.applies?.(context) ?? true));
  for (const { id, title } of due) context.emit({ code: 'check.started', id, title });
  const looking = probeHosts(context, due);
  const trying = tryOut(context, { checks: due, suffix });
  const answers = new Map<string, Answer>();
  const answerAll = (some: readonly VerifyCheck[], seen: Seen, trial: Trial | undefined): void => {
    for (const check of some) answers.set(check.id, answer(check, { context, seen, trial }));
  };
  const seen = looking.then((all) => {
    answerAll(
      due.filter((check) => !check.trial),
      all,
      undefined,
    );
    return all;
  });
  const [all, trial] = await Promise.all([seen, trying]);
  answerAll(
    due.filter((check) => check.trial),
    all,
    trial,
  );
  return due.map(({ id }) => answers.get(id)!);
}

/** What the last gathering says, without asking anybody. */
export function quickVerify(context: VerifyContext, checks = verifyChecks): Answer[] {
  return checks.flatMap((check) => {
    if (!check.quick) return [];
    const { id, title } = check;
    context.emit({ code: 'check.started', id, title });
    return [say(check, check.quick(context), context)];
  });
}

/** What one look tells of the cluster: what its daemons say of themselves, the nodes, certificates and backups. */
const glanced: readonly VerifyCheck[] = [
  ...[identity, hosts, units, etcd, apiServer, controllerManager, scheduler, apiEndpoint],
  ...[kubelet, nodes, flannel, kubeProxy, kubeRouter, unenforcedPolicies, coredns, certificates, snapshots, backup],
];

/** How the cluster is at this moment: nothing is waited for or tried out, and nobody is asked what the last gathering has told. */
export async function glance(context: VerifyContext): Promise<Answer[]> {
  const now: VerifyContext = { ...context, patience: 0, emit: () => {} };
  const due = glanced.filter((check) => check.applies?.(now) ?? true);
  const gathered = [units, nodes];
  const seen = await probeHosts(
    now,
    due.filter((check) => !gathered.includes(check)),
  );
  const answers = due.map((check) =>
    gathered.includes(check) ? say(check, check.quick!(now), now) : answer(check, { context: now, seen, trial: undefined }),
  );
  return [...answers, ...(await blockersBehind(answers, context))];
}

/**
 * The admission check, if these answers show a stalled control plane or node. Only a symptom is worth the second round: on a busy control plane, more kubectl
 * calls at once would make the first one time out.
 */
export async function blockersBehind(answers: readonly Answer[], context: VerifyContext): Promise<Answer[]> {
  const now: VerifyContext = { ...context, patience: 0, emit: () => {} };
  const isStalled = answers.some(({ id, ok }) => ok === 'fail' && [controllerManager.id, scheduler.id, nodes.id].includes(id));
  if (!isStalled || answers.some(({ id, ok }) => id === apiServer.id && ok === 'fail')) return [];
  return [answer(admission, { context: now, seen: await probeHosts(now, [admission]), trial: undefined })];
}

interface Looked {
  context: VerifyContext;
  seen: Seen;
  trial: Trial | undefined;
}

function answer(check: VerifyCheck, looked: Looked): Answer {
  const { context, seen, trial } = looked;
  const blind = check.probe !== undefined && !context.cluster.hosts.some((host) => seen.output[host.name]?.[check.id] !== undefined);
  if (blind) return say(check, notTried('no relevant host was reachable'), context);
  const known: CheckContext = {
    ...context,
    seen: (host) => seen.output[host.name]?.[check.id],
    unreachable: seen.unreachable,
    get trial() {
      if (!trial) throw new Error(`${check.id} does not declare that it needs the trial`);
      return trial;
    },
  };
  return say(check, withUnseen(resultOf(check, known), unseenBy(check, looked)), context);
}

/** A host that answers what cannot be an answer fails the check that asked it, and the others go on. */
function resultOf(check: VerifyCheck, context: CheckContext): CheckResult {
  try {
    return check.run(context);
  } catch (error) {
    if (!isSlipwayError(error) || error.code !== 'ANSWER_INVALID') throw error;
    return verdict([failing([], error.message, { hint: error.hint })], { message: '' });
  }
}

/** The hosts that the check covers, and of which nothing was seen. */
function unseenBy({ covers, probe, trial: tries, id }: VerifyCheck, { context, seen, trial }: Looked): string[] {
  if (covers === undefined || (tries && trial?.observer === undefined)) return [];
  const saw = (host: Host): boolean =>
    tries
      ? trial?.pods[host.name]?.address !== undefined
      : seen.output[host.name]?.[id] !== undefined || probe?.(host, context) === undefined;
  return [...context.cluster.hosts.filter((host) => !saw(host)), ...context.unread.map(({ host }) => host)]
    .filter(covers)
    .map(({ name }) => name);
}

/** No answer claims more than was seen. What was found of a host is said already. */
function withUnseen(result: CheckResult, hosts: readonly string[]): CheckResult {
  const found = new Set(result.findings?.flatMap((finding) => finding.hosts));
  const unseen = hosts.filter((host) => !found.has(host));
  return unseen.length === 0 || result.ok === 'untried'
    ? result
    : { ...result, message: `${result.message}; not checked: ${list(unseen)}`, unseen };
}

function say({ id, title }: VerifyCheck, result: CheckResult, { emit }: VerifyContext): Answer {
  emit({
    code: 'check.done',
    id,
    title,
    ok: result.ok !== 'fail',
    result: result.ok,
    message: result.message,
  });
  return { id, title, ...result };
}
