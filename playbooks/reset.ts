import type { Playbook } from '../src/engine/phase.ts';
import type { Context } from '../src/phases/context/context.ts';
import { finalBackup } from '../src/phases/reset/final-backup.ts';
import { uninstall } from '../src/phases/reset/uninstall.ts';
import { removePackages } from '../src/phases/reset/remove-packages.ts';
import { stop } from '../src/phases/reset/stop.ts';
import { unlinkNetwork } from '../src/phases/reset/unlink-network.ts';
import { refuseMisidentifiedServer } from '../src/checks/guards/changes.ts';
import { checkBeforeUninstall, warnOfNoFinalBackup } from '../src/checks/guards/uninstall.ts';
import { protectRemainingHosts } from '../src/checks/guards/quorum.ts';
import type { CheckTools } from '../src/checks/tools.ts';
import { verifyUninstalled } from '../src/checks/verifications.ts';

/** Resets hosts to their original state: the inverse of apply. */
export const reset: Playbook<Context, CheckTools> = {
  verb: 'reset',
  checks: [refuseMisidentifiedServer, protectRemainingHosts, checkBeforeUninstall, warnOfNoFinalBackup],
  phases: [finalBackup, stop, unlinkNetwork, removePackages, uninstall],
  verification: verifyUninstalled,
};
