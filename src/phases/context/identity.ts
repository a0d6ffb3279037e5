import { isServer } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { VAR } from '../../engine/state.ts';
import { stepId, type Desired } from '../../engine/step.ts';
import type { ClusterTraces } from '../../facts/facts.ts';
import { stagesTaken } from '../../pki/rotation.ts';
import { plannedHosts, stateOf, type Context } from './context.ts';
import { rotationOf } from './intent.ts';
import { identityStep, sharedStep } from '../steps/step-ids.ts';

/** The file in which a host stores its cluster's id. */
const ID_FILE = `${VAR}/cluster-id`;

/** Identifies a cluster. The name is not part of it, because two clusters may share one. */
export interface Identity {
  /** 32 hex digits. */
  id: string | undefined;
  /** The SHA-256 of the `kubernetes` CA certificate. */
  authority: string | undefined;
}

/**
 * Derives a cluster id from the start of the CA's fingerprint. The id is derived once, from the first CA, and then kept. A cluster that was
 * installed before ids existed gets the same value.
 */
export const idFrom = (authoritySha256: string): string => authoritySha256.slice(0, 32);

/** The cluster identity in the state directory. It has no id if the cluster was never installed from this directory. */
export function ownIdentity({ clusterId, inventory }: Pick<Context, 'clusterId' | 'inventory'>): Identity {
  const authority = inventory.authorities.kubernetes?.certificateSha256;
  return { id: clusterId ?? (authority === undefined ? undefined : idFrom(authority)), authority };
}

/** The cluster identity that a host reports. */
export function identityOf({ id, authority }: ClusterTraces): Identity {
  return { id: id ?? (authority === undefined ? undefined : idFrom(authority)), authority };
}

/** The cluster's name and id, for messages. */
export function describeCluster(traces: ClusterTraces): string {
  const { id } = identityOf(traces);
  return `${traces.name ?? 'a cluster'}${id === undefined ? '' : ` (id ${id})`}`;
}

/** Whether a host belongs to this cluster. A host with neither id nor CA has only the record of an installation that had just begun. */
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

/** Where control planes and etcd members record the rotation stage of their keys, since a rotation does not change the cluster id. */
const STAGES_FILE = `${VAR}/rotations`;

export const STAGES_PROBE = { name: 'rotations', script: `[ ! -e ${STAGES_FILE} ] || cat ${STAGES_FILE}` };

/** The `stagesTaken` of the state directory that the host's keys came from. */
export const stagesOn = (context: Context, host: Host): number =>
  isServer(host) ? Number(/^\d{1,9}/.exec(stateOf(context, host).probes[STAGES_PROBE.name] ?? '')?.[0] ?? 0) : 0;

/** Records the rotation stage on the servers, after the state directory has the new keys and before the servers receive them. */
export function recordRotations(context: Context): Desired[] {
  const stages = stagesTaken(context.inventory) + (rotationOf(context)?.size ?? 0);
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

/** The identity files that are inspected when a host is read. */
export const identityFiles: readonly string[] = [ID_FILE, STAGES_FILE];
