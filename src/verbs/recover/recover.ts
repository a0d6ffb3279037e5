import { readdir, rm } from 'node:fs/promises';
import { isSlipwayError, SlipwayErrors } from '../../base/errors.ts';
import { unlessMissing } from '../../base/files.ts';
import { together, type Finish } from '../../engine/pipeline.ts';
import type { Context } from '../../phases/context/context.ts';
import { advance } from '../../phases/context/operator.ts';
import { formatInventory } from '../../pki/inventory.ts';
import { beingRecovered, stageOf } from '../../pki/rotation.ts';
import { INVENTORY } from '../../pki/state-files.ts';
import { authorities } from '../../pki/types.ts';
import type { OpenCluster } from '../open/cluster.ts';
import { rotate, type Rotated } from '../rotate.ts';
import type { Confirm } from '../run.ts';
import { adoptCertificates } from './adopt-certificates.ts';
import { importKeys } from './import-keys.ts';

export interface RecoverOptions {
  confirm: Confirm;
  /** Stop while the old and the new CAs are both trusted, so that pods can be restarted first. */
  pause: boolean;
}

export type Recovered = Pick<Rotated, 'finish' | 'waitsFor'>;

/**
 * Takes over a running cluster whose state directory is lost: imports what the control planes have, then rotates to new CAs. The state
 * directory records the progress, so an interrupted recovery resumes. Undefined: the state directory is complete.
 */
export async function recoverState(open: OpenCluster, { confirm, pause }: RecoverOptions): Promise<Recovered | undefined> {
  const { state } = open;
  const undo = await undoing(open);
  let isConfirmed = false;
  const confirmOnce: Confirm = async (proposal) => (isConfirmed ||= await confirm(proposal));
  try {
    if (Object.keys(state.inventory().authorities).length === 0) await importKeys(open);
    const context = await gatherAll(open);
    if (beingRecovered(state.inventory()).length === 0) return undefined;
    // Again, for hosts that were unreachable when the keys were imported.
    await adoptCertificates(open, context);
    // The new CAs come first, because only they can sign a certificate that a host lacks or that has expired.
    const lost = beingRecovered(state.inventory()).filter((name) => stageOf(state.inventory(), name) === 'add');
    if (lost.length > 0) await advance(new Set(lost), { state, context });
    const recovered = await replaceCas(open, { confirm: confirmOnce, pause });
    if (recovered.finish.kind === 'declined') await undo();
    return recovered;
  } catch (error) {
    // Removing a dead host needs the imported keys.
    const needsKeys = isSlipwayError(error) && error.code === 'RECOVERY_HOST_UNREACHABLE';
    if (!isConfirmed && !needsKeys) await undo();
    throw error;
  }
}

/** A CA that was in the middle of a rotation needs a second round: the first only completes that rotation. */
async function replaceCas(open: OpenCluster, { confirm, pause }: RecoverOptions): Promise<Recovered> {
  let finish: Finish = { kind: 'unchanged' };
  for (;;) {
    const names = beingRecovered(open.state.inventory());
    if (names.length === 0) return { finish, waitsFor: undefined };
    const rotated = await rotate(open, { names, among: authorities, waitsForPods: pause, confirm });
    finish = together(finish, rotated.finish);
    if (finish.kind === 'declined' || rotated.waitsFor) return { finish, waitsFor: rotated.waitsFor };
  }
}

/** A host that missed the rotation would be locked out of the cluster. Throws RECOVERY_HOST_UNREACHABLE (unreachable). */
async function gatherAll(open: OpenCluster): Promise<Context> {
  try {
    return (await open.gather()).context;
  } catch (error) {
    if (!isSlipwayError(error) || error.category !== 'unreachable' || beingRecovered(open.state.inventory()).length === 0) throw error;
    const causes = error instanceof SlipwayErrors ? error.errors : [error];
    const hint = 'make them reachable, or remove them with slipway remove HOST --dead; then run slipway state recover again';
    throw new SlipwayErrors(
      'the keys are recovered, but replacing the CAs needs all hosts',
      { code: 'RECOVERY_HOST_UNREACHABLE', category: 'unreachable', hint },
      causes,
    );
  }
}

/** Returns a function that resets the state directory to what it is now. A leftover would make `state pull` refuse. */
async function undoing({ state, cluster }: OpenCluster): Promise<() => Promise<void>> {
  const { directory } = state;
  const [inventory, files] = [state.inventory(), await state.files()];
  const wasEmpty = ((await unlessMissing(readdir(directory))) ?? []).length === 0;
  return async () => {
    if (state.inventory() === inventory) return;
    await state.putBack(new Map([[INVENTORY, Buffer.from(formatInventory(cluster.name, inventory))], ...files]));
    if (!wasEmpty) return;
    await state.close();
    await rm(directory, { recursive: true });
  };
}
