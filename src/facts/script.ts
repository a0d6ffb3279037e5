import type { Shell } from '../base/quote.ts';
import { scriptOf } from '../base/scripts.ts';

export interface FactsRequest {
  /** IP addresses of other hosts and of a Service, to learn the way to each; anything that is no IP address is ignored. */
  peers: readonly string[];
  /** An IPv4 address in the pod network, to learn whether rules of routing lead elsewhere than the main table does. */
  pod?: string;
}

/**
 * POSIX sh text that prints everything of Facts: see templates/scripts/facts/facts.sh. It is a subshell of its own, so that it may be put between other text: it
 * leaves no names behind. The clock is printed at once and all else in the end: line by line, each would be a packet for sshd to send and for us to read.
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
