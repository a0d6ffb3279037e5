import { ownVersion } from '../../base/package-root.ts';
import { findingText } from '../check.ts';
import { preflightContext } from '../preflight/context.ts';
import { preflight as judge, preflightChecks, preflightError } from '../preflight/index.ts';
import { pathMtu } from '../preflight/path-mtu.ts';
import { reachability } from '../preflight/reachability.ts';
import { measureNetwork } from '../network/measure.ts';
import type { Measured } from '../network/measured.ts';
import { networkNeeds, newHosts } from '../network/needs.ts';
import type { Context } from '../../phases/context/context.ts';
import type { CheckTools } from '../tools.ts';

/** Runs every preflight check that is not skipped, including the connectivity tests between hosts. */
export async function preflight(context: Context, open: CheckTools): Promise<void> {
  runPreflight(context, { ...open, network: await measureNewHosts(context, open) });
}

/**
 * Tests connectivity to and from hosts that are not installed yet. Returns undefined if there are none or those checks are skipped. On a
 * running cluster, slipway verify tests the pod network itself.
 */
async function measureNewHosts(context: Context, { runner, emit, stop, skipCheck }: CheckTools): Promise<Measured | undefined> {
  const concerning = newHosts(context);
  if (concerning.length === 0 || [reachability, pathMtu].every(({ id }) => skipCheck.includes(id))) return undefined;
  const needs = networkNeeds({ ...context, concerning, some: true });
  if (needs.length === 0) return undefined;
  emit({ code: 'stage', stage: 'check', detail: 'testing the network between the hosts' });
  const { cluster, providers, facts } = context;
  const measured = await measureNetwork(needs, { cluster, providers, facts, runner, stop });
  stop.throwIfAborted();
  // With path-mtu skipped, only the interface MTUs are reported.
  return skipCheck.includes(pathMtu.id) ? { ...measured, sizes: [] } : measured;
}

/** Emits warnings and throws for errors. Skipped checks are named, so that no report hides them. */
export function runPreflight(
  context: Context,
  { emit, skipCheck, network }: Pick<CheckTools, 'emit' | 'skipCheck'> & { network?: Measured | undefined },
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
