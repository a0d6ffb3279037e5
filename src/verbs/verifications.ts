import { gatherErrors, SlipwayError } from '../base/errors.ts';
import { kubelet } from '../components/kubelet.ts';
import type { Ended } from '../engine/phase.ts';
import type { Step } from '../engine/step.ts';
import { keepingAddons } from '../phases/addons.ts';
import { plannedHosts, type Context } from '../phases/context/context.ts';
import { keepingVersions } from '../phases/context/versions.ts';
import { reconnect } from '../phases/reconnect.ts';
import { ours } from '../phases/reset/ours.ts';
import { registerStep, revivedStep, unitStep } from '../phases/steps/step-ids.ts';
import { warnOfLiveEdits } from './live-edits.ts';
import type { OpenCluster } from './open/cluster.ts';
import { looksWell, verifyCluster } from './verify.ts';

type Verification = (ended: Ended<Context>, open: OpenCluster) => Promise<void>;

/** Every check of slipway verify; where nothing was done, what the gathering told. */
export const everythingWorks: Verification = async ({ context, steps }, open) => {
  warnOfLiveEdits({ context, steps }, open);
  await verifyCluster(open, { context: withNewCertificates(context, open), quick: steps.length === 0 });
};

/** The same with the cluster services that are there: a join brings none. */
export const theNewcomersWork: Verification = async (ended, open) =>
  everythingWorks({ ...ended, context: keepingAddons(ended.context) }, open);

/** The same of a cluster without the hosts that have left it, in the versions that it has: a host may be taken out in the middle of an upgrade. */
export const theRestWorks: Verification = async ({ context, steps }, open) => {
  const hosts = context.cluster.hosts.filter(({ name }) => !context.limit?.includes(name));
  const kept = keepingAddons(keepingVersions(context));
  if (steps.length > 0) await verifyCluster(open, { context: { ...kept, cluster: { ...kept.cluster, hosts } }, quick: false });
};

/**
 * Pods that try everything out would be more of a disturbance than most repairs; a node that was away is told by nothing less. Nor is what does not look
 * well at once: a kubelet needs seconds to tell that its node is Ready again.
 */
export const whatWasMendedWorks: Verification = async ({ context, steps, readAgain }, open) => {
  warnOfLiveEdits({ context, steps }, open);
  const kept = (read: Context): Context => withNewCertificates(keepingAddons(read), open);
  if (steps.length === 0) return verifyCluster(open, { context: kept(context), quick: true });
  const wasAway = steps.some(bringsNodeBack);
  const now = kept(wasAway ? context : await readAgain());
  await verifyCluster(open, { context: now, quick: !wasAway && looksWell(open, now) });
};

const bringsNodeBack = ({ id, host: name, phase }: Step): boolean =>
  phase === reconnect.id || [unitStep({ name }, kubelet), registerStep({ name }), revivedStep({ name }, 'node')].includes(id);

/** The hosts are asked once more. Throws RESET_INCOMPLETE. */
export const nothingIsLeft: Verification = async ({ steps, readAgain }, { emit }) => {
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

const withNewCertificates = (context: Context, { state }: OpenCluster): Context => ({ ...context, inventory: state.inventory() });
