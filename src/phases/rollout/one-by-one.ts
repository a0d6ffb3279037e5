import semver from 'semver';
import { quote, sh, type Shell } from '../../base/quote.ts';
import { scriptOf } from '../../base/scripts.ts';
import type { Component } from '../../components/component.ts';
import { API_ENDPOINT_UNIT, ENDPOINT_IDENTITY } from '../../components/api-endpoint.ts';
import { versionsOn } from '../../components/declare.ts';
import { etcd, etcdctlOfMember, hasDataOf, LOCAL_ETCDCTL } from '../../components/etcd.ts';
import { serverComponents as components } from '../../components/index.ts';
import { kubeApiserver } from '../../components/kube-apiserver.ts';
import { node } from '../../components/node.ts';
import { endpointOf } from '../../components/provider.ts';
import { controlPlanes, etcdClientUrl, isControlPlane, KUBECTL, nodeAddress, noticeSeconds, API_PORT } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { reasonFor } from '../../engine/actions/index.ts';
import { wantedDigest } from '../../engine/plan.ts';
import { KEPT } from '../../engine/state.ts';
import { stepId, waiting, type Desired, type WaitAction } from '../../engine/step.ts';
import { quorumOf, votersOf } from '../../view/members.ts';
import { runningOn } from '../../view/running.ts';
import { plannedHosts, stateOf, type Context } from '../context/context.ts';
import { foreignUnits } from '../foreign/units.ts';
import { installOn, stepsOf, type Installation, type UnitStep } from '../steps/install.ts';
import { etcdSnapshotStep, healthyStep, unitStep } from '../steps/step-ids.ts';
import { afterNodes, isInRollout } from './batches.ts';
import { serverOrder } from './server-order.ts';
import { answers, healthSpecOf, gateChecksOf } from './server-gates.ts';
import { API_READY, hasUnit, READYZ, restarts, RESTARTS, running, serves, type GateCheck } from './turn.ts';

const unitOf = ({ name }: Component): string => `${name}.service`;
const carriesApi = (component: Component): boolean => component === etcd || component === kubeApiserver;

/**
 * The rolling update of replicated components (etcd and the control plane): one component after another on a host, and the next host only
 * when all are healthy. A host's files are replaced only when its update starts, and are rolled back if a component is then unhealthy.
 * Components that are not running are started immediately, and the others wait for them too. Nothing waits for hosts that are new to the
 * cluster.
 */
export function oneByOne(context: Context): (installation: Installation) => Desired[] {
  const turns = serverOrder(context, plannedHosts(context));
  // Members with different CAs do not form a working cluster, so there is no availability to protect.
  if (turns.some((host) => foreignUnits(context, host).length > 0)) return (installation) => stepsOf([installation]);
  const shared = new Map(turns.map((host) => [host, filesOf(context, host, node).map(({ id }) => id)]));
  const intact = new Map(turns.map((host) => [host, isIntact(context, host)]));
  const effect = interruptsApi(context, turns) ? 'the API is unavailable for a few seconds' : 'the API stays available';
  return (installation) => {
    const { host, component, inputs, start } = installation;
    if (start === undefined || !turns.includes(host) || !hasGate(context, host, component)) return stepsOf([installation]);
    if (!serves(context, host, unitOf(component))) return [...inputs, start, gate(context, installation)];
    const others = turns.slice(0, turns.indexOf(host));
    const turn = {
      needs: shared.get(host)!,
      after: [
        ...others.flatMap((other) => components.map((each) => healthyStep(other, each))),
        ...turns.map(etcdSnapshotStep),
        ...afterNodes(context),
      ],
    };
    if (!intact.get(host)!) return repaired(context, installation, turn);
    const change = `${host.name}/${convertsData(context, host, component) ? component.name : 'control-plane'}`;
    const taking = <D extends Desired>(step: D): D => ({ ...waiting(step, turn), lane: 'rollout', change });
    const restart = taking(carriesApi(component) ? { ...start, effect } : start);
    const last: Desired = { ...gate(context, installation, gateChecksOf(context, host, component)), change };
    return [
      ...inputs.map(taking),
      ...(component === etcd
        ? [{ ...handOver(host, [...others, ...turns.toReversed()]), change }, withApiServer(context, host, restart)]
        : [restart]),
      last,
    ];
  };
}

/** Whether one of these hosts restarts the only available API server, or a member that etcd needs for quorum. */
function interruptsApi(context: Context, turns: readonly Host[]): boolean {
  const there = (hosts: readonly Host[], component: Component): number =>
    hosts.filter((host) => turns.includes(host) || serves(context, host, unitOf(component))).length;
  const members = votersOf(context);
  const sparesServer = there(controlPlanes(context.cluster), kubeApiserver) > 1;
  const sparesMember = there(members, etcd) > quorumOf(members.length);
  return turns
    .flatMap((host) => installOn(context, host, etcd, kubeApiserver))
    .filter((installation) => restarts(context, installation))
    .some(({ host, component }) => (isControlPlane(host) && !sparesServer) || (component === etcd && !sparesMember));
}

