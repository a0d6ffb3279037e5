import { isEnabled, type Addon, type AddonCheck, type Verdict } from '../../addons/addon.ts';
import { catalog } from '../../addons/catalog/index.ts';
import { systemClock } from '../../base/clock.ts';
import type { Kube } from '../../kube/client.ts';
import { registeredNodes } from '../../view/nodes.ts';
import { verdict, type ApiCheck, type CheckResult, type VerifyContext } from './verify.ts';

const POLL_MS = 400;

function checkOf(addon: Addon, check: AddonCheck): ApiCheck {
  return {
    id: check.id,
    title: check.title,
    needsPods: true,
    applies: ({ cluster }) => isEnabled(addon, cluster),
    query: (kube, context) => settledResult(check, kube, context),
  };
}

/** The checks that the built-in add-ons bring. */
export const addonChecks: readonly ApiCheck[] = catalog.flatMap((addon) => (addon.verify ? checkOf(addon, addon.verify) : []));

/** The add-ons whose checks `slipway status` runs, and those checks. */
export const addonsInStatus: readonly Addon[] = catalog.filter(({ verify }) => verify?.inStatus);
export const addonChecksInStatus = addonChecks.filter(({ id }) => addonsInStatus.some(({ verify }) => verify?.id === id));

/** The check's result as soon as waiting cannot improve it, or at the timeout. */
async function settledResult(check: AddonCheck, kube: Kube, context: VerifyContext): Promise<CheckResult> {
  const { cluster, patience, statesAreCurrent, leftOut, stop } = context;
  const nodes = registeredNodes(context);
  // A pod on a dead node is replaced after five minutes, so a warning about it will not clear in time.
  const lacksNodes = leftOut.some((name) => nodes?.get(name)?.ready === 'Unknown');
  const isSettled = ({ findings }: Verdict): boolean => findings.every(({ ok, final }) => final || (lacksNodes && ok === 'warn'));
  const start = systemClock.now();
  for (;;) {
    const result = await check.run(kube, { cluster, nodes: statesAreCurrent ? nodes : undefined });
    const elapsed = systemClock.now() - start;
    if (isSettled(result) || elapsed >= 1000 * patience)
      return verdict(
        result.findings.map(({ final: _, hosts = [], ...finding }) => ({ ...finding, hosts })),
        result,
      );
    await systemClock.sleep(Math.max(POLL_MS, elapsed / 10), stop);
  }
}
