import { SlipwayError } from '../../base/errors.ts';
import type { Cluster } from '../../config/cluster.ts';
import { setField } from '../../config/edit.ts';
import { percentage } from '../../config/fields.ts';
import { readClusterFile } from '../../config/load.ts';
import { parseCluster } from '../../config/parse.ts';
import { upgradeTargets } from '../../checks/guards/versions.ts';
import { planUpgrade, upgrade as upgradeCluster } from '../../verbs/upgrade.ts';
import { confirmPlan } from '../ask/confirm-plan.ts';
import { ending, partialRunMessage } from '../result/ending.ts';
import { exitCodes } from '../result/exit-code.ts';
import { nextCommand } from '../result/next-command.ts';
import { printPlan } from '../result/plan-output.ts';
import { lastUpgrade } from '../run/last-upgrade.ts';
import { withSession, type SessionOptions } from '../run/session.ts';
import type { Handler } from './command.ts';
import { globalOptions, wholeNumber } from './options.ts';

/** Upgrades a running cluster to another Kubernetes version, or rolls it back to the previous one. */
export const upgrade: Handler = async ({ options: given }, io) => {
  const options = globalOptions(given);
  const before = await readClusterFile(options.file);
  const back = given['rollback'] === true;
  const requested = (given['to'] as string | undefined)?.replace(/^v/, '');
  if (back && requested !== undefined)
    throw new SlipwayError('--rollback goes to the version before, and takes no --to', {
      code: 'OPTION_INVALID',
      category: 'usage',
      hint: 'slipway status shows which one that is',
    });
  const upgrading = {
    back,
    force: given['force'] === true,
    timeout: wholeNumber(given['drainTimeout'], '--drain-timeout'),
    keep: wholeNumber(given['keep'], '--keep'),
  };
  const rollout = rolloutOption(given['maxUnavailable'] as string | undefined);
  const to = requested ?? (await proposed({ options, io }, back ? 'back' : 'next'));
  const edit = (text: string): string => setField(text, ['spec', 'kubernetes', 'version'], to);
  const { cluster, ...parsed } = parseCluster(edit(before), options.file);
  const loaded = { ...parsed, cluster: { ...cluster, rollout: { ...cluster.rollout, ...rollout } } };
  const note = await lastUpgrade(io, cluster.name);
  const looking = given['plan'] === true ? 'only' : undefined;
  return withSession('upgrade', { options, io, loaded, looking }, async (session) => {
    if (looking) {
      const planned = await planUpgrade(session, { ...options, upgrading });
      await session.settleDisplay();
      await printPlan(planned, { io, options, note, next: nextCommand(['upgrade', ...(back ? ['--rollback'] : ['--to', to])], options) });
      return exitCodes.ok;
    }
    const finish = await upgradeCluster(session, { ...options, edit, upgrading, confirm: confirmPlan(session, { options, io, note }) });
    return ending(
      session,
      { finish, options, io },
      (took) =>
        partialRunMessage(finish, took) ??
        (finish.kind === 'unchanged' ? `Nothing to change: the cluster runs ${to} (${took}).` : `Done in ${took}: the cluster runs ${to}.`),
    );
  });
};

/** Overrides maxUnavailable for this run without changing the cluster file. Throws OPTION_INVALID (usage). */
function rolloutOption(nodes: string | undefined): Partial<Cluster['rollout']> {
  if (nodes === undefined) return {};
  if (percentage.safeParse(nodes).success) return { maxUnavailable: nodes };
  if (/^[1-9]\d*$/.test(nodes)) return { maxUnavailable: Number(nodes) };
  throw new SlipwayError(`--max-unavailable expects a number of nodes or a percentage, not ${nodes}`, {
    code: 'OPTION_INVALID',
    category: 'usage',
    hint: 'for instance --max-unavailable 3, or --max-unavailable 20%',
  });
}

/** Derives the target version from the running components: the cluster file may name a version that an upgrade never reached. */
async function proposed({ options, io }: SessionOptions, where: 'next' | 'back'): Promise<string> {
  let version!: string;
  await withSession('upgrade', { options, io, looking: 'ahead' }, async (session) => {
    const { context } = await session.gather({ without: 'telling' });
    await session.settleDisplay();
    version = versionAmong(upgradeTargets(context), where);
    return exitCodes.ok;
  });
  return version;
}

/** Throws NOTHING_TO_UPGRADE, NOTHING_TO_ROLL_BACK (refused). */
function versionAmong(ways: ReturnType<typeof upgradeTargets>, where: 'next' | 'back'): string {
  const found = ways[where];
  if (found !== undefined) return found;
  if (where === 'back')
    throw new SlipwayError('the cluster’s previous Kubernetes version is unknown', {
      code: 'NOTHING_TO_ROLL_BACK',
      category: 'refused',
      hint: 'the snapshots of slipway upgrade in /var/lib/slipway/before-upgrade record the previous version; if they are lost with their host, write that version to the cluster file, and run this again',
    });
  const [newest] = ways.running.slice(-1);
  throw new SlipwayError(
    newest === undefined
      ? 'no API server runs on the control planes'
      : `this version of Slipway lists no Kubernetes version newer than ${newest}`,
    {
      code: 'NOTHING_TO_UPGRADE',
      category: 'refused',
      hint:
        newest === undefined
          ? 'slipway apply installs a cluster; slipway status shows what is wrong with one'
          : 'slipway upgrade --to VERSION installs any newer patch; a newer minor needs a newer Slipway',
    },
  );
}
