import { sh, type Shell } from '../base/quote.ts';
import { RUN, type HostState } from '../engine/state.ts';

/** Has a file for each unit that ran with certificates that had ended, which tells of which start of it that was. A boot empties it. */
const CUT_OFF = `${RUN}/cut-off`;

/**
 * Minutes after which they serve without a restart, and must not have one out of turn. Every five they look whether their connections are of a former
 * certificate: client-go, CertCallbackRefreshDuration in transport/cert_rotation.go.
 */
const RECOVERY = 6;

const START: Shell = 'systemctl show -P InvocationID "$s_unit"';

/** Notes these units as they run now. */
export const notingCutOff = (units: readonly string[]): Shell =>
  sh`mkdir -p ${CUT_OFF}\nfor s_unit in ${units}; do ` + `${START} >${CUT_OFF}/"$s_unit"; done`;

/** Prints those that have neither been restarted since, nor recovered. */
export const CUT_OFF_PROBE = {
  name: 'cut-off',
  script: `[ ! -d ${CUT_OFF} ] || find ${CUT_OFF} -type f -mmin -${RECOVERY} -printf '%f\\n' | while read -r s_unit; do
  [ "$(cat ${CUT_OFF}/"$s_unit")" != "$(${START})" ] || echo "$s_unit"
done`,
};

/** The units that an interrupted run has not come to restart. */
export const leftCutOff = ({ probes }: HostState): string[] => (probes[CUT_OFF_PROBE.name] ?? '').split('\n').filter((unit) => unit !== '');
