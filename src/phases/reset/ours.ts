import type { Shell } from '../../base/quote.ts';
import type { Host } from '../../config/cluster.ts';
import type { Phase } from '../../engine/phase.ts';
import type { Desired } from '../../engine/step.ts';
import { asInstalledOn } from '../../view/installed-providers.ts';
import { plannedHosts, stateOf, type Context } from '../context/context.ts';
import { resetStep } from '../steps/step-ids.ts';
import { INSTALLED_PROBE } from './scripts.ts';

/** The lines of one kind in the output of INSTALLED_PROBE. */
export function ours(context: Context, host: Host, kind: 'path' | 'package'): string[] {
  return (stateOf(context, host).probes[INSTALLED_PROBE.name] ?? '')
    .split('\n')
    .flatMap((line) => (line.startsWith(`${kind} `) ? [line.slice(kind.length + 1)] : []));
}

/**
 * Plans a step on each host where Slipway installed anything. `script` gets a context with the providers that the host was installed with.
 */
export function resetting(slug: string, summary: string, script: (context: Context, host: Host) => Shell): Phase<Context>['plan'] {
  return (context) =>
    plannedHosts(context)
      .filter((host) => ours(context, host, 'path').length > 0)
      .map((host): Desired => ({
        id: resetStep(host, slug),
        host: host.name,
        summary,
        action: { kind: 'script', script: script(asInstalledOn(context, host), host) },
      }));
}
