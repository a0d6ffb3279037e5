import { rotate as playbook } from '../../playbooks/rotate.ts';
import { isSlipwayError, SlipwayError } from '../base/errors.ts';
import { list } from '../base/words.ts';
import { flagReplacing } from '../components/kube-apiserver.ts';
import { isControlPlane } from '../components/topology.ts';
import type { LocalHandler } from '../engine/materials.ts';
import { runPipeline, together, type Finish } from '../engine/pipeline.ts';
import { isBare, plannedHosts, type Context } from '../phases/context/context.ts';
import { advance } from '../phases/context/operator.ts';
import { userCertificates } from '../pki/user-certificates.ts';
import { isInUse, isSecret, rotatableName, settledAt, signsElsewhere, stageOf, tokensReplacedAt, type Rotatable } from '../pki/rotation.ts';
import type { CaRecord } from '../pki/types.ts';
import type { OpenCluster } from './open/cluster.ts';
import { applying, type Wanted } from './planning.ts';
import { copyForBackups, refreshStateCopies, type Confirm, type VerbPipeline } from './run.ts';
import { takeLocalSnapshots } from './take-snapshots.ts';

export interface RotateOptions {
  /** If empty: the rotations in progress, or else all of `among`. */
  names: readonly Rotatable[];
  among: readonly Rotatable[];
  /**
   * Invalidates tokens signed by the previous ServiceAccount key without waiting for pods to get new ones. No earlier key remains
   * afterwards, even one from a rotation in progress.
   */
  endTokens?: boolean;
  /** Whether to pause before switching to a `kubernetes` CA that the previous one could not cross-sign. Default: true. */
  waitsForPods?: boolean;
  confirm: Confirm;
}

export interface Rotated {
  finish: Finish;
  /** What the operator must do before the rotation can continue: have certificates signed externally, or restart pods. */
  waitsFor: 'signatures' | 'pods' | undefined;
  /** Rotations that an earlier run had started, so no new key was generated for them. */
  resumed: readonly Rotatable[];
  /** Imported CAs, which are only rotated when named explicitly. */
  spared: readonly Rotatable[];
  /** The users whose kubeconfigs the cluster no longer accepts. */
  refused: readonly string[];
  /**
   * The previous ServiceAccount key stays valid at least until this time, in milliseconds since 1970. Undefined if it is no longer valid.
   */
  acceptedUntil: number | undefined;
}

/**
 * Rotates CAs and keys in a running cluster: see pki/rotation.ts. The state directory records the stage, and the next stage begins only
 * when all hosts have reached it, so an interrupted run can always be resumed.
 */
