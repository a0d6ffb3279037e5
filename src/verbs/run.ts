import { systemClock } from '../base/clock.ts';
import { codeOf, isSlipwayError, type SlipwayError } from '../base/errors.ts';
import { oncePerText } from '../base/once.ts';
import { explainUnits } from '../checks/verify/unit-log.ts';
import { readClusterFile } from '../config/load.ts';
import { writeClusterFile } from '../config/replace.ts';
import type { Diffs } from '../engine/current.ts';
import { runPipeline, type Finish, type Pipeline } from '../engine/pipeline.ts';
import type { Plan } from '../engine/plan.ts';
import type { Context } from '../phases/context/context.ts';
import { operator } from '../phases/context/operator.ts';
import { taskHandlers } from '../phases/context/tasks.ts';
import { hasOldCopy } from '../view/backups.ts';
import { noteNodeNames } from './node-names.ts';
import { serversReliedOn } from '../checks/guards/quorum.ts';
import type { OpenCluster } from './open/cluster.ts';
import { notePendingWork } from '../phases/context/pending-work.ts';
import { refuseUnwritable } from './local-files.ts';
import { noteRemovals } from './removals.ts';

/** What is about to be done, for confirmation. */
export interface Proposal {
  plan: Plan;
  /** File diffs, if the verb shows them. */
  diffs: Diffs;
  context: Context;
}

/** Asks for confirmation. False ends the verb with nothing changed. */
export type Confirm = (proposal: Proposal) => Promise<boolean>;

export type VerbPipeline = Pipeline<Context, OpenCluster>;

/** The pipeline fields that all verbs that change hosts share. */
export function working(
  open: OpenCluster,
): Pick<VerbPipeline, 'by' | 'runner' | 'operator' | 'lock' | 'reliesOn' | 'explain' | 'emit' | 'stop'> {
  const { runner, lock, emit, stop } = open;
  return {
    ...{ by: open, runner, lock, emit, stop },
    operator: ({ context }) => {
      const { materials, local } = operator({ store: open.store, state: open.state, context });
      return { materials, local: { ...local, ...taskHandlers(context, systemClock) } };
    },
    reliesOn: serversReliedOn,
    explain: explainUnits,
  };
}

interface Completion {
  /** Whether the verb completes all pending work on the hosts that it reaches, provided that no phase is skipped. */
  completesPending: boolean;
}

/** `without`: what the run skipped, for messages: unreachable hosts and phases. */
export type Carried = Finish & { without: readonly string[] };

/** Runs a verb's pipeline, then records the node names and the pending work of skipped hosts, even if the run fails halfway. */
export async function carryOut(open: OpenCluster, pipeline: VerbPipeline, { completesPending }: Completion): Promise<Carried> {
  const { skip = [] } = pipeline.playbook;
  let unreached: string[] = [];
  let context: Context | undefined;
  const note = async (found: Context, paid: boolean): Promise<void> => {
    await notePendingWork(open, found, { paid });
    await noteNodeNames(open.state.directory, found);
  };
  const finish = await runPipeline({
    ...pipeline,
    operator: (gathered) => {
      ({ context } = gathered);
      return pipeline.operator(gathered);
    },
    record: async (gathered) => {
      await pipeline.record?.(gathered);
      unreached = (gathered.context.skipped ?? []).map(({ host }) => host.name);
      // The run that made the changes may have been interrupted before it updated the copies.
      const changed = context ?? (hasOldCopy(gathered.context) ? gathered.context : undefined);
      context = undefined;
      // This comes first, because the copies include the names.
      try {
        await note(gathered.context, completesPending && skip.length === 0);
        if (completesPending) await noteRemovals(open.state.directory, gathered.context, { removed: pipeline.playbook.verb === 'remove' });
      } finally {
        if (changed !== undefined) await refreshStateCopies(open, changed);
      }
    },
  }).catch(async (error: unknown) => {
    // The original error matters more than a failure to record it.
    if (context !== undefined) await note(context, false).catch(() => {});
    throw error;
  });
  return { ...finish, without: [...unreached, ...skip.map((id) => `the phase ${id}`)] };
}

/** Updates the copy of the state directory that scheduled backups include. Throws as copyState. */
export async function copyForBackups(open: OpenCluster, context: Context): Promise<void> {
  const lock = open.cluster.backup;
  if (!lock) return;
  // Loaded lazily, because the encryption code is slow to load.
  const { copyState, keepers } = await import('./state-copies.ts');
  await copyState(open, { context, hosts: keepers(context), lock });
}

/** Like copyForBackups, after a run. The run has already succeeded, so a failure is only a warning. */
export async function refreshStateCopies(open: OpenCluster, context: Context): Promise<void> {
  await copyForBackups(open, context).catch((error: unknown) => {
    // Local files may be missing or read-only, which a run with nothing to do has not checked.
    if (!isSlipwayError(error) && codeOf(error) === undefined) throw error;
    const { message, hint } = error as SlipwayError;
    open.emit({
      code: 'warning',
      message: `scheduled backups do not include the current state directory: ${message}`,
      ...(hint === undefined ? {} : { hint }),
    });
  });
}

/** Transforms the text of a cluster file into what it should be after a run. */
export type Edit = (text: string) => string;

/**
 * Extends a pipeline to edit the cluster file at the end, keeping changes that others made to it meanwhile. Before confirmation, it checks
 * that the edit is possible.
 */
export function noting(pipeline: VerbPipeline, file: string, edit: Edit): VerbPipeline {
  const edited = oncePerText(edit);
  return {
    ...pipeline,
    confirm: async (plan, gathered) => {
      await refuseUnwritable(file);
      edited(await readClusterFile(file));
      return pipeline.confirm(plan, gathered);
    },
    record: async () => writeClusterFile(file, edited(await readClusterFile(file))),
  };
}
