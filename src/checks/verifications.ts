import { gatherErrors, SlipwayError } from '../base/errors.ts';
import { kubelet } from '../components/kubelet.ts';
import type { Ended } from '../engine/phase.ts';
import type { Step } from '../engine/step.ts';
import { withInstalledAddons } from '../phases/addons.ts';
import { plannedHosts, type Context } from '../phases/context/context.ts';
import { withInstalledVersions } from '../phases/context/versions.ts';
import { reconnect } from '../phases/reconnect.ts';
import { ours } from '../phases/reset/ours.ts';
import { registerStep, expiredRestartStep, unitStep } from '../phases/steps/step-ids.ts';
import { warnOfLiveEdits } from './live-edits.ts';
import type { CheckTools } from './tools.ts';
import { looksHealthy, verifyCluster } from './verify/run.ts';

type Verification = (ended: Ended<Context>, open: CheckTools) => Promise<void>;

/** Runs every check of slipway verify. If nothing was changed, it uses only the gathered state. */
export const verifyEverything: Verification = async ({ context, steps }, open) => {
  warnOfLiveEdits({ context, steps }, open);
  await verifyCluster(open, { context: withNewCertificates(context, open), quick: steps.length === 0 });
};

/** The same, limited to the installed add-ons: a join installs none. */
export const verifyJoinedHosts: Verification = async (ended, open) =>
  verifyEverything({ ...ended, context: withInstalledAddons(ended.context) }, open);

/** The same without the removed hosts, and with the installed versions: a host may be removed in the middle of an upgrade. */
export const verifyRemainingHosts: Verification = async ({ context, steps }, open) => {
  const hosts = context.cluster.hosts.filter(({ name }) => !context.limit?.includes(name));
  const kept = withInstalledAddons(withInstalledVersions(context));
  if (steps.length > 0) await verifyCluster(open, { context: { ...kept, cluster: { ...kept.cluster, hosts } }, quick: false });
};

/**
 * The smoke test would be more disruptive than most repairs. It runs only if a node was down, which nothing less can verify, or if the
 * cluster does not look healthy at once: a kubelet needs seconds to report that its node is Ready again.
 */
export const verifyRepairs: Verification = async ({ context, steps, readAgain }, open) => {
  warnOfLiveEdits({ context, steps }, open);
  const kept = (read: Context): Context => withNewCertificates(withInstalledAddons(read), open);
  if (steps.length === 0) return verifyCluster(open, { context: kept(context), quick: true });
  const wasDown = steps.some(bringsNodeBack);
  const now = kept(wasDown ? context : await readAgain());
  await verifyCluster(open, { context: now, quick: !wasDown && looksHealthy(open, now) });
};

const bringsNodeBack = ({ id, host: name, phase }: Step): boolean =>
  phase === reconnect.id || [unitStep({ name }, kubelet), registerStep({ name }), expiredRestartStep({ name }, 'node')].includes(id);

/** Reads the hosts again to confirm that no cluster files remain. Throws RESET_INCOMPLETE. */
export const verifyUninstalled: Verification = async ({ steps, readAgain }, { emit }) => {
  if (steps.length === 0) return;
  emit({ code: 'stage', stage: 'verify' });
  const context = await readAgain();
  const errors = plannedHosts(context).flatMap((host) => {
    const paths = ours(context, host, 'path');
    if (paths.length === 0) return [];
    return new SlipwayError(`cluster files remain: ${paths.join(', ')}`, {
      code: 'RESET_INCOMPLETE',
      category: 'failed',
      where: { host: host.name },
      hint: 'run the same command again; if they remain, check what recreates them on the host',
    });
  });
  if (errors.length > 0) throw gatherErrors(errors, 'not all hosts were fully reset');
};

const withNewCertificates = (context: Context, { state }: CheckTools): Context => ({ ...context, inventory: state.inventory() });
