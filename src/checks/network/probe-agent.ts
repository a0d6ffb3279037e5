import type { Shell } from '../../base/quote.ts';
import { programOf, scriptOf } from '../../base/scripts.ts';

/** The number of concurrent connection attempts. A file descriptor set holds 1024. */
const AT_ONCE = 500;

/** A script that listens and probes until its standard input closes. See templates/scripts/checks/probe-agent.sh for the protocol. */
export function probeAgentScript({ address, token }: { address: string; token: string }): Shell {
  return scriptOf('checks/probe-agent', {
    ADDRESS: address,
    TOKEN: token,
    MOST: AT_ONCE,
    PERL: programOf('checks/probe-agent.pl'),
    PYTHON: programOf('checks/probe-agent.py'),
  });
}
