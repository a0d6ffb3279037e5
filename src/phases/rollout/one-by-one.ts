import semver from 'semver';
import { quote, sh, type Shell } from '../../base/quote.ts';
import { scriptOf } from '../../base/scripts.ts';
import type { Component } from '../../components/component.ts';
import { API_ENDPOINT_UNIT, ENDPOINT_IDENTITY, returnSeconds } from '../../components/api-endpoint.ts';
import { versionsOn } from '../../components/declare.ts';
import { etcd, etcdctlOfMember, hasDataOf, LOCAL_ETCDCTL } from '../../components/etcd.ts';
import { serverComponents as components } from '../../components/index.ts';
import { kubeApiserver } from '../../components/kube-apiserver.ts';
import { node } from '../../components/node.ts';
import {
  controlPlanes,
  etcdClientUrl,
  isControlPlane,
  isEtcdMember,
  KUBECTL,
  nodeAddress,
  noticeSeconds,
  API_PORT,
} from '../../components/topology.ts';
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
import { savedStep, servesStep, unitStep } from '../steps/step-ids.ts';
import { afterNodes, hasTurn } from './batches.ts';
import { answers, healthSpecOf, trialsOf } from './server-trials.ts';
import { API_READY, hasUnit, READYZ, restarts, RESTARTS, running, serves, type Trial } from './turn.ts';

const unitOf = ({ name }: Component): string => `${name}.service`;
const carriesApi = (component: Component): boolean => component === etcd || component === kubeApiserver;

/**
 * Gives what a cluster has several of, so that one may be away, its turn host by host: on a host one component after the other, and the next host only
 * when all of it is well there. Everything that they run from is replaced in the host's turn and not before, and put back when one of them does not serve
 * then. What does not serve is started at once, and the others wait for it too. Hosts that are new to the cluster are nobody's concern before they serve.
 */
export function oneByOne(context: Context): (installation: Installation) => Desired[] {
  const turns = turnsOf(context);
  // Members with different authorities are no cluster that one of them could be spared from.
  if (turns.some((host) => foreignUnits(context, host).length > 0)) return (installation) => stepsOf([installation]);
  const shared = new Map(turns.map((host) => [host, filesOf(context, host, node).map(({ id }) => id)]));
  const intact = new Map(turns.map((host) => [host, isIntact(context, host)]));
  const effect = takesApiAway(context, turns) ? 'the API is unavailable for a few seconds' : 'the API stays available';
  return (installation) => {
    const { host, component, inputs, start } = installation;
    if (start === undefined || !turns.includes(host) || !hasGate(context, host, component)) return stepsOf([installation]);
    if (!serves(context, host, unitOf(component))) return [...inputs, start, gate(context, installation)];
    const others = turns.slice(0, turns.indexOf(host));
    const turn = {
      needs: shared.get(host)!,
      after: [
        ...others.flatMap((other) => components.map((each) => servesStep(other, each))),
        ...turns.map(savedStep),
        ...afterNodes(context),
      ],
    };
    if (!intact.get(host)!) return mended(context, installation, turn);
    const change = `${host.name}/${convertsData(context, host, component) ? component.name : 'control-plane'}`;
    const taking = <D extends Desired>(step: D): D => ({ ...waiting(step, turn), lane: 'rollout', change });
    const restart = taking(carriesApi(component) ? { ...start, effect } : start);
    const last: Desired = { ...gate(context, installation, trialsOf(context, host, component)), change };
    return [
      ...inputs.map(taking),
      ...(component === etcd
        ? [{ ...handOver(host, [...others, ...turns.toReversed()]), change }, withApiServer(context, host, restart)]
        : [restart]),
      last,
    ];
  };
}

