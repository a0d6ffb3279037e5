import { messageOf } from '../../base/errors.ts';
import { HTTP_GET } from '../../base/http-get.ts';
import { quote } from '../../base/quote.ts';
import type { Host } from '../../config/cluster.ts';
import { RUN } from '../../engine/state.ts';
import { outputTimesOf } from '../../view/nodes.ts';
import { longestTakeover } from './leader.ts';
import type { AnyCheck, VerifyContext } from './verify.ts';

/** Seconds that a probe may take beyond its deliberate waits. */
const PROBE = 25;
/** The timeout when nothing is waited for. A working API server responds at once, but a busy host needs seconds to start all probes. */
const NO_WAIT_TIMEOUT = 10;

/** What all probes printed: by host, by check. */
export interface Seen {
  output: Readonly<Record<string, Readonly<Record<string, string>>>>;
  unreachable: Readonly<Record<string, string>>;
}

/**
 * Combines all probes of a host in one script. They run in parallel, each for at most `seconds` (an API server without etcd keeps its
 * callers waiting), and each prints a section.
 */
export function probeScript(probes: Readonly<Record<string, string>>, seconds: number): string {
  const file = (id: string): string => `"$s_d"/${quote(id)}`;
  return [
    `mkdir -p -m 0700 ${RUN}`,
    `s_d=$(mktemp -d ${RUN}/verify.XXXXXX) || exit 1`,
    `trap 'rm -rf "$s_d"' EXIT; trap 'exit 143' HUP INT TERM PIPE`,
    ...Object.entries(probes).flatMap(([id, text]) => [
      `printf '%s\\n' ${quote(`${HTTP_GET}${text}`)} >${file(id)}.sh`,
      `timeout -k 2 ${seconds} sh ${file(id)}.sh >${file(id)} 2>&1 </dev/null &`,
    ]),
    'wait',
    ...Object.keys(probes).map((id) => `printf '\\n@probe %s\\n' ${quote(id)}; cat ${file(id)}`),
    `printf '\\n@probe end\\n'`,
  ].join('\n');
}

/** Parses the output of probeScript, keeping only the probes in `asked`. Returns undefined if the output is incomplete. */
export function parseProbes(output: string, asked: readonly string[]): Record<string, string> | undefined {
  const { end, ...probes } = Object.fromEntries(
    output
      .split(/(?:^|\n)@probe /)
      .slice(1)
      .map((section) => {
        const end = section.indexOf('\n');
        return end === -1 ? [section, ''] : [section.slice(0, end), section.slice(end + 1).trimEnd()];
      }),
  );
  return end === undefined ? undefined : Object.fromEntries(Object.entries(probes).filter(([id]) => asked.includes(id)));
}

/** Probes all hosts in parallel, each in one round trip. An unreachable host becomes a finding and does not abort the verification. */
export async function probeHosts(context: VerifyContext, checks: readonly Pick<AnyCheck, 'id' | 'probe'>[]): Promise<Seen> {
  const output: Record<string, Record<string, string>> = {};
  const unreachable: Record<string, string> = {};
  await Promise.all(
    context.cluster.hosts.map(async (host) => {
      try {
        output[host.name] = await probeHost(context, { checks, host });
      } catch (error) {
        unreachable[host.name] = messageOf(error);
      }
    }),
  );
  return { output, unreachable };
}

async function probeHost(
  context: VerifyContext,
  { checks, host }: { checks: readonly Pick<AnyCheck, 'id' | 'probe'>[]; host: Host },
): Promise<Record<string, string>> {
  const probes = Object.fromEntries(
    checks.flatMap((check) => {
      const text = check.probe?.(host, context);
      return text === undefined ? [] : [[check.id, text]];
    }),
  );
  const seconds = context.patience === 0 ? NO_WAIT_TIMEOUT : context.patience + Math.max(PROBE, longestTakeover(context.cluster));
  const script = probeScript(probes, seconds);
  const outputTimes = outputTimesOf(host, context.cluster.hosts.length + context.leftOut.length + context.unread.length);
  for (let attempt = 1; ; attempt++) {
    const runner = await context.runner(host.name);
    const result = await runner.run(script, { timeoutMs: (seconds + PROBE) * 1000, outputTimes, signal: context.stop });
    const seen = parseProbes(result.stdout, Object.keys(probes));
    if (seen) return seen;
    // The script may have been killed. It is read-only, so it is safe to retry.
    if (attempt === 2)
      throw new Error(
        `the inspection of ${host.name} ended early (exit code ${result.code})${result.stderr === '' ? '' : `: ${result.stderr.trim().slice(-300)}`}`,
      );
  }
}