export async function rotate(open: OpenCluster, options: RotateOptions): Promise<Rotated> {
  const { names, among: all, endTokens = false, waitsForPods = true, confirm } = options;
  const { state, emit } = open;
  const stage = (name: Rotatable): ReturnType<typeof stageOf> => stageOf(state.inventory(), name);
  if (!isInUse(state.inventory()))
    throw new SlipwayError(`cluster ${open.cluster.name} has no CAs or keys yet`, {
      code: 'NOT_INSTALLED',
      category: 'usage',
      hint: 'install it first: slipway apply',
    });
  const among = withoutReplaced(open, { names, among: all });
  const begun = among.filter((name) => stage(name) !== 'add');
  // An operator who imported a CA also decides when to replace it.
  const own = among.filter((name) => isSecret(name) || state.inventory().authorities[name]?.ca === undefined);
  let left = names.length > 0 ? names : begun.length > 0 && !endTokens ? begun : own;
  const spared = names.length > 0 ? [] : among.filter((name) => !own.includes(name) && !left.includes(name));
  const earlier = left.filter((name) => begun.includes(name));
  // The keys of an unfinished rotation may be the ones that leaked.
  const again = new Set(endTokens ? earlier : []);
  const issuedTo = left.includes('kubernetes') ? credentials(open) : [];
  if (issuedTo.length > 0)
    emit({
      code: 'warning',
      message: `the cluster will not accept the kubeconfigs of ${list(issuedTo)} any more: they need new ones then`,
    });

  let agreed = false;
  let context: Context | undefined;
  /** The original state directory, for rollback when planning has to advance the stage before the operator has confirmed. */
  let untouched: ReadonlyMap<string, Buffer> | undefined;
  const ask: Confirm = async (proposal) => {
    const yes = await confirm(proposal);
    if (yes) untouched = undefined;
    return yes;
  };
  const rollBackState = async (): Promise<void> => untouched && state.putBack(untouched);
  const run = (rotating: readonly Rotatable[], wanted: Wanted = {}): Promise<Finish> => {
    // Releases the previous stage's context, and everything cached for it.
    context = undefined;
    const pipeline = applying(open, {
      playbook,
      ...wanted,
      intent: { verb: 'rotate', advancing: new Set(rotating) },
      // Confirming the first stage confirms all of them.
      confirm: async (proposal) => {
        if (!agreed && !(await ask(proposal))) return false;
        // If the hosts did not accept the copy, their backups would continue with outdated keys.
        await copyForBackups(open, proposal.context);
        return true;
      },
    });
    return runPipeline({ ...copyingFirst(open, pipeline), record: (gathered) => refreshStateCopies(open, (context = gathered.context)) });
  };
  // Pods that have loaded only the previous CA would not trust the new one, so they need a period in which both are trusted.
  const isUnvouched = (name: Rotatable): boolean =>
    waitsForPods && name === 'kubernetes' && stage(name) === 'use' && signsElsewhere(state.inventory().authorities[name]);
  const hasTokens = (name: Rotatable): boolean => name === 'service-account.key' && stage(name) === 'drop';
  const isHeld = (name: Rotatable): boolean => hasTokens(name) && !endTokens && acceptedUntil(open) > Date.now();

  /**
   * Brings the hosts to the stage that the state directory records, or to the next stage if the current one needs certificates from a CA
   * that can no longer issue them.
   */
  const catchUp = async (): Promise<Finish> => {
    const signer = (name: Rotatable): CaRecord | undefined => (isSecret(name) ? undefined : state.inventory().authorities[name]);
    const ended = left.filter((name) => ['add', 'use'].includes(stage(name)) && (signer(name)?.notAfter ?? Infinity) <= Date.now());
    const fresh = ended.filter((name) => stage(name) === 'add');
    if (fresh.length > 0) {
      untouched = await state.files();
      await advance(new Set(fresh), { state, context: (await open.gather()).context });
    }
    // Signing requests are only created for the new CA.
    const unasked = left.filter((name) => stage(name) === 'use' && signsElsewhere(signer(name)));
    const skipTo = async (next: readonly Rotatable[]): Promise<Finish> => {
      const finish = await run(next);
      agreed = true;
      return finish;
    };
    if (ended.length > 0) return skipTo(ended);
    const orElse = (instead: () => Promise<Finish>) => (error: unknown) => {
      if (unasked.length === 0 || !isUnsigned(error)) throw error;
      return instead();
    };
    return run([])
      .catch(orElse(() => run([], WITHOUT_BARE)))
      .catch(orElse(() => skipTo(unasked)));
  };

  let finish = await catchUp().catch(async (error: unknown) => {
    // Requests that wait for a signature must stay.
    if (!isUnsigned(error)) await rollBackState();
    throw error;
  });
  if (finish.kind === 'declined') await rollBackState();
  let waitsFor: Rotated['waitsFor'];
  while (finish.kind !== 'declined') {
    const over = left.filter((name) => stage(name) === 'forget');
    // Earlier snapshots need the dropped key. This comes before the rotation is recorded as complete, so that an interrupted run repeats
    // it.
    if (over.includes('encryption-key')) await takeLocalSnapshots(open, context!);
    if (over.length > 0) await state.advance(new Set(over), new Map());
    // A waiting period starts when the hosts reach the stage, not when the state directory did.
    const arrived = left.filter((name) => (hasTokens(name) || isUnvouched(name)) && settledAt(state.inventory(), name) === undefined);
    for (const name of arrived) await state.settle(name);
    if (over.length + arrived.length > 0) await refreshStateCopies(open, context!);
    const paused = arrived.filter(isUnvouched);
    if (paused.length > 0) waitsFor = 'pods';
    const done = over.filter((name) => !again.delete(name));
    left = left.filter((name) => !done.includes(name) && !isHeld(name) && !paused.includes(name));
    if (left.length === 0) break;
    try {
      finish = together(finish, await run(left));
    } catch (error) {
      // The pause is already recorded and must be reported: a host that is not installed yet may be waiting for it to end.
      if (waitsFor === 'pods' && isUnsigned(error)) break;
      // All hosts trust the new CA by now. The remaining certificates must be signed externally.
      if (!agreed || !isUnsigned(error)) throw error;
      waitsFor = 'signatures';
      break;
    }
    agreed = true;
  }
  return {
    finish,
    waitsFor,
    resumed: endTokens ? [] : earlier,
    spared,
    refused: finish.kind === 'declined' || waitsFor ? [] : issuedTo,
    acceptedUntil: among.some(hasTokens) ? acceptedUntil(open) : undefined,
  };
}

