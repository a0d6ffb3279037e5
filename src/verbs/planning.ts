import { apply as playbook } from '../../playbooks/apply.ts';
import { SlipwayError } from '../base/errors.ts';
import { mapTexts } from '../base/redact.ts';
import { redact } from '../base/secrets.ts';
import type { Manifests } from '../config/manifests.ts';
import { readDiffs, type Diffs } from '../engine/current.ts';
import type { Playbook } from '../engine/phase.ts';
import { preparePlan, type Gathered } from '../engine/pipeline.ts';
import type { Context } from '../phases/context/context.ts';
import { artefactsToFetch } from '../phases/fetch-artifacts.ts';
import { namedCertificates } from './certificates.ts';
import { checkFlags, fetchAndCheckFlags, uncheckedWarning, type Unchecked } from './check-flags.ts';
import { compareLock } from './guards/lock.ts';
import { refuseOutOfOrder, refuseUngated } from './guards/skipped-phases.ts';
import { backupFilesIfThere, readBackupFiles } from './open/backup-files.ts';
import type { OpenCluster, Whom } from './open/cluster.ts';
import { readManifests } from './open/manifests.ts';
import { claimOwnFiles } from './own-files.ts';
import { working, type Confirm, type Proposal, type VerbPipeline } from './run.ts';
import { gatherFinished } from './unfinished-hosts.ts';

/** What verbs that bring hosts to what the cluster file says can be told. */
export interface PlanningOptions {
  /** Ids of phases that are left out. */
  skipPhase?: readonly string[];
  /** Hosts that cannot be reached are left out, and are owed what the run does. */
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
   * What must be here before a host is touched: the binaries that are asked whether they have the flags of the cluster file; what is to be compared with
   * cluster.lock; and all that comes from a bundle, because only unpacking shows whether everything in it is what it says.
   */
  fetchFirst(gathered: Gathered<Context>): Promise<void>;
}

/** What is planned, and for whom. */
export interface Wanted extends PlanningOptions, Pick<Context, 'upgrading' | 'rotating' | 'keepsSpecifications'> {
  /** Puts what the verb leaves alone in the place of what the cluster file says: see phases/context/keeping.ts. */
  keeping?: (context: Context) => Context;
  /** etcd gets data of another time: today's manifests say nothing of what belongs there, and files of this machine may be lost. */
  restoring?: boolean;
  playbook?: VerbPipeline['playbook'];
  whom?: Whom;
  /** Who is read instead, where what those of `whom` say shows that they are not enough. */
  wider?: (context: Context) => Whom | undefined;
  /** Certificates that are issued anew before their time: see namedCertificates. */
  renewing?: readonly string[] | undefined;
}

/** The whole pipeline of a verb that brings hosts to what a playbook like apply's wants. */
export function applying(open: OpenCluster, { confirm, ...wanted }: Wanted & ChangingOptions): VerbPipeline {
  const { fetchFirst, ...shared } = planning(open, wanted);
  return {
    ...shared,
    ...working(open),
    confirm: async (plan, gathered) => {
      await claimOwnFiles(plan, open, gathered.context);
      const confirmed = await confirm({ plan, context: gathered.context, diffs: await readDiffs(plan, open.runner) });
      if (confirmed) await fetchFirst(gathered);
      return confirmed;
    },
  };
}

/** What a verb would do; nothing is changed. */
export async function proposalOf(open: OpenCluster, wanted: Wanted): Promise<Pick<Proposal, 'plan' | 'diffs'>> {
  const { plan } = await preparePlan(planning(open, wanted));
  return { plan, diffs: mapTexts(await readDiffs(plan, open.runner), redact) as Diffs };
}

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
    upgrading,
    keeping = (context) => context,
    keepsSpecifications,
    restoring = false,
    renewing,
    rotating,
  }: Wanted,
): Planning {
  if (upgrading) refuseOutOfOrder(skipPhase, upgrading);
  const { cluster, locate, file, store, bundle, emit, stop } = open;
  const question = { cluster, locate, file, store, signal: stop };
  let unchecked: readonly Unchecked[] | undefined;
  let manifests: Manifests | undefined;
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
  // The binaries of another version are seldom here, and it is for them that flags have gone: an upgrade asks them in its rehearsal.
  const rehearsed = upgrading ? { ...whole, checks: [...whole.checks, askForFlags] } : whole;
  return {
    playbook: withoutPhases(rehearsed, skipPhase),
    by: open,
    gather: async () => {
      // Once for a run; before any host is asked, because the file alone can be wrong here.
      if (unchecked === undefined) {
        unchecked = await checkFlags(question);
        for (const one of unchecked.filter(({ missing }) => !(upgrading && missing)))
          emit({ code: 'warning', ...uncheckedWarning(one, 'apply fetches it and checks them before it changes a host') });
      }
      if (!restoring) manifests ??= await readManifests(open);
      ownFiles ??= await (restoring ? backupFilesIfThere(open) : readBackupFiles(open));
      const first = await read(whom);
      const more = wider?.(first.context);
      const gathered = more ? await read(more) : first;
      const found = keeping(gathered.context);
      const asked = renewing && namedCertificates(found, renewing);
      const context = {
        ...found,
        manifests,
        ownFiles,
        outageAccepted: acceptOutage,
        deleteData,
        upgrading,
        restoring,
        renewing: asked,
        rotating,
        keepsSpecifications,
      };
      return { ...gathered, context };
    },
    fetchFirst: async ({ context }) => {
      const wanted = bundle ? artefactsToFetch(context) : await compareLock(context, open);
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
  return { ...whole, skip, planChecks: [...(whole.planChecks ?? []), ...(skip.length > 0 ? [refuseUngated] : [])] };
}
