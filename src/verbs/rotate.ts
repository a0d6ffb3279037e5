import { rotate as playbook } from '../../playbooks/rotate.ts';
import { isSlipwayError, SlipwayError } from '../base/errors.ts';
import { list } from '../base/words.ts';
import { flagReplacing } from '../components/kube-apiserver.ts';
import { isControlPlane } from '../components/topology.ts';
import type { LocalHandler } from '../engine/materials.ts';
import { runPipeline, together, type Finish } from '../engine/pipeline.ts';
import { isBare, plannedHosts, type Context } from '../phases/context/context.ts';
import { advance } from '../phases/context/operator.ts';
import { issuedToPeople } from '../pki/people.ts';
import { isInUse, isSecret, rotatableName, settledAt, signsElsewhere, stageOf, tokensReplacedAt, type Rotatable } from '../pki/rotation.ts';
import type { AuthorityRecord } from '../pki/types.ts';
import type { OpenCluster } from './open/cluster.ts';
import { applying, type Wanted } from './planning.ts';
import { copyForBackups, renewCopies, type Confirm, type VerbPipeline } from './run.ts';
import { takeLocalSnapshots } from './take-snapshots.ts';

export interface RotateOptions {
  /** None: what an earlier run has begun, or else all of `among`. */
  names: readonly Rotatable[];
  among: readonly Rotatable[];
  /** Tokens that the former service-account key has signed may end before pods have new ones. No key of before is left then, whatever was begun. */
  endTokens?: boolean;
  /** Whether to stop before a `kubernetes` CA signs that the previous one could not cross-sign. Default: true. */
  waitsForPods?: boolean;
  confirm: Confirm;
}

export interface Rotated {
  finish: Finish;
  /** What somebody must do before it can go on: have certificates signed elsewhere, or restart pods. */
  waitsFor: 'signatures' | 'pods' | undefined;
  /** Of which nothing new was made: an earlier run had done that. */
  resumed: readonly Rotatable[];
  /** Authorities that somebody has given: they stay unless they are named. */
  spared: readonly Rotatable[];
  /** Whose kubeconfigs the cluster does not accept any more. */
  refused: readonly string[];
  /** Until when the former service-account key is accepted at least, in milliseconds since 1970; undefined: it is not. */
  acceptedUntil: number | undefined;
}