/**
 * Skips keys that a custom flag replaces: a new key would be unused, or would sign tokens that nothing accepts. Throws ROTATION_NOT_OURS
 * (refused) if such a key is named explicitly, or no other key is left.
 */
function withoutReplaced({ cluster, state, emit }: OpenCluster, { names, among }: Pick<RotateOptions, 'names' | 'among'>): Rotatable[] {
  const asked = names.length > 0 ? names : among;
  const replaced = asked.flatMap((name) => {
    // A rotation in progress is always completed.
    const flag = isSecret(name) && stageOf(state.inventory(), name) === 'add' ? flagReplacing(cluster, name) : undefined;
    return flag === undefined ? [] : [{ name, why: `${rotatableName(name)} is not rotated: kube-apiserver has your own --${flag}` }];
  });
  const message = replaced.map(({ why }) => why).join('; ');
  if (replaced.length > 0 && (names.length > 0 || replaced.length === asked.length))
    throw new SlipwayError(message, {
      code: 'ROTATION_NOT_OURS',
      category: 'refused',
      hint: 'replace the keys in your custom files manually, on every control plane',
    });
  if (replaced.length > 0) emit({ code: 'warning', message });
  return among.filter((name) => !replaced.some((one) => one.name === name));
}

/**
 * Defers hosts that are not installed yet to the next stage, which verifies all hosts: they have no pods and trust no CA yet. This does not
 * apply if no control plane is installed.
 */
const WITHOUT_BARE: Wanted = {
  playbook: { ...playbook, verification: async () => {} },
  retain(context) {
    const installed = plannedHosts(context).filter((host) => !isBare(context, host));
    return installed.some(isControlPlane) ? { ...context, limit: installed.map(({ name }) => name) } : context;
  },
};

const isUnsigned = (error: unknown): boolean => isSlipwayError(error) && error.code === 'CERTIFICATES_UNSIGNED';

/**
 * Updates the hosts' copy of the state directory before the hosts enter a stage: they refuse an outdated state directory, and this machine
 * may be gone after the run.
 */
const copyingFirst = (open: OpenCluster, pipeline: VerbPipeline): VerbPipeline => ({
  ...pipeline,
  operator: (gathered) => {
    const { materials, local } = pipeline.operator(gathered);
    const makeShared: LocalHandler = async (...given) => {
      await local['make-shared']!(...given);
      await copyForBackups(open, gathered.context);
    };
    return { materials, local: { ...local, 'make-shared': makeShared } };
  },
});

const acceptedUntil = ({ state }: OpenCluster): number => tokensReplacedAt(state.inventory(), Date.now());

/** The users with a still valid kubeconfig that was issued from this state directory. */
const credentials = ({ state }: OpenCluster): string[] => [
  ...new Set(userCertificates(state.inventory(), Date.now()).map(({ user }) => user)),
];
