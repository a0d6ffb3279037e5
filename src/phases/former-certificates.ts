import { several } from '../base/words.ts';
import { declarations } from '../components/declare.ts';
import type { Host } from '../config/cluster.ts';
import type { Emit } from '../engine/events.ts';
import { plannedHosts, type Context } from './context/context.ts';
import { certificateState } from './issue-certificates.ts';
import { serves } from './rollout/turn.ts';
import { isPending } from './steps/drift.ts';
import { installOn } from './steps/install.ts';

/**
 * Warns of daemons that keep using an old certificate, because they read it only at startup and their restart is left to apply. The files
 * on the host do not reveal this.
 */
export function warnOfFormerCertificates(context: Context, { emit }: { emit: Emit }): void {
  const left = plannedHosts(context).flatMap((host) => withFormer(context, host).map((unit) => `${unit} on ${host.name}`));
  if (left.length === 0) return;
  emit({
    code: 'warning',
    message: `not restarted for new certificates, because other changes are pending: ${several(left, 'daemons')}`,
    hint: 'run slipway apply before the old certificates expire',
  });
}

const withFormer = (context: Context, host: Host): string[] =>
  declarations(context, host).flatMap(({ component, declaration: { unit, certificates = [] } }) => {
    if (unit === undefined || !serves(context, host, unit.name)) return [];
    const isIssued = certificates.some(
      (spec) => unit.restartOnRenewal?.includes(spec.name) && !certificateState(context, host, spec).current,
    );
    return isIssued && installOn(context, host, component).some(({ start }) => start && isPending(context, start)) ? [unit.name] : [];
  });
