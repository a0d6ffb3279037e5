// A change rolls itself back when its health check fails. If the host loses power or reboots first, a unit that exists only during the
// change rolls it back at boot.
import { sh, type Shell } from '../base/quote.ts';
import { programOf, scriptOf } from '../base/scripts.ts';
import { KEPT, RECORD, WANTS } from './state.ts';

const UNIT = 'slipway-rollback.service';
const paths = { SCRIPT: `${KEPT}/rollback`, UNIT_FILE: `/etc/systemd/system/${UNIT}`, UNIT_LINK: `${WANTS}/${UNIT}` };

/** Defines `s_disarm`, which cancels the rollback at boot. */
export const disarmFunction = (): Shell => scriptOf('engine/disarm', paths);

/** Defines `s_disarm` and `s_restore_kept`. */
export const rollbackFunctions = (): Shell => scriptOf('engine/kept', { KEPT, RECORD }) + disarmFunction();

/**
 * Sets up the rollback at boot for the change that has just been opened. `irreversible` defines `s_irreversible`. A failure here does not
 * stop the change.
 */
export function armRollback(irreversible: Shell): Shell {
  const script = `${irreversible}\n${rollbackFunctions()}${scriptOf('engine/boot-rollback')}`;
  const { SCRIPT, UNIT_FILE, UNIT_LINK } = paths;
  return sh`printf %s ${script} >${SCRIPT} && printf %s ${programOf(`engine/${UNIT}`)} >${UNIT_FILE} &&
  ln -sfT ${UNIT_FILE} ${UNIT_LINK} && sync ${SCRIPT} ${`${KEPT}/record`} ${UNIT_FILE} || s_disarm`;
}