/**
 * Replaces authorities and keys while all of them are in use: see pki/rotation.ts. The state directory has the stage, and the next one begins when all hosts are
 * as that says: so a run that ended anywhere is gone on with.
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
  // Whoever has chosen an authority has chosen when another one takes its place, too.
  const own = among.filter((name) => isSecret(name) || state.inventory().authorities[name]?.ca === undefined);
  let left = names.length > 0 ? names : begun.length > 0 && !endTokens ? begun : own;
  const spared = names.length > 0 ? [] : among.filter((name) => !own.includes(name) && !left.includes(name));
  const earlier = left.filter((name) => begun.includes(name));
  // What an earlier rotation has made may be what has leaked.
  const again = new Set(endTokens ? earlier : []);
  const issuedTo = left.includes('kubernetes') ? credentials(open) : [];
  if (issuedTo.length > 0)
    emit({
      code: 'warning',
      message: `the cluster will not accept the kubeconfigs of ${list(issuedTo)} any more: they need new ones then`,
    });

  let agreed = false;
  let context: Context | undefined;
  /** The state directory as it was, where a plan can only be made from a stage that nobody has agreed to yet. */
  let untouched: ReadonlyMap<string, Buffer> | undefined;
  const ask: Confirm = async (proposal) => {
    const yes = await confirm(proposal);
    if (yes) untouched = undefined;
    return yes;
  };
  const takeBack = async (): Promise<void> => untouched && state.putBack(untouched);
  const run = (rotating: readonly Rotatable[], wanted: Wanted = {}): Promise<Finish> => {
    // All that was derived from the one of the stage before would stay in memory with it.
    context = undefined;
    const pipeline = applying(open, {
      playbook,
      ...wanted,
      rotating: new Set(rotating),
      // Who has agreed to the first stage has agreed to all.
      confirm: async (proposal) => {
        if (!agreed && !(await ask(proposal))) return false;
        // Where the hosts take no copy, their backups would go on with keys that open nothing.
        await copyForBackups(open, proposal.context);
        return true;
      },
    });
    return runPipeline({ ...copyingFirst(open, pipeline), record: (gathered) => renewCopies(open, (context = gathered.context)) });
  };
  // Pods that have read the former authority alone would not believe the new one: they need a moment in which both are accepted.
  const isUnvouched = (name: Rotatable): boolean =>
    waitsForPods && name === 'kubernetes' && stage(name) === 'use' && signsElsewhere(state.inventory().authorities[name]);
  const hasTokens = (name: Rotatable): boolean => name === 'service-account.key' && stage(name) === 'drop';
  const isHeld = (name: Rotatable): boolean => hasTokens(name) && !endTokens && acceptedUntil(open) > Date.now();

  /** Brings the hosts to the stage that the state directory has; or to the next, where that would take certificates of an authority that gives none any more. */
  const catchUp = async (): Promise<Finish> => {
    const signer = (name: Rotatable): AuthorityRecord | undefined => (isSecret(name) ? undefined : state.inventory().authorities[name]);
    const ended = left.filter((name) => ['add', 'use'].includes(stage(name)) && (signer(name)?.notAfter ?? Infinity) <= Date.now());
    const fresh = ended.filter((name) => stage(name) === 'add');
    if (fresh.length > 0) {
      untouched = await state.files();
      await advance(new Set(fresh), { state, context: (await open.gather()).context });
    }
    // Requests are made for the next one alone.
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
    if (!isUnsigned(error)) await takeBack();
    throw error;
  });
  if (finish.kind === 'declined') await takeBack();
  let waitsFor: Rotated['waitsFor'];
  while (finish.kind !== 'declined') {
    const over = left.filter((name) => stage(name) === 'forget');
    // Earlier snapshots need the dropped key. This comes before the rotation is recorded as complete, so that an interrupted run repeats it.
    if (over.includes('encryption-key')) await takeLocalSnapshots(open, context!);
    if (over.length > 0) await state.advance(new Set(over), new Map());
    // A wait begins when the hosts have come to it, however long ago the state directory did.
    const arrived = left.filter((name) => (hasTokens(name) || isUnvouched(name)) && settledAt(state.inventory(), name) === undefined);
    for (const name of arrived) await state.settle(name);
    if (over.length + arrived.length > 0) await renewCopies(open, context!);
    const paused = arrived.filter(isUnvouched);
    if (paused.length > 0) waitsFor = 'pods';
    const done = over.filter((name) => !again.delete(name));
    left = left.filter((name) => !done.includes(name) && !isHeld(name) && !paused.includes(name));
    if (left.length === 0) break;
    try {
      finish = together(finish, await run(left));
    } catch (error) {
      // The pause is noted, and must be told: a bare host may wait for its end.
      if (waitsFor === 'pods' && isUnsigned(error)) break;
      // All hosts accept the new authority by now: what is left is for somebody else to sign.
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

/** A new key would be read by nobody, or sign what nobody accepts. Throws ROTATION_NOT_OURS (refused) where such a one is named, or no other is left. */
function withoutReplaced({ cluster, state, emit }: OpenCluster, { names, among }: Pick<RotateOptions, 'names' | 'among'>): Rotatable[] {
  const asked = names.length > 0 ? names : among;
  const replaced = asked.flatMap((name) => {
    // What was begun is ended.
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

/** Bare hosts can come with the next stage, which verifies all: they have no pods, and believe nobody yet. Not all control planes, though. */
const WITHOUT_BARE: Wanted = {
  playbook: { ...playbook, verification: async () => {} },
  keeping(context) {
    const installed = plannedHosts(context).filter((host) => !isBare(context, host));
    return installed.some(isControlPlane) ? { ...context, limit: installed.map(({ name }) => name) } : context;
  },
};

const isUnsigned = (error: unknown): boolean => isSlipwayError(error) && error.code === 'CERTIFICATES_UNSIGNED';

/** Hosts refuse a state directory that is behind them, and this machine may be gone after the run: their copy has a stage before they do. */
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

/** Names in kubeconfigs that were made here, and are still good. */
const credentials = ({ state }: OpenCluster): string[] => [
  ...new Set(issuedToPeople(state.inventory(), Date.now()).map(({ user }) => user)),
];
