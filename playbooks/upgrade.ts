import type { Playbook } from '../src/engine/phase.ts';
import { addons } from '../src/phases/addons.ts';
import { backup } from '../src/phases/backup.ts';
import type { Context } from '../src/phases/context/context.ts';
import { controlPlane } from '../src/phases/control-plane.ts';
import { etcd } from '../src/phases/etcd.ts';
import { nodes } from '../src/phases/nodes.ts';
import { snapshots } from '../src/phases/snapshots.ts';
import { drainNodes } from '../src/phases/upgrade/drain-nodes.ts';
import { prune } from '../src/phases/upgrade/prune.ts';
import { saveEtcd } from '../src/phases/upgrade/save-etcd.ts';
import { userManifests } from '../src/phases/user-manifests.ts';
import { rehearse } from '../src/verbs/guards/rehearsal.ts';
import { refuseUnsafeRollback, refuseUnsafeVersions } from '../src/verbs/guards/versions.ts';
import type { OpenCluster } from '../src/verbs/open/cluster.ts';
import { apply, checksButVersions } from './apply.ts';

/** Takes a running cluster to another version of Kubernetes: what apply does, behind a snapshot, and node by node without its pods. */
export const upgrade: Playbook<Context, OpenCluster> = {
  ...apply,
  verb: 'upgrade',
  checks: [refuseUnsafeVersions, ...checksButVersions, rehearse],
  phases: [...apply.phases, drainNodes, prune],
};

/** What waits for the nodes on the way back. */
const servers = [etcd, controlPlane, addons, nodes, userManifests, snapshots, backup];

/** Takes it back to the version before: the same the other way round, the nodes before the control planes. */
export const rollback: Playbook<Context, OpenCluster> = {
  ...upgrade,
  checks: [refuseUnsafeRollback, ...checksButVersions, rehearse],
  phases: [saveEtcd, drainNodes, ...apply.phases.filter((phase) => ![saveEtcd, ...servers].includes(phase)), ...servers],
};
