import type { Playbook } from '../src/engine/phase.ts';
import type { Context } from '../src/phases/context/context.ts';
import { finalBackup } from '../src/phases/reset/final-backup.ts';
import { giveBack } from '../src/phases/reset/give-back.ts';
import { removePackages } from '../src/phases/reset/remove-packages.ts';
import { stop } from '../src/phases/reset/stop.ts';
import { unlinkNetwork } from '../src/phases/reset/unlink-network.ts';
import { refuseMistakenServer } from '../src/verbs/guards/changes.ts';
import { lookBeforeGivingBack, warnOfNoFinalBackup } from '../src/verbs/guards/giving-back.ts';
import { protectTheRest } from '../src/verbs/guards/quorum.ts';
import type { OpenCluster } from '../src/verbs/open/cluster.ts';
import { nothingIsLeft } from '../src/verbs/verifications.ts';

/** Gives hosts back as they were found: the inverse of apply. */
export const reset: Playbook<Context, OpenCluster> = {
  verb: 'reset',
  checks: [refuseMistakenServer, protectTheRest, lookBeforeGivingBack, warnOfNoFinalBackup],
  phases: [finalBackup, stop, unlinkNetwork, removePackages, giveBack],
  verification: nothingIsLeft,
};
