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
 * leaves no names behind.
 */
export function factsScript({ peers, pod = '' }: FactsRequest): Shell {
  const PEERS = peers.filter((peer) => /^[\da-fA-F:.]+$/.test(peer));
  return `(\n${scriptOf('facts/facts', { PEERS, POD: pod })}) || :\n`;
}
