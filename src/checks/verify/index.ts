import { interleave } from '../../base/interleave.ts';
import { chosenProviders, podNetworkOf } from '../../components/provider.ts';
import { addonChecks, addonChecksInStatus } from './addons.ts';
import { admission } from './admission.ts';
import { apiEndpoint } from './api-endpoint.ts';
import { apiServer } from './api-server.ts';
import { auditLog } from './audit-log.ts';
import { backup } from './backup.ts';
import { certificates } from './certificates.ts';
import { controllerManager } from './controller-manager.ts';
import { dns } from './dns.ts';
import { encryption } from './encryption.ts';
import { etcd } from './etcd.ts';
import { execLogs } from './exec-logs.ts';
import { forwarding } from './forwarding.ts';
import { hairpin } from './hairpin.ts';
import { hostPort } from './host-port.ts';
import { hosts } from './hosts.ts';
import { identity } from './identity.ts';
import { kubeProxy } from './kube-proxy.ts';
import { kubelet } from './kubelet.ts';
import { withCurrentNetwork, withKnownNetwork } from './missing-network.ts';
import { networkPolicy } from './network-policy.ts';
import { nodes } from './nodes.ts';
import { outside } from './outside.ts';
import { packetSize } from './packet-size.ts';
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
import { invalidResponse, queryApi } from './query.ts';
import { alwaysPulls, runSmokeTest } from './smoke-test.ts';
import {
  list,
  notTried,
  type AnyCheck,
  type CheckContext,
  type CheckResult,
  type SmokeTestResult,
  type VerifyCheck,
  type VerifyContext,
  type VerifyExtension,
  type WorkloadCheck,
} from './verify.ts';
import type { Host } from '../../config/cluster.ts';

