import type { Shell } from '../base/quote.ts';
import { scriptOf } from '../base/scripts.ts';

export interface FactsRequest {
  /** IP addresses of other hosts and of a Service, whose routes are looked up. Anything that is not an IP address is ignored. */
  peers: readonly string[];
  /** An IPv4 address in the pod network, used to detect policy routing rules that bypass the main table. */
  pod?: string;
}

/**
 * POSIX sh text that prints all Facts: see templates/scripts/facts/facts.sh. It runs in a subshell, so it can be embedded in other scripts
 * without leaking names. The clock is printed immediately and the rest at the end, to avoid one SSH packet per line.
 */
export function factsScript({ peers, pod = '' }: FactsRequest): Shell {
  const PEERS = peers.filter((peer) => /^[\da-fA-F:.]+$/.test(peer));
  return `(
f_all() {
${scriptOf('facts/facts', { PEERS, POD: pod })}}
exec </dev/null 2>/dev/null
printf '\\n@facts begin\\n@facts clock %s\\n' "$(date +%s%N)"
printf '%s\\n' "$(f_all)"
) || :
`;
}
