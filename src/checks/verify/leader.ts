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

/** The relevant units of Go durations, in seconds. */
const UNITS: Readonly<Record<string, number>> = { h: 3600, m: 60, s: 1, ms: 0.001 };

/** The default in seconds, or the user's value if that is longer. */
function timing({ components }: Cluster, component: Leading, flag: keyof typeof USUAL): number {
  const parts = [...(components[component]?.args[flag] ?? '').matchAll(/([\d.]{1,20})(ms|[hms])/g)];
  return Math.max(USUAL[flag], Math.ceil(parts.reduce((sum, [, amount, unit]) => sum + Number(amount) * UNITS[unit!]!, 0)));
}

const leaseSeconds = (cluster: Cluster, component: Leading): number => timing(cluster, component, 'leader-elect-lease-duration');

/** A new leader waits out the lost leader's whole lease, and may poll up to 2.2 retry periods late both before and after. */
export const takeoverSeconds = (cluster: Cluster, component: Leading): number =>
  leaseSeconds(cluster, component) + 5 * timing(cluster, component, 'leader-elect-retry-period');

export const longestTakeover = (cluster: Cluster): number => Math.max(...LEADING.map((component) => takeoverSeconds(cluster, component)));

/** The check for a component with leader election: one process holds the lease and the others wait. */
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

/** Whether the component uses leader election with its default lease, which is named after it. */
function takesLease(args: Readonly<Record<string, string>> = {}): boolean {
  const isMoved = 'leader-elect-resource-name' in args || 'leader-elect-resource-namespace' in args;
  return !isMoved && !isOff(args['leader-elect']);
}

const leaseSchema = z.object({ spec: z.object({ holderIdentity: z.string().optional() }).optional() });

interface Lease {
  holder: string;
  /** Seconds since it was renewed. */
  age: number;
  /** The process that holds it has exited. */
  lost: boolean;
}

function leaseOf(context: CheckContext): Lease | undefined {
  const found = asked(context).flatMap((host): Lease[] => {
    const [, age, lost, text] = /@lease (-?\d+)(?: (lost))? (\{.*)/.exec(context.seen(host)!) ?? [];
    if (text === undefined) return [];
    const { spec } = readAnswer(host.name, text, leaseSchema);
    return [{ holder: spec?.holderIdentity ?? '', age: Number(age), lost: lost !== undefined }];
  });
  // Only the holder's own host can see that it has exited. A host whose clock is ahead overestimates a lease's age.
  return found.find(({ lost }) => lost) ?? found.toSorted((a, b) => a.age - b.age)[0];
}

/** A holder is called HOSTNAME_UUID. */
function holderOf(context: CheckContext): string | undefined {
  return leaseOf(context)?.holder.replace(/_[0-9a-f-]{36}$/, '');
}

function leaseFindings(context: CheckContext, component: Leading): VerifyFinding[] {
  // If there is no response, the API server is at fault, and it has its own check.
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