/** Whether one of these hosts restarts the only API server that is there, or a member without which etcd has no quorum. */
function takesApiAway(context: Context, turns: readonly Host[]): boolean {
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
 * Whether others wait for it by a step of its own. What is new serves when all of its host is up; but a worker that becomes a control plane is up only after
 * its turn as a node, which comes when the API servers serve.
 */
export const hasGate = (context: Context, host: Host, component: Component): boolean =>
  hasUnit(context, host, unitOf(component)) || (component === kubeApiserver && hasTurn(context, host));

/**
 * Another minor of etcd converts the data as soon as the last member has it, and the one before does not start with them. So it is a change of its own, which
 * stays when an API server is put back after it.
 *
 * @see https://etcd.io/docs/v3.6/upgrades/upgrade_3_6/
 */
function convertsData(context: Context, host: Host, component: Component): boolean {
  const runs = runningOn(context, host.name).versions.etcd;
  return component === etcd && runs !== undefined && semver.minor(runs) !== semver.minor(versionsOn(context, host).etcd);
}

/**
 * Whether everything is there that an earlier run has put there: otherwise there is nothing to put back, one component is no help to another, and what is
 * missing comes at once; only the restarts have their turns.
 */
function isIntact(context: Context, host: Host): boolean {
  const state = stateOf(context, host);
  const isThere = (step: Desired, start: UnitStep | undefined): boolean => {
    const { id, action } = step;
    if ((action.kind !== 'file' && action.kind !== 'link') || state.recorded[id] === undefined) return true;
    if (state.files[action.path] === undefined && state.links[action.path] === undefined) return false;
    if (state.recorded[id] !== wantedDigest(step)) return true;
    if (action.kind === 'link') return reasonFor(action, state) === undefined;
    // A certificate that is to be renewed is what it was.
    if ('ref' in action.content) return true;
    // So is the file of a unit that is restarted for one: it differs in what its process is started from.
    const runs = start && state.units[start.action.name]?.digest;
    const text = runs ? action.content.text.replace(start.action.digest, runs) : action.content.text;
    return [action.content.text, text].some((each) => reasonFor({ ...action, content: { text: each } }, state) === undefined);
  };
  return installOn(context, host, ...components).every(({ inputs, start }) => inputs.every((step) => isThere(step, start)));
}

function mended(context: Context, installation: Installation, turn: Pick<Desired, 'needs' | 'after'>): Desired[] {
  const { host, component, inputs, start } = installation;
  // An API server is restarted with its member of etcd.
  const restarted = component === etcd ? [etcd, kubeApiserver] : [component];
  const files = filesOf(context, host, ...restarted).map(({ id }) => id);
  const restart: UnitStep = { ...waiting(waiting(start!, { needs: files }), turn), lane: 'rollout' };
  return [...inputs, component === etcd ? withApiServer(context, host, restart) : restart, gate(context, installation)];
}

/**
 * Members of etcd before control planes without one, which may show it certificates of an authority that is new to it. Of both what is broken first: the
 * others cannot be spared before it is back.
 */
function turnsOf(context: Context): Host[] {
  const broken = (host: Host): boolean =>
    components.some((component) => hasUnit(context, host, unitOf(component)) && !serves(context, host, unitOf(component)));
  const hosts = plannedHosts(context);
  return [hosts.filter(isEtcdMember), hosts.filter((host) => isControlPlane(host) && !isEtcdMember(host))].flatMap((some) => [
    ...some.filter(broken),
    ...some.filter((host) => !broken(host)),
  ]);
}

/**
 * An API server beside its member of etcd leaves the load balancers and ends before it, and comes back after it: without etcd it would fail what it is
 * asked, and take a minute and a half to end.
 */
function withApiServer(context: Context, host: Host, step: UnitStep): UnitStep {
  if (!isControlPlane(host) || !serves(context, host, unitOf(kubeApiserver))) return step;
  return { ...step, action: { ...step.action, clients: [unitOf(kubeApiserver)] } };
}

/**
 * Without a leader etcd answers nobody for as long as an election takes; handed over, it drops the writes of a few milliseconds. A member that does not take it
 * is no reason to stop: then there is an election. `heirs`: whom to ask, in this order; who has had his turn already keeps it, and the last in turn keeps
 * it longest.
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

/** `trials`: only of a gate that ends a change, where there is a before. */
function gate(context: Context, { host, component }: Installation, trials: readonly Trial[] = []): Desired {
  const unit = unitStep(host, component);
  const notes = [
    ...(isControlPlane(host) && carriesApi(component) ? [`${CLUSTER} >${KNOWN}`] : []),
    ...trials.flatMap(({ before }) => before ?? []),
  ];
  return {
    id: servesStep(host, component),
    host: host.name,
    summary: `wait until ${component.name} is healthy${hasUnit(context, host, unitOf(component)) ? ' again' : ''}`,
    action: {
      kind: 'wait',
      ...(notes.length > 0 ? { before: notes.join('\n') } : {}),
      ...(convertsData(context, host, component) ? { irreversible: hasDataOf(versionsOn(context, host).etcd) } : {}),
      ...(component === etcd ? holdsQuorum(context, host) : {}),
      condition: [healthOf(context, host, component), ...trials.map(({ condition }) => condition)].join('\n'),
      timeoutSeconds: context.cluster.rollout.timeoutSeconds + noticeSeconds(context.cluster) + returnSeconds(context.cluster),
      units: [unitOf(component)],
      restarts: RESTARTS,
    },
    needs: [unit],
    onlyIfAny: [unit],
    lane: 'rollout',
  };
}

/**
 * Another member may be lost during the turn of this one, which then must not be restarted to be put back. Where none could be spared from the beginning,
 * the change itself took the quorum away, and so may the way back.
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

/** Everything of these components but their start. */
function filesOf(context: Context, host: Host, ...wanted: readonly Component[]): Desired[] {
  return installOn(context, host, ...wanted).flatMap(({ inputs }) => inputs);
}

/** What no other cluster has. */
const CLUSTER = `${KUBECTL} get namespace kube-system -o 'jsonpath={.metadata.uid}' --request-timeout=5s`;
/** What it was before the change, where the API answered then. */
const KNOWN = `${KEPT}/cluster`;

/**
 * It answers those beside it, and the load balancers: at the address where they ask, and as whom. All of them are given the time to
 * notice: so none of them is without a server. What has lost its objects, or asks
 * another etcd, answers all of them, and serves nobody.
 */
function apiServes(context: Context, host: Host): string {
  const unit = unitOf(kubeApiserver);
  const identity = serves(context, host, API_ENDPOINT_UNIT) ? ENDPOINT_IDENTITY : '';
  return `${running(unit)}
${API_READY}
${READYZ} ${sh`--server=${`https://${nodeAddress(host)}:${API_PORT}`}`} --tls-server-name=kubernetes ${identity} || { echo ${quote(`${unit} is ready, but not reachable for the load balancers`)}; exit 1; }
[ ! -s ${KNOWN} ] || [ "$(${CLUSTER})" = "$(cat ${KNOWN})" ] || { echo ${quote(`${unit} is ready, but does not have the objects of this cluster`)}; exit 1; }
${returnSeconds(context.cluster) === 0 ? '' : readyFor(unit, returnSeconds(context.cluster))}`;
}

/** Such a unit becomes active when it is ready. */
const readyFor = (unit: string, seconds: number): string => sh`s_since=$(systemctl show -P ActiveEnterTimestampMonotonic ${unit})
[ $(( $(cut -d. -f1 /proc/uptime) - s_since / 1000000 )) -ge ${seconds} ] || { echo ${`${unit} is ready, and the load balancer may not have noticed`}; exit 1; }`;

function healthOf(context: Context, host: Host, component: Component): string {
  if (component === kubeApiserver) return apiServes(context, host);
  const unit = running(unitOf(component));
  if (component === etcd) {
    // Members that are not there do not keep the others from their turn, and a learner never calls itself healthy.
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