/**
 * Whether the component has its own health gate. A new component is normally covered by the wait for all units of its host. But a worker
 * that becomes a control plane finishes that only after its node update, which in turn waits for the API servers.
 */
export const hasGate = (context: Context, host: Host, component: Component): boolean =>
  hasUnit(context, host, unitOf(component)) || (component === kubeApiserver && isInRollout(context, host));

/**
 * A new etcd minor version converts the data as soon as the last member runs it, and the previous version cannot start on that data. So it
 * is a separate change, which stays in place if an API server is rolled back afterwards.
 *
 * @see https://etcd.io/docs/v3.6/upgrades/upgrade_3_6/
 */
function convertsData(context: Context, host: Host, component: Component): boolean {
  const runs = runningOn(context, host.name).versions.etcd;
  return component === etcd && runs !== undefined && semver.minor(runs) !== semver.minor(versionsOn(context, host).etcd);
}

/**
 * Whether the host still has everything that an earlier run installed. If not, there is nothing to roll back to and the components cannot
 * rely on each other, so missing files are written immediately and only the restarts follow the rolling update.
 */
function isIntact(context: Context, host: Host): boolean {
  const state = stateOf(context, host);
  const isThere = (step: Desired, start: UnitStep | undefined): boolean => {
    const { id, action } = step;
    if ((action.kind !== 'file' && action.kind !== 'link') || state.recorded[id] === undefined) return true;
    if (state.files[action.path] === undefined && state.links[action.path] === undefined) return false;
    if (state.recorded[id] !== wantedDigest(step)) return true;
    if (action.kind === 'link') return reasonFor(action, state) === undefined;
    // A certificate that is due for renewal still counts as intact.
    if ('ref' in action.content) return true;
    // So does the unit file of a daemon that restarts for a renewal: only its input digest differs.
    const runs = start && state.units[start.action.name]?.digest;
    const text = runs ? action.content.text.replace(start.action.digest, runs) : action.content.text;
    return [action.content.text, text].some((each) => reasonFor({ ...action, content: { text: each } }, state) === undefined);
  };
  return installOn(context, host, ...components).every(({ inputs, start }) => inputs.every((step) => isThere(step, start)));
}

function repaired(context: Context, installation: Installation, turn: Pick<Desired, 'needs' | 'after'>): Desired[] {
  const { host, component, inputs, start } = installation;
  // An API server is restarted together with its local etcd member.
  const restarted = component === etcd ? [etcd, kubeApiserver] : [component];
  const files = filesOf(context, host, ...restarted).map(({ id }) => id);
  const restart: UnitStep = { ...waiting(waiting(start!, { needs: files }), turn), lane: 'rollout' };
  return [...inputs, component === etcd ? withApiServer(context, host, restart) : restart, gate(context, installation)];
}

/**
 * The local API server leaves the load balancers and stops before its etcd member, and starts after it. Without etcd it would fail requests
 * and take 90 seconds to exit.
 */
function withApiServer(context: Context, host: Host, step: UnitStep): UnitStep {
  if (!isControlPlane(host) || !serves(context, host, unitOf(kubeApiserver))) return step;
  return { ...step, action: { ...step.action, clients: [unitOf(kubeApiserver)] } };
}

/**
 * Transfers leadership before a restart. An election blocks etcd while it lasts, whereas a transfer drops only a few milliseconds of
 * writes. A failed transfer is not an error; it just leads to an election. `heirs`: the candidates in order of preference. An updated host
 * can keep the leadership, and otherwise the last host to be updated keeps it longest.
 *
 * @see https://etcd.io/docs/v3.6/dev-guide/api_reference_v3/ (MoveLeader)
 */
function handOver(host: Host, heirs: readonly Host[]): Desired {
  return {
    id: stepId(host.name, etcd.name, 'leadership'),
    host: host.name,
    summary: 'transfer etcd leadership if this member is the leader',
    action: {
      kind: 'script',
      script:
        sh`set -- ${heirs.filter((heir) => heir !== host).map(({ name }) => name)}\n` +
        scriptOf('phases/hand-over', { ETCDCTL: LOCAL_ETCDCTL }),
    },
    lane: 'rollout',
    onlyIfAny: [unitStep(host, etcd)],
  };
}

