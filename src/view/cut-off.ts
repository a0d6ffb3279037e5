import { sh, type Shell } from '../base/quote.ts';
import { RUN, type HostState } from '../engine/state.ts';

/** Contains a file with the invocation id of each unit that was running with expired certificates. A reboot empties it. */
const CUT_OFF = `${RUN}/cut-off`;

/**
 * Minutes after which these units recover without a restart, and must not be restarted outside a rolling update. Every five minutes they
 * check whether their connections use an old certificate: client-go, CertCallbackRefreshDuration in transport/cert_rotation.go.
 */
const RECOVERY = 6;

const START: Shell = 'systemctl show -P InvocationID "$s_unit"';

/** Records the current invocation of these units. */
export const recordCutOffUnits = (units: readonly string[]): Shell =>
  sh`mkdir -p ${CUT_OFF}\nfor s_unit in ${units}; do ` + `${START} >${CUT_OFF}/"$s_unit"; done`;

/** Prints the recorded units that have neither restarted nor recovered since. */
export const CUT_OFF_PROBE = {
  name: 'cut-off',
  script: `[ ! -d ${CUT_OFF} ] || find ${CUT_OFF} -type f -mmin -${RECOVERY} -printf '%f\\n' | while read -r s_unit; do
  [ "$(cat ${CUT_OFF}/"$s_unit")" != "$(${START})" ] || echo "$s_unit"
done`,
};

/** The units that an interrupted run has not restarted yet. */
export const leftCutOff = ({ probes }: HostState): string[] => (probes[CUT_OFF_PROBE.name] ?? '').split('\n').filter((unit) => unit !== '');
