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
import { rehearse } from '../src/checks/guards/rehearsal.ts';
import { refuseUnsafeRollback, refuseUnsafeVersions } from '../src/checks/guards/versions.ts';
import type { CheckTools } from '../src/checks/tools.ts';
import { apply, checksExceptVersions } from './apply.ts';

/** Upgrades Kubernetes on a running cluster: an apply that saves an etcd snapshot first and drains nodes in a rolling update. */
export const upgrade: Playbook<Context, CheckTools> = {
  ...apply,
  verb: 'upgrade',
  checks: [refuseUnsafeVersions, ...checksExceptVersions, rehearse],
  phases: [...apply.phases, drainNodes, prune],
};

/** The phases that run after the nodes in a rollback. */
const servers = [etcd, controlPlane, addons, nodes, userManifests, snapshots, backup];

/** Rolls back to the previous version: an upgrade in reverse order, with the nodes before the control planes. */
export const rollback: Playbook<Context, CheckTools> = {
  ...upgrade,
  checks: [refuseUnsafeRollback, ...checksExceptVersions, rehearse],
  phases: [saveEtcd, drainNodes, ...apply.phases.filter((phase) => ![saveEtcd, ...servers].includes(phase)), ...servers],
};
