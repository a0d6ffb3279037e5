import type { Shell } from '../../base/quote.ts';
import type { Host } from '../../config/cluster.ts';
import type { Phase } from '../../engine/phase.ts';
import type { Desired } from '../../engine/step.ts';
import { plannedHosts, stateOf, type Context } from '../context/context.ts';
import { resetStep } from '../steps/step-ids.ts';
import { OURS_PROBE } from './scripts.ts';

/** The lines that the probe printed of one kind. */
export function ours(context: Context, host: Host, kind: 'path' | 'package' | 'namespace'): string[] {
  return (stateOf(context, host).probes[OURS_PROBE.name] ?? '')
    .split('\n')
    .flatMap((line) => (line.startsWith(`${kind} `) ? [line.slice(kind.length + 1)] : []));
}

/** A step on each host that has something of ours. */
export function resetting(slug: string, summary: string, script: (context: Context, host: Host) => Shell): Phase<Context>['plan'] {
  return (context) =>
    plannedHosts(context)
      .filter((host) => ours(context, host, 'path').length > 0)
      .map((host): Desired => ({
        id: resetStep(host, slug),
        host: host.name,
        summary,
        action: { kind: 'script', script: script(context, host) },
      }));
}