/** `gateChecks` apply only to a gate that ends a change, which has an earlier state to compare with. */
function gate(context: Context, { host, component }: Installation, gateChecks: readonly GateCheck[] = []): Desired {
  const unit = unitStep(host, component);
  const notes = [
    ...(isControlPlane(host) && carriesApi(component) ? [`${CLUSTER} >${KNOWN}`] : []),
    ...gateChecks.flatMap(({ before }) => before ?? []),
  ];
  return {
    id: healthyStep(host, component),
    host: host.name,
    summary: `wait until ${component.name} is healthy${hasUnit(context, host, unitOf(component)) ? ' again' : ''}`,
    action: {
      kind: 'wait',
      ...(notes.length > 0 ? { before: notes.join('\n') } : {}),
      ...(convertsData(context, host, component) ? { irreversible: hasDataOf(versionsOn(context, host).etcd) } : {}),
      ...(component === etcd ? holdsQuorum(context, host) : {}),
      condition: [healthOf(context, host, component), ...gateChecks.map(({ condition }) => condition)].join('\n'),
      timeoutSeconds:
        context.cluster.rollout.timeoutSeconds + noticeSeconds(context.cluster) + endpointOf(context).returnSeconds(context.cluster),
      units: [unitOf(component)],
      restarts: RESTARTS,
    },
    needs: [unit],
    onlyIfAny: [unit],
    lane: 'rollout',
  };
}

/**
 * If another member fails during this one's update, this one must not be restarted for a rollback. If no member could be spared to begin
 * with, the change itself interrupted quorum, and the rollback may do so too.
 */
function holdsQuorum(context: Context, host: Host): Pick<WaitAction, 'indispensable'> {
  const members = votersOf(context);
  const quorum = quorumOf(members.length);
  const others = members.filter(({ name }) => name !== host.name);
  if (others.filter((other) => serves(context, other, unitOf(etcd))).length < quorum) return {};
  const condition: Shell = `s_healthy() { ${etcdctlOfMember('"$1"')} --command-timeout=5s endpoint health </dev/null >/dev/null 2>&1; }
${sh`[ "$(for s_url in ${others.map(etcdClientUrl)}; do ! s_healthy "$s_url" || echo; done | wc -l)" -lt ${quorum} ] && s_healthy ${etcdClientUrl(host)}`}`;
  return { indispensable: { unit: unitOf(etcd), condition } };
}

/** All steps of these components except their start. */
function filesOf(context: Context, host: Host, ...wanted: readonly Component[]): Desired[] {
  return installOn(context, host, ...wanted).flatMap(({ inputs }) => inputs);
}

/** Prints a value that is unique to the cluster. */
const CLUSTER = `${KUBECTL} get namespace kube-system -o 'jsonpath={.metadata.uid}' --request-timeout=5s`;
/** Stores that value from before the change, if the API responded then. */
const KNOWN = `${KEPT}/cluster`;

/**
 * Checks that the API server responds locally, and at the address and with the credentials that the load balancers use. It then gives them
 * time to notice, so that none is left without a backend. It also checks the cluster's identity, because a server that has lost its objects
 * or uses another etcd would pass the other checks.
 */
function apiServes(context: Context, host: Host): string {
  const unit = unitOf(kubeApiserver);
  const identity = serves(context, host, API_ENDPOINT_UNIT) ? ENDPOINT_IDENTITY : '';
  return `${running(unit)}
${API_READY}
${READYZ} ${sh`--server=${`https://${nodeAddress(host)}:${API_PORT}`}`} --tls-server-name=kubernetes ${identity} || { echo ${quote(`${unit} is ready, but not reachable for the load balancers`)}; exit 1; }
[ ! -s ${KNOWN} ] || [ "$(${CLUSTER})" = "$(cat ${KNOWN})" ] || { echo ${quote(`${unit} is ready, but does not have the objects of this cluster`)}; exit 1; }
${endpointOf(context).returnSeconds(context.cluster) === 0 ? '' : readyFor(unit, endpointOf(context).returnSeconds(context.cluster))}`;
}

/** Fails until the unit has been ready for this long. The unit becomes active only when it is ready. */
const readyFor = (unit: string, seconds: number): string => sh`s_since=$(systemctl show -P ActiveEnterTimestampMonotonic ${unit})
[ $(( $(cut -d. -f1 /proc/uptime) - s_since / 1000000 )) -ge ${seconds} ] || { echo ${`${unit} is ready, and the load balancer may not have noticed`}; exit 1; }`;

function healthOf(context: Context, host: Host, component: Component): string {
  if (component === kubeApiserver) return apiServes(context, host);
  const unit = running(unitOf(component));
  if (component === etcd) {
    // Members that are down must not block the update of the others, and a learner never reports itself as healthy.
    const voters = votersOf(context);
    const members = context.cluster.hosts
      .filter((other) => other.name === host.name || (voters.includes(other) && serves(context, other, unitOf(etcd))))
      .map(etcdClientUrl);
    return `${unit}
${etcdctlOfMember(quote(members.join(',')))} --command-timeout=5s endpoint health || { echo ${quote(`${unitOf(etcd)} runs, and is not healthy`)}; exit 1; }
${isControlPlane(host) && serves(context, host, unitOf(kubeApiserver)) ? apiServes(context, host) : ''}`;
  }
  return `${unit}\n${answers(healthSpecOf(context, host, component))}`;
}
