import * as z from 'zod';
import { scriptOf } from '../../base/scripts.ts';
import { count } from '../../base/words.ts';
import { isControlPlane, KUBECTL } from '../../components/topology.ts';
import type { Cluster } from '../../config/cluster.ts';
import { isOff } from '../../config/flags.ts';
import { readAnswer } from '../../kube/answer.ts';
import { asked, healthFindings, healthProbe } from './health.ts';
import { failing, verdict, type CheckContext, type VerifyFinding, type VerifyCheck } from './verify.ts';

const LEADING = ['kube-controller-manager', 'kube-scheduler'] as const;
type Leading = (typeof LEADING)[number];

/** Seconds: a leader renews its lease every 2 s and loses it after 15 s (client-go's leader election as both components use it). */
const USUAL = { 'leader-elect-lease-duration': 15, 'leader-elect-retry-period': 2 };

/** Of Go's durations, those that count here. */
const UNITS: Readonly<Record<string, number>> = { h: 3600, m: 60, s: 1, ms: 0.001 };

/** The usual seconds, or the user's where these are more. */
function timing({ components }: Cluster, component: Leading, flag: keyof typeof USUAL): number {
  const parts = [...(components[component]?.args[flag] ?? '').matchAll(/([\d.]{1,20})(ms|[hms])/g)];
  return Math.max(USUAL[flag], Math.ceil(parts.reduce((sum, [, amount, unit]) => sum + Number(amount) * UNITS[unit!]!, 0)));
}

const leaseSeconds = (cluster: Cluster, component: Leading): number => timing(cluster, component, 'leader-elect-lease-duration');

/** A new leader watches the lease of a lost one for its whole length before it takes it, and looks up to 2.2 periods late, before and after. */
export const takeoverSeconds = (cluster: Cluster, component: Leading): number =>
  leaseSeconds(cluster, component) + 5 * timing(cluster, component, 'leader-elect-retry-period');

export const longestTakeover = (cluster: Cluster): number => Math.max(...LEADING.map((component) => takeoverSeconds(cluster, component)));

/** One process of several leads, and says so in a lease; the others wait. */
export function leadingCheck(component: Leading, title: string): VerifyCheck {
  return {
    id: component.replace('kube-', ''),
    title,
    covers: isControlPlane,
    probe(host, context) {
      if (!isControlPlane(host)) return undefined;
      const health = healthProbe(context, { host, component })!;
      if (!takesLease(context.cluster.components[component]?.args)) return health;
      const wait = {
        PATIENCE: context.patience,
        TAKEOVER: context.patience === 0 ? 0 : Math.max(context.patience, takeoverSeconds(context.cluster, component)),
        FRESH: leaseSeconds(context.cluster, component),
      };
      return [health, scriptOf('phases/started'), scriptOf('checks/leader', { KUBECTL, COMPONENT: component, ...wait })].join('\n');
    },
    run(context) {
      const findings = [...healthFindings(context, component), ...leaseFindings(context, component)];
      const holder = holderOf(context);
      return verdict(findings, {
        message: `${count(asked(context).length, 'process', 'processes')} healthy${holder ? `, ${holder} leads` : ''}`,
        data: { leader: holder },
      });
    },
  };
}

/** The one that bears its name. */
function takesLease(args: Readonly<Record<string, string>> = {}): boolean {
  const isMoved = 'leader-elect-resource-name' in args || 'leader-elect-resource-namespace' in args;
  return !isMoved && !isOff(args['leader-elect']);
}

const leaseSchema = z.object({ spec: z.object({ holderIdentity: z.string().optional() }).optional() });

interface Lease {
  holder: string;
  /** Seconds since it was renewed. */
  age: number;
  /** By a process that has ended. */
  lost: boolean;
}

function leaseOf(context: CheckContext): Lease | undefined {
  const found = asked(context).flatMap((host): Lease[] => {
    const [, age, lost, text] = /@lease (-?\d+)(?: (lost))? (\{.*)/.exec(context.seen(host)!) ?? [];
    if (text === undefined) return [];
    const { spec } = readAnswer(host.name, text, leaseSchema);
    return [{ holder: spec?.holderIdentity ?? '', age: Number(age), lost: lost !== undefined }];
  });
  // Only the holder's own host can tell that it is lost. To one whose clock is ahead, a lease is older than it is.
  return found.find(({ lost }) => lost) ?? found.toSorted((a, b) => a.age - b.age)[0];
}

/** A holder is called HOSTNAME_UUID. */
function holderOf(context: CheckContext): string | undefined {
  return leaseOf(context)?.holder.replace(/_[0-9a-f-]{36}$/, '');
}

function leaseFindings(context: CheckContext, component: Leading): VerifyFinding[] {
  // Without an answer the API server is to blame, which has a check of its own.
  if (!asked(context).some((host) => /@lease .*(?:\{|NotFound)/.test(context.seen(host)!))) return [];
  const lease = leaseOf(context);
  const hint = `journalctl -u ${component} on the host shows details`;
  if (!lease) return [failing([], `${component} has no leader: its lease was never acquired`, { hint })];
  if (lease.holder === '')
    return [failing([], `${component} has no leader: the last one released its lease when it was stopped`, { hint })];
  if (lease.age > leaseSeconds(context.cluster, component) || lease.lost)
    return [failing([], `${component} has no leader: ${holderOf(context)!} last renewed its lease ${lease.age} s ago`, { hint })];
  return [];
}
