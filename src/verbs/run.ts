import { codeOf, isSlipwayError, type SlipwayError } from '../base/errors.ts';
import { oncePerText } from '../base/once.ts';
import { explainUnits } from '../checks/verify/unit-log.ts';
import { readClusterFile } from '../config/load.ts';
import { writeClusterFile } from '../config/replace.ts';
import type { Diffs } from '../engine/current.ts';
import { runPipeline, type Finish, type Pipeline } from '../engine/pipeline.ts';
import type { Plan } from '../engine/plan.ts';
import type { Context } from '../phases/context/context.ts';
import { explainDrain } from '../phases/steps/drain.ts';
import { operator } from '../phases/context/operator.ts';
import { taskHandlers } from '../phases/context/tasks.ts';
import { hasOldCopy } from '../view/backups.ts';
import { noteNodeNames } from './node-names.ts';
import { serversReliedOn } from './guards/quorum.ts';
import type { OpenCluster } from './open/cluster.ts';
import { noteDebts } from './owed.ts';
import { refuseUnwritable } from './own-files.ts';
import { noteRemovals } from './removals.ts';

/** What is about to be done, for whoever has to agree to it. */
export interface Proposal {
  plan: Plan;
  /** What changes in files, where the verb shows it. */
  diffs: Diffs;
  context: Context;
}

/** Asks whoever has to agree; false ends the verb with nothing changed. */
export type Confirm = (proposal: Proposal) => Promise<boolean>;

export type VerbPipeline = Pipeline<Context, OpenCluster>;

/** What every verb that changes hosts takes from its cluster. */
export function working(
  open: OpenCluster,
): Pick<VerbPipeline, 'by' | 'runner' | 'operator' | 'lock' | 'reliesOn' | 'explain' | 'emit' | 'stop'> {
  const { runner, lock, emit, stop } = open;
  return {
    ...{ by: open, runner, lock, emit, stop },
    operator: ({ context }) => {
      const { materials, local } = operator({ store: open.store, state: open.state, context });
      return { materials, local: { ...local, ...taskHandlers(context, runner) } };
    },
    reliesOn: serversReliedOn,
    explain: (evidence) => explainDrain(evidence) ?? explainUnits(evidence),
  };
}

interface Owing {
  /** Whether the verb brings the hosts that it goes to all that they are owed, when no phase is left out. */
  pays: boolean;
}

/** `without`: what the run has left out, in words: hosts that could not be reached, and phases. */
export type Carried = Finish & { without: readonly string[] };

/** Runs the pipeline of a verb, and notes the names of its hosts and what those that it went on without are owed, also when it fails halfway. */
export async function carryOut(open: OpenCluster, pipeline: VerbPipeline, { pays }: Owing): Promise<Carried> {
  const { skip = [] } = pipeline.playbook;
  let unreached: string[] = [];
  let context: Context | undefined;
  const note = async (found: Context, paid: boolean): Promise<void> => {
    await noteDebts(open, found, { paid });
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
      // The run that made the changes may have ended before it came here.
      const changed = context ?? (hasOldCopy(gathered.context) ? gathered.context : undefined);
      context = undefined;
      // First, because the copies take the names along.
      try {
        await note(gathered.context, pays && skip.length === 0);
        if (pays) await noteRemovals(open.state.directory, gathered.context, { removed: pipeline.playbook.verb === 'remove' });
      } finally {
        if (changed !== undefined) await renewCopies(open, changed);
      }
    },
  }).catch(async (error: unknown) => {
    // Why it failed is worth more than why that could not be noted.
    if (context !== undefined) await note(context, false).catch(() => {});
    throw error;
  });
  return { ...finish, without: [...unreached, ...skip.map((id) => `the phase ${id}`)] };
}

/** Gives scheduled backups the state directory that they take along. Throws as copyState. */
export async function copyForBackups(open: OpenCluster, context: Context): Promise<void> {
  const lock = open.cluster.backup;
  if (!lock) return;
  // What encrypts them takes a moment to load.
  const { copyState, keepers } = await import('./state-copies.ts');
  await copyState(open, { context, hosts: keepers(context), lock });
}

/** The same after a run. That has done its work, whatever becomes of this. */
export async function renewCopies(open: OpenCluster, context: Context): Promise<void> {
  await copyForBackups(open, context).catch((error: unknown) => {
    // Files of this machine may be missing or read-only, which a run with nothing to do has not tried.
    if (!isSlipwayError(error) && codeOf(error) === undefined) throw error;
    const { message, hint } = error as SlipwayError;
    open.emit({
      code: 'warning',
      message: `scheduled backups do not include the current state directory: ${message}`,
      ...(hint === undefined ? {} : { hint }),
    });
  });
}

/** Makes of the text of a cluster file what it is to say after a run. */
export type Edit = (text: string) => string;

/**
 * The same pipeline, which in the end notes in the cluster file what is so then, and keeps what others have written there meanwhile; that it can is tried
 * before anybody agrees.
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
