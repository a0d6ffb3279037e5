import { apply as playbook } from '../../playbooks/apply.ts';
import type { UserAddon } from '../addons/user-addon.ts';
import { SlipwayError } from '../base/errors.ts';
import { mapTexts } from '../base/redact.ts';
import { redact } from '../base/secrets.ts';
import { readDiffs, type Diffs } from '../engine/current.ts';
import type { Playbook } from '../engine/phase.ts';
import { preparePlan, type Gathered } from '../engine/pipeline.ts';
import type { Plan } from '../engine/plan.ts';
import { addons, toleratesAddons } from '../phases/addons.ts';
import { addonDiffs } from '../phases/addons/diffs.ts';
import { readAddons } from '../phases/addons/read.ts';
import type { Context } from '../phases/context/context.ts';
import { isRestore, upgradeOf, type Intent } from '../phases/context/intent.ts';
import { artifactsToFetch } from '../phases/fetch-artifacts.ts';
import { userManifests } from '../phases/user-manifests.ts';
import { checkFlags, fetchAndCheckFlags, uncheckedWarning, type Unchecked } from './check-flags.ts';
import { compareLock } from '../checks/guards/lock.ts';
import { refuseOutOfOrder, refuseRestartWithoutHealthCheck } from '../checks/guards/skipped-phases.ts';
import { readUserAddons } from './open/addons.ts';
import { backupFilesIfThere, readBackupFiles } from './open/backup-files.ts';
import type { OpenCluster, Whom } from './open/cluster.ts';
import { claimLocalFiles } from './local-files.ts';
import { working, type Confirm, type Proposal, type VerbPipeline } from './run.ts';
import { gatherFinished } from './unfinished-hosts.ts';

/** Options of the verbs that reconcile hosts with the cluster file. */
export interface PlanningOptions {
  /** Ids of the phases to skip. */
  skipPhase?: readonly string[];
  /** Skips unreachable hosts, and records the run as pending for them. */
  skipUnreachable?: boolean;
  /** See Context.outageAccepted. */
  acceptOutage?: boolean;
  /** See Context.deleteData. */
  deleteData?: boolean;
}

export interface ChangingOptions extends PlanningOptions {
  confirm: Confirm;
}

/** The part of the pipeline that plan and apply share. */
export interface Planning extends Pick<VerbPipeline, 'playbook' | 'by' | 'gather' | 'emit' | 'stop'> {
  /**
   * Fetches what is needed before any host is changed: the binaries that check the cluster file's flags, the artifacts to compare with
   * cluster.lock, and everything from a bundle, whose contents are only verified by unpacking it.
   */
  fetchFirst(gathered: Gathered<Context>): Promise<void>;
}

/** What to plan, and for which hosts. */
export interface Wanted extends PlanningOptions {
  /** Default: apply. */
  intent?: Intent;
  /**
   * Replaces the cluster file's settings with the installed ones where the verb must not change them: see phases/context/as-installed.ts.
   */
  retain?: (context: Context) => Context;
  playbook?: VerbPipeline['playbook'];
  whom?: Whom;
  /** The larger set of hosts to read if reading `whom` turns out not to be enough. */
  wider?: (context: Context) => Whom | undefined;
  /** Charts and programs that are fetched for the first time are pinned in cluster.lock. */
  pin?: boolean;
}

/** The complete pipeline of apply, and of verbs with a similar playbook. */
export function applying(open: OpenCluster, { confirm, ...wanted }: Wanted & ChangingOptions): VerbPipeline {
  const { fetchFirst, ...shared } = planning(open, { ...wanted, pin: true });
  return {
    ...shared,
    ...working(open),
    confirm: async (plan, gathered) => {
      await claimLocalFiles(plan, open, gathered.context);
      const confirmed = await confirm({ plan, context: gathered.context, diffs: await diffsOf(plan, gathered.context, open) });
      if (confirmed) await fetchFirst(gathered);
      return confirmed;
    },
  };
}

/** What a verb would do; nothing is changed. */
export async function proposalOf(open: OpenCluster, wanted: Wanted): Promise<Pick<Proposal, 'plan' | 'diffs'>> {
  const { plan, gathered } = await preparePlan(planning(open, wanted));
  return { plan, diffs: mapTexts(await diffsOf(plan, gathered.context, open), redact) as Diffs };
}

const diffsOf = async (plan: Plan, context: Context, { runner }: OpenCluster): Promise<Diffs> => ({
  ...(await readDiffs(plan, runner)),
  ...addonDiffs(plan, context),
});

