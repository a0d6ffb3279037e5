import { gatherErrors, SlipwayError } from '../../base/errors.ts';
import { sh, type Shell } from '../../base/quote.ts';
import { checkCode, findingText } from '../check.ts';
import { upgradeChecks } from '../upgrade/index.ts';
import type { Rehearsal, UpgradeCheck, UpgradeFinding } from '../upgrade/rehearsal.ts';
import type { Host } from '../../config/cluster.ts';
import { kubeOn } from '../../kube/client.ts';
import { isKubeError } from '../../kube/errors.ts';
import { plannedHosts, type Context } from '../../phases/context/context.ts';
import { upgradeOf } from '../../phases/context/intent.ts';
import { artifactNames, isDelivered } from '../../phases/deliver-artifacts.ts';
import { observerOf } from '../../phases/observer.ts';
import { drainedBatches, drainedNodes } from '../../phases/upgrade/drain-nodes.ts';
import { nodesFrom, outputTimesOf } from '../../view/nodes.ts';
import { versionsRunning } from '../../view/upgrades.ts';
import type { CheckTools } from '../tools.ts';

const MARK = '@check';

/** Precedes the last line of a probe's standard error. */
const FAILED = '@failed ';

const PROBES_TIMEOUT_MS = 5 * 60_000;

/** The probes of these checks in one script. */
const scriptOf = (checks: typeof upgradeChecks): Shell =>
  [
    'exec 3>&1',
    ...checks.map(
      ({ id, probe = ':' }) => `${sh`echo ${`${MARK} ${id}`}`}
s_ask() {
${probe}
}
s_said=$(s_ask 2>&1 >&3 </dev/null) || :
[ -z "$s_said" ] || printf '${FAILED}%.200s\\n' "$(printf '%s\\n' "$s_said" | tail -n 1)"`,
    ),
  ].join('\n');

/**
 * Finds problems that would block an upgrade, before the confirmation prompt and before any change. With --force they are only warnings.
 * Checks named by --skip-check do not run.
 *
 * @throws SlipwayErrors UPGRADE_... for each check that found something (refused).
 */
export async function rehearse(
  context: Context,
  { runner, emit, stop, skipCheck }: Pick<CheckTools, 'runner' | 'emit' | 'stop' | 'skipCheck'>,
): Promise<void> {
  const observer = observerOf(context);
  const running = versionsRunning(context);
  if (observer === undefined || (running.length === 1 && running[0] === context.versions.kubernetes)) return;
  const drained = drainedNodes(context).map(({ name }) => name);
  const ask = async (host: Host, checks: typeof upgradeChecks): Promise<ReadonlyMap<string, readonly string[]>> => {
    const outputTimes = outputTimesOf(host, context.cluster.hosts.length);
    const { stdout } = await (await runner(host.name)).run(scriptOf(checks), { timeoutMs: PROBES_TIMEOUT_MS, outputTimes, signal: stop });
    return answersIn(stdout);
  };
  const others = plannedHosts(context).filter((host) => host !== observer && nodesFrom(context.states[host.name]) !== undefined);
  const wanted = upgradeChecks.filter(({ id, ofDrains }) => !skipCheck.includes(id) && (!ofDrains || drained.length > 0));
  const asking = wanted.filter(({ probe }) => probe !== undefined);
  const everywhere = asking.filter((check) => check.everywhere);
  const answers = await Promise.all([ask(observer, asking), ...others.map((host) => ask(host, everywhere))]);
  const { cluster, states, facts, versions, inventory, now } = context;
  const known = {
    ...{ cluster, states, facts, inventory, now, to: versions.kubernetes },
    kube: kubeOn(await runner(observer.name), stop),
    drained,
    batches: drainedBatches(context),
    planned: plannedHosts(context),
    awaiting: plannedHosts(context).filter((host) => !artifactNames(context, host).every((name) => isDelivered(context, host, name))),
  };
  const findings: (UpgradeFinding & { id: string })[] = [];
  for (const check of wanted) {
    const told = answers.flatMap((answer) => answer.get(check.id) ?? []);
    findings.push(...(await findingsOf(check, { ...known, told }, emit)).map((found) => ({ id: check.id, ...found })));
  }
  const isBlocking = ({ severity }: (typeof findings)[number]): boolean => severity === 'error' && upgradeOf(context)?.force !== true;
  const all = cluster.hosts.map(({ name }) => name);
  for (const found of findings) if (!isBlocking(found)) emit({ code: 'warning', message: findingText(found, all), hint: found.hint });
  const errors = findings.filter(isBlocking).map(
    ({ id, hosts, what, hint }) =>
      new SlipwayError(what, {
        code: checkCode('UPGRADE', id),
        category: 'refused',
        where: hosts[0] === undefined ? {} : { host: hosts[0] },
        hint: `${hint}; with --skip-check ${id} the upgrade continues anyway`,
      }),
  );
  if (errors.length > 0) throw gatherErrors(errors, 'the upgrade would get stuck; nothing was changed');
}

/** A check whose probe or request fails does not stop the upgrade. */
async function findingsOf(check: UpgradeCheck, rehearsal: Rehearsal, emit: CheckTools['emit']): Promise<readonly UpgradeFinding[]> {
  const warn = (reason: string): void =>
    emit({
      code: 'warning',
      message: `could not check: ${check.title} (${reason})`,
      hint: 'the upgrade continues without this check: verify it manually, or run the command again',
    });
  const failed = rehearsal.told.find((line) => line.startsWith(FAILED));
  if (failed !== undefined) warn(failed.slice(FAILED.length));
  try {
    return await check.run({ ...rehearsal, told: rehearsal.told.filter((line) => !line.startsWith(FAILED)) });
  } catch (error) {
    if (!isKubeError(error)) throw error;
    warn(error.evidence?.split('\n').at(-1)?.slice(0, 200) || error.message);
    return [];
  }
}

function answersIn(text: string): ReadonlyMap<string, readonly string[]> {
  const answers = new Map<string, string[]>();
  let lines: string[] = [];
  for (const line of text.split('\n')) {
    if (line.startsWith(`${MARK} `)) answers.set(line.slice(MARK.length + 1), (lines = []));
    else if (line !== '') lines.push(line);
  }
  return answers;
}