/** In report order: lower layers come first. */
const coreChecks: readonly AnyCheck[] = [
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
  kubeProxy,
  unenforcedPolicies,
  forwarding,
  ...addonChecks,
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

/** The core checks with those of these providers in their places. */
export function allVerifyChecks(providers: readonly VerifyExtension[]): AnyCheck[] {
  const placed = providers.map(({ verifyChecks }) => verifyChecks);
  return interleave(coreChecks, ({ id }) => id, placed);
}

/** The checks that are possible in this cluster. */
function checksOf(context: VerifyContext): AnyCheck[] {
  const hasProxy = !podNetworkOf(context).replacesKubeProxy(context.cluster);
  const canRun = (check: AnyCheck): boolean => !context.podNetworkMissing || !(check.needsPods ?? check.smokeTest);
  return allVerifyChecks(chosenProviders(context)).filter((check) => canRun(check) && (hasProxy || check !== kubeProxy));
}

export interface Answer extends CheckResult {
  id: string;
  title: string;
}

export interface VerifyOptions {
  /** Includes the slow checks. */
  deep: boolean;
  /** Makes the names of this verification's objects unique: letters and digits. */
  suffix: string;
}

/** Checks the hosts and the cluster in parallel, and returns the results in check order. Leaves nothing in the cluster. */
export async function verify(given: VerifyContext, { deep, suffix }: VerifyOptions, only?: readonly AnyCheck[]): Promise<Answer[]> {
  const context = await withCurrentNetwork(given);
  const checks = only ?? checksOf(context);
  // One check explains why the smoke test cannot run. The others would count as untried, which is not a success.
  const possible = alwaysPulls(context) ? checks.filter((check) => !check.smokeTest || check === pods) : checks;
  const due = possible.filter((check) => (deep || !check.deep) && (check.applies?.(context) ?? true));
  for (const { id, title } of due) context.emit({ code: 'check.started', id, title });
  const probing = probeHosts(context, due);
  const testing = runSmokeTest(context, { checks: due, suffix });
  const answering = due.map(async (check) => {
    if ('query' in check) return say(check, await queryApi(check, context), context);
    return answer(check, { context, seen: await probing, smokeTest: check.smokeTest ? await testing : undefined });
  });
  // The smoke test must have removed its objects before an error ends the run.
  return Promise.all(answering).finally(() => testing);
}

/** Verifies from the last gathered state, without querying any host. */
export function quickVerify(given: VerifyContext): Answer[] {
  const context = withKnownNetwork(given);
  return checksOf(context).flatMap((check) => {
    if (!check.quick || check.applies?.(context) === false) return [];
    const { id, title } = check;
    context.emit({ code: 'check.started', id, title });
    return [say(check, check.quick(context), context)];
  });
}

/** The checks of `slipway status`: daemon health, nodes, certificates and backups. */
const glanced: readonly AnyCheck[] = [
  ...[identity, hosts, units, etcd, apiServer, controllerManager, scheduler, apiEndpoint],
  ...[kubelet, nodes, kubeProxy, unenforcedPolicies, ...addonChecksInStatus, certificates, snapshots, backup],
];

/** The cluster's current health, without waiting, without the smoke test, and without querying what was already gathered. */
export async function glance(context: VerifyContext): Promise<Answer[]> {
  const now: VerifyContext = { ...withKnownNetwork(context), patience: 0, emit: () => {} };
  const due = checksOf(now).filter((check) => (check.glanced ?? glanced.includes(check)) && (check.applies?.(now) ?? true));
  const gathered: readonly AnyCheck[] = [units, nodes];
  const probing = probeHosts(
    now,
    due.filter((check) => !gathered.includes(check)),
  );
  const answers = await Promise.all(
    due.map(async (check) => {
      if (gathered.includes(check)) return say(check, check.quick!(now), now);
      if ('query' in check) return say(check, await queryApi(check, now), now);
      return answer(check, { context: now, seen: await probing, smokeTest: undefined });
    }),
  );
  return [...answers, ...(await blockersBehind(answers, context))];
}

/**
 * Runs the admission check if these results show a stalled control plane or node. It is a second round, and only after a symptom: on a busy
 * control plane, more concurrent kubectl calls would make the first round time out.
 */
export async function blockersBehind(answers: readonly Answer[], context: VerifyContext): Promise<Answer[]> {
  const now: VerifyContext = { ...context, patience: 0, emit: () => {} };
  const isStalled = answers.some(({ id, ok }) => ok === 'fail' && [controllerManager.id, scheduler.id, nodes.id].includes(id));
  if (!isStalled || answers.some(({ id, ok }) => id === apiServer.id && ok === 'fail')) return [];
  return [answer(admission, { context: now, seen: await probeHosts(now, [admission]), smokeTest: undefined })];
}

interface Looked {
  context: VerifyContext;
  seen: Seen;
  smokeTest: SmokeTestResult | undefined;
}

function answer(check: VerifyCheck | WorkloadCheck, looked: Looked): Answer {
  const { context, seen, smokeTest } = looked;
  const blind = check.probe !== undefined && !context.cluster.hosts.some((host) => seen.output[host.name]?.[check.id] !== undefined);
  if (blind) return say(check, notTried('no relevant host was reachable'), context);
  const known: CheckContext = {
    ...context,
    seen: (host) => seen.output[host.name]?.[check.id],
    unreachable: seen.unreachable,
    get smokeTest() {
      if (!smokeTest) throw new Error(`${check.id} does not declare that it needs the smoke test`);
      return smokeTest;
    },
  };
  return say(check, withUnseen(resultOf(check, known), unseenBy(check, looked)), context);
}

/** An invalid response from a host fails only this check; the others continue. */
function resultOf(check: VerifyCheck | WorkloadCheck, context: CheckContext): CheckResult {
  if ('work' in check) return context.smokeTest.work[check.id] ?? notTried(context.smokeTest.problem ?? 'the smoke test did not run');
  try {
    return check.run(context);
  } catch (error) {
    const result = invalidResponse(error);
    if (!result) throw error;
    return result;
  }
}

/** The hosts that the check covers but has no data for. */
function unseenBy({ covers, probe, smokeTest: tries, id }: AnyCheck, { context, seen, smokeTest }: Looked): string[] {
  if (covers === undefined || (tries && smokeTest?.observer === undefined)) return [];
  const saw = (host: Host): boolean =>
    tries
      ? smokeTest?.pods[host.name]?.address !== undefined
      : seen.output[host.name]?.[id] !== undefined || probe?.(host, context) === undefined;
  return [...context.cluster.hosts.filter((host) => !saw(host)), ...context.unread.map(({ host }) => host)]
    .filter(covers)
    .map(({ name }) => name);
}

/** Adds the unchecked hosts to a result, so that it claims no more than was observed. Hosts with a finding are already named. */
function withUnseen(result: CheckResult, hosts: readonly string[]): CheckResult {
  const found = new Set(result.findings?.flatMap((finding) => finding.hosts));
  const unseen = hosts.filter((host) => !found.has(host));
  return unseen.length === 0 || result.ok === 'untried'
    ? result
    : { ...result, message: `${result.message}; not checked: ${list(unseen)}`, unseen };
}

function say({ id, title }: AnyCheck, result: CheckResult, { emit }: VerifyContext): Answer {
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