export function planning(
  open: OpenCluster,
  {
    playbook: whole = playbook,
    whom = {},
    wider,
    skipPhase = [],
    skipUnreachable = false,
    acceptOutage,
    deleteData,
    intent = { verb: 'apply' },
    retain = (context) => context,
    pin = false,
  }: Wanted,
): Planning {
  const upgrading = upgradeOf({ intent });
  // A restore ignores the current add-ons, which need not match the restored data, and tolerates missing local files.
  const restoring = isRestore({ intent });
  if (upgrading) refuseOutOfOrder(skipPhase, upgrading);
  const { cluster, locate, file, store, bundle, emit, stop } = open;
  const question = { cluster, locate, file, store, signal: stop };
  let unchecked: readonly Unchecked[] | undefined;
  const plans = ({ id }: { id: string }): boolean => whole.phases.some((phase) => phase.id === id) && !skipPhase.includes(id);
  // Pending or broken add-ons of the user's must not stop an upgrade, a rotation or a restore, so those leave them to apply.
  const plansUserAddons = plans(userManifests) && !restoring && !toleratesAddons({ intent });
  let userAddons: UserAddon[] | undefined;
  let ownFiles: Context['ownFiles'];
  const askForFlags = async (): Promise<void> => {
    const left = await fetchAndCheckFlags({
      ...question,
      unchecked: unchecked ?? [],
      onFetch: (names) => emit({ code: 'stage', stage: 'check', detail: `fetching ${names.join(', ')} to check flags` }),
    });
    const hint = 'no bundle has one for this machine: a flag that does not exist keeps the unit from starting';
    for (const one of left) emit({ code: 'warning', ...uncheckedWarning(one, hint) });
  };
  const read = (these: Whom): Promise<Gathered<Context>> =>
    gatherFinished(open, skipUnreachable ? { without: 'skipping', ...these } : these);
  // The new version's binaries are rarely cached, and new versions are where flags get removed, so an upgrade
  // checks them in its dry run too.
  const rehearsed = upgrading ? { ...whole, checks: [...whole.checks, askForFlags] } : whole;
  return {
    playbook: withoutPhases(rehearsed, skipPhase),
    by: open,
    gather: async () => {
      // Once per run, and before any host is contacted, because this check needs only the cluster file.
      if (unchecked === undefined) {
        unchecked = await checkFlags(question);
        for (const one of unchecked.filter(({ missing }) => !(upgrading && missing)))
          emit({ code: 'warning', ...uncheckedWarning(one, 'apply fetches it and checks them before it changes a host') });
      }
      if (plansUserAddons) userAddons ??= await readUserAddons(open, open.sourceTools({ pin }));
      ownFiles ??= await (restoring ? backupFilesIfThere(open) : readBackupFiles(open));
      const first = await read(whom);
      const more = wider?.(first.context);
      const gathered = more ? await read(more) : first;
      const found = retain({ ...gathered.context, intent });
      const context = {
        ...found,
        userAddons,
        ownFiles,
        outageAccepted: acceptOutage,
        deleteData,
      };
      const addonState = plans(addons) || plansUserAddons ? await readAddons(context, open.runner) : undefined;
      return { ...gathered, context: { ...context, addonState } };
    },
    fetchFirst: async ({ context }) => {
      const wanted = bundle ? artifactsToFetch(context) : await compareLock(context, open);
      if (wanted.length > 0) {
        const work = bundle
          ? `unpacking ${wanted.length} artifacts of ${bundle.path}`
          : `fetching ${wanted.length} artifacts to compare them with cluster.lock`;
        emit({ code: 'stage', stage: 'check', detail: work });
        await store.resolve(wanted, { signal: stop });
      }
      if (!upgrading) await askForFlags();
    },
    emit,
    stop,
  };
}

function withoutPhases<C, By>(whole: Playbook<C, By>, skip: readonly string[]): Playbook<C, By> {
  const unknown = skip.find((id) => !whole.phases.some((phase) => phase.id === id));
  if (unknown !== undefined) {
    throw new SlipwayError(`there is no phase ${unknown}`, {
      code: 'PHASE_UNKNOWN',
      category: 'usage',
      hint: `phases of ${whole.verb}: ${whole.phases.map(({ id }) => id).join(', ')}`,
    });
  }
  return { ...whole, skip, planChecks: [...(whole.planChecks ?? []), ...(skip.length > 0 ? [refuseRestartWithoutHealthCheck] : [])] };
}
