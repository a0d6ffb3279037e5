import { isServer } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { VAR } from '../../engine/state.ts';
import { stepId, type Desired } from '../../engine/step.ts';
import type { ClusterTraces } from '../../facts/facts.ts';
import { stagesTaken } from '../../pki/rotation.ts';
import { plannedHosts, stateOf, type Context } from './context.ts';
import { identityStep, sharedStep } from '../steps/step-ids.ts';

/** Where a host keeps the id of its cluster. */
const ID_FILE = `${VAR}/cluster-id`;

/** Who a cluster is. Names do not count: two clusters may have the same. */
export interface Identity {
  /** 32 hex digits. */
  id: string | undefined;
  /** sha256 of the certificate of the `kubernetes` authority. */
  authority: string | undefined;
}

/**
 * The id of a cluster whose authority this is: the beginning of its fingerprint. It is made once, from the first authority, and kept; a cluster
 * that was installed before there were ids gets the same.
 */
export const idFrom = (authoritySha256: string): string => authoritySha256.slice(0, 32);

/** Who the cluster of the state directory is; without an id: it was never installed from here. */
export function ownIdentity({ clusterId, inventory }: Pick<Context, 'clusterId' | 'inventory'>): Identity {
  const authority = inventory.authorities.kubernetes?.certificateSha256;
  return { id: clusterId ?? (authority === undefined ? undefined : idFrom(authority)), authority };
}

/** Who a host says that its cluster is. */
export function identityOf({ id, authority }: ClusterTraces): Identity {
  return { id: id ?? (authority === undefined ? undefined : idFrom(authority)), authority };
}

/** Name and id, in words. */
export function clusterWords(traces: ClusterTraces): string {
  const { id } = identityOf(traces);
  return `${traces.name ?? 'a cluster'}${id === undefined ? '' : ` (id ${id})`}`;
}

/** Whether a host is of this cluster. One without id and authority has a record alone, of an installation that had only begun. */
export function isSameCluster(traces: ClusterTraces, own: Identity & { name: string }): boolean {
  if (traces.id !== undefined) return traces.id === own.id;
  if (traces.authority !== undefined) return traces.authority === own.authority || idFrom(traces.authority) === own.id;
  return traces.name === undefined || traces.name === own.name;
}

/** Writes the cluster's id on every host. */
export function recordIdentity(context: Context): Desired[] {
  return plannedHosts(context).map((host) => ({
    id: identityStep(host),
    host: host.name,
    summary: `record the cluster's id in ${ID_FILE}`,
    action: {
      kind: 'file',
      path: ID_FILE,
      mode: '0644',
      owner: 'root:root',
      content: { ref: 'document:cluster-id', sha256: context.inventory.secrets['cluster-id']?.sha256 },
    },
    after: [sharedStep],
  }));
}

/** Where control planes and members of etcd keep how far the keys that they have were rotated: the id is the same before and after. */
const STAGES_FILE = `${VAR}/rotations`;

export const STAGES_PROBE = { name: 'rotations', script: `[ ! -e ${STAGES_FILE} ] || cat ${STAGES_FILE}` };

/** As `stagesTaken` of the state directory that a host has its keys from. */
export const stagesOn = (context: Context, host: Host): number =>
  isServer(host) ? Number(/^\d{1,9}/.exec(stateOf(context, host).probes[STAGES_PROBE.name] ?? '')?.[0] ?? 0) : 0;

/** Tells them before they get the keys, and when the state directory has those for certain. */
export function recordRotations(context: Context): Desired[] {
  const stages = stagesTaken(context.inventory) + (context.rotating?.size ?? 0);
  return plannedHosts(context)
    .filter((host) => isServer(host) && (stages > 0 || stagesOn(context, host) > 0))
    .map(({ name }) => ({
      id: stepId(name, 'prepare-host', 'rotations'),
      host: name,
      summary: `record the key rotation stage in ${STAGES_FILE}`,
      action: { kind: 'file', path: STAGES_FILE, mode: '0644', owner: 'root:root', content: { text: `${stages}\n` } },
      after: [sharedStep],
    }));
}

/** What gathering looks at. */
export const identityFiles: readonly string[] = [ID_FILE, STAGES_FILE];
