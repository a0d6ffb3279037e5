import { several } from '../base/words.ts';
import { declarations } from '../components/declare.ts';
import type { Host } from '../config/cluster.ts';
import type { Emit } from '../engine/events.ts';
import { plannedHosts, type Context } from './context/context.ts';
import { certificateState } from './issue-certificates.ts';
import { serves } from './rollout/turn.ts';
import { isPending } from './steps/drift.ts';
import { installOn } from './steps/install.ts';

/** A daemon that reads a certificate only when it starts, and whose next start is left to apply, goes on with the former one: no file shows that. */
export function warnOfFormerCertificates(context: Context, { emit }: { emit: Emit }): void {
  const left = plannedHosts(context).flatMap((host) => keepingFormer(context, host).map((unit) => `${unit} on ${host.name}`));
  if (left.length === 0) return;
  emit({
    code: 'warning',
    message: `not restarted for new certificates, because other changes are pending: ${several(left, 'daemons')}`,
    hint: 'run slipway apply before the old certificates expire',
  });
}

const keepingFormer = (context: Context, host: Host): string[] =>
  declarations(context, host).flatMap(({ component, declaration: { unit, certificates = [] } }) => {
    if (unit === undefined || !serves(context, host, unit.name)) return [];
    const isIssued = certificates.some(
      (spec) => unit.restartOnRenewal?.includes(spec.name) && !certificateState(context, host, spec).current,
    );
    return isIssued && installOn(context, host, component).some(({ start }) => start && isPending(context, start)) ? [unit.name] : [];
  });
