import { caExpiry } from './ca-expiry.ts';
import { budgets } from './budgets.ts';
import { doubleBudgets } from './double-budgets.ts';
import { localFiles } from './local-files.ts';
import { lonePods } from './lone-pods.ts';
import { members } from './members.ts';
import type { UpgradeCheck } from './rehearsal.ts';
import { nodes } from './nodes.ts';
import { pinnedPods } from './pinned-pods.ts';
import { removedApis } from './removed-apis.ts';
import { room } from './disk-space.ts';
import { storedVersions } from './stored-versions.ts';
import { webhooks } from './webhooks.ts';

/** The checks that run before an upgrade is proposed, in the order in which they are reported. */
export const upgradeChecks: readonly UpgradeCheck[] = [
  members,
  nodes,
  room,
  budgets,
  pinnedPods,
  doubleBudgets,
  lonePods,
  localFiles,
  webhooks,
  removedApis,
  storedVersions,
  caExpiry,
];
