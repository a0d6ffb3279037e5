import { ownVersion } from '../../base/package-root.ts';
import { findingText } from '../../checks/check.ts';
import { preflightContext } from '../../checks/preflight/context.ts';
import { preflight as judge, preflightChecks, preflightError } from '../../checks/preflight/index.ts';
import { pathMtu } from '../../checks/preflight/path-mtu.ts';
import { reachability } from '../../checks/preflight/reachability.ts';
import { measureNetwork } from '../../checks/network/measure.ts';
import type { Measured } from '../../checks/network/measured.ts';
import { networkNeeds, newHosts } from '../../checks/network/needs.ts';
import type { Context } from '../../phases/context/context.ts';
import type { OpenCluster } from '../open/cluster.ts';

/** Every preflight check that is not left out, with what the network between the hosts lets through. */
export async function preflight(context: Context, open: OpenCluster): Promise<void> {
  runPreflight(context, { ...open, network: await measureNewHosts(context, open) });
}

/**
 * Tries what the hosts need of each other as far as it concerns hosts that have nothing of ours yet; undefined: there are none, or nobody asks.
 * On a cluster that runs, slipway verify looks at the pod network itself.
 */
async function measureNewHosts(context: Context, { runner, emit, stop, skipCheck }: OpenCluster): Promise<Measured | undefined> {
  const concerning = newHosts(context);
  if (concerning.length === 0 || [reachability, pathMtu].every(({ id }) => skipCheck.includes(id))) return undefined;
  const needs = networkNeeds({ ...context, concerning, some: true });
  if (needs.length === 0) return undefined;
  emit({ code: 'stage', stage: 'check', detail: 'testing the network between the hosts' });
  const { cluster, facts } = context;
  const measured = await measureNetwork(needs, { cluster, facts, runner, stop });
  stop.throwIfAborted();
  // Then the MTUs of the interfaces are all that is said.
  return skipCheck.includes(pathMtu.id) ? { ...measured, sizes: [] } : measured;
}

/** Warns about what a person should know, and throws for what stands in the way. Skipped checks are named, so that no report hides them. */
export function runPreflight(
  context: Context,
  { emit, skipCheck, network }: Pick<OpenCluster, 'emit' | 'skipCheck'> & { network?: Measured | undefined },
): void {
  const { limit } = context;
  const checks = preflightChecks.filter(({ id }) => !skipCheck.includes(id));
  for (const id of skipCheck) emit({ code: 'warning', message: `the check ${id} is skipped, as requested` });
  const findings = judge({ ...preflightContext(context, network), ownVersion: ownVersion() }, checks).filter(
    ({ hosts }) => limit === undefined || hosts.length === 0 || hosts.some((host) => limit.includes(host)),
  );
  const all = context.cluster.hosts.map(({ name }) => name);
  for (const found of findings)
    if (found.severity === 'warning') emit({ code: 'warning', message: findingText(found, all), hint: found.hint });
  const error = preflightError(findings, all);
  if (error) throw error;
}
