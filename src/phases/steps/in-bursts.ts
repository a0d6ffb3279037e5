import type { Shell } from '../../base/quote.ts';
import { KUBECTL_BURST } from '../../components/topology.ts';

/**
 * Shell text that runs a command for all positional parameters, with as many of them in `$s_some` as kubectl takes without a pause. It fails in the end when
 * one of the calls has.
 */
export const inBursts = (command: Shell): Shell =>
  `printf '%s\\n' "$@" | xargs -n ${KUBECTL_BURST} | { s_code=0; while read -r s_some; do ${command} </dev/null || s_code=1; done; exit $s_code; }`;
