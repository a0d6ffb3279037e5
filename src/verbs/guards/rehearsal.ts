import { gatherErrors, SlipwayError } from '../../base/errors.ts';
import { sh, type Shell } from '../../base/quote.ts';
import { checkCode, findingText } from '../../checks/check.ts';
import { upgradeChecks } from '../../checks/upgrade/index.ts';
import type { UpgradeCheck } from '../../checks/upgrade/rehearsal.ts';
import type { Host } from '../../config/cluster.ts';
import { plannedHosts, type Context } from '../../phases/context/context.ts';
import { artefactNames, isDelivered } from '../../phases/deliver-artifacts.ts';
import { observerOf } from '../../phases/nodes.ts';
import { drainedBatches, drainedNodes } from '../../phases/upgrade/drain-nodes.ts';
import { nodesFrom, outputTimesOf } from '../../view/nodes.ts';
import { versionsRunning } from '../../view/upgrades.ts';
import type { OpenCluster } from '../open/cluster.ts';

const MARK = '@check';

/** Before what a question that failed said at its end. */
const FAILED = '@failed ';

/** Some questions are asked for every budget, webhook or node. */
const PATIENCE_MS = 15 * 60_000;

/** Every question in one script. */
const scriptOf = (checks: typeof upgradeChecks, drained: readonly string[]): Shell =>
  [
    'exec 3>&1',
    sh`set -- ${drained}`,
    ...checks.map(
      ({ id, probe = ':' }) => `${sh`echo ${`${MARK} ${id}`}`}
s_ask() {
${probe}
}
s_said=$(s_ask "$@" 2>&1 >&3 </dev/null) || :
[ -z "$s_said" ] || printf '${FAILED}%.200s\\n' "$(printf '%s\\n' "$s_said" | tail -n 1)"`,
    ),
  ].join('\n');

/**
 * Looks for what an upgrade would get stuck at, before anybody is asked and anything is changed. With --force it is only told; what --skip-check names is not asked.
 *
 * @throws SlipwayErrors UPGRADE_... for each check that found something (refused).
 */
export async function rehearse(
  context: Context,
  { runner, emit, stop, skipCheck }: Pick<OpenCluster, 'runner' | 'emit' | 'stop' | 'skipCheck'>,
): Promise<void> {
  const observer = observerOf(context);
  const running = versionsRunning(context);
  if (observer === undefined || (running.length === 1 && running[0] === context.versions.kubernetes)) return;
  const drained = drainedNodes(context).map(({ name }) => name);
  const ask = async (host: Host, checks: typeof upgradeChecks): Promise<ReadonlyMap<string, readonly string[]>> => {
    const outputTimes = outputTimesOf(host, context.cluster.hosts.length);
    const { stdout } = await (
      await runner(host.name)
    ).run(scriptOf(checks, drained), { timeoutMs: PATIENCE_MS, outputTimes, signal: stop });
    return answersIn(stdout);
  };
  const others = plannedHosts(context).filter((host) => host !== observer && nodesFrom(context.states[host.name]) !== undefined);
  const wanted = upgradeChecks.filter(({ id, ofDrains }) => !skipCheck.includes(id) && (!ofDrains || drained.length > 0));
  const askerOf = (check: UpgradeCheck): UpgradeCheck => wanted.find(({ probe }) => probe !== undefined && probe === check.probe) ?? check;
  const asking = wanted.filter((check) => askerOf(check) === check);
  const everywhere = asking.filter((check) => check.everywhere);
  const answers = await Promise.all([ask(observer, asking), ...others.map((host) => ask(host, everywhere))]);
  const { cluster, states, facts, versions, inventory, now } = context;
  const known = {
    ...{ cluster, states, facts, inventory, now, to: versions.kubernetes },
    drained,
    batches: drainedBatches(context),
    planned: plannedHosts(context),
    awaiting: plannedHosts(context).filter((host) => !artefactNames(context, host).every((name) => isDelivered(context, host, name))),
  };
  const findings = wanted.flatMap((check) => {
    const { id, title, run } = check;
    const told = answers.flatMap((answer) => answer.get(askerOf(check).id) ?? []);
    const failed = told.find((line) => line.startsWith(FAILED));
    if (failed !== undefined)
      emit({
        code: 'warning',
        message: `could not check: ${title} (${failed.slice(FAILED.length)})`,
        hint: 'the upgrade continues without this check: verify it manually, or run the command again',
      });
    return run({ ...known, told: told.filter((line) => !line.startsWith(FAILED)) }).map((found) => ({ id, ...found }));
  });
  const isInTheWay = ({ severity }: (typeof findings)[number]): boolean => severity === 'error' && context.upgrading?.force !== true;
  const all = cluster.hosts.map(({ name }) => name);
  for (const found of findings) if (!isInTheWay(found)) emit({ code: 'warning', message: findingText(found, all), hint: found.hint });
  const errors = findings.filter(isInTheWay).map(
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

function answersIn(text: string): ReadonlyMap<string, readonly string[]> {
  const answers = new Map<string, string[]>();
  let lines: string[] = [];
  for (const line of text.split('\n')) {
    if (line.startsWith(`${MARK} `)) answers.set(line.slice(MARK.length + 1), (lines = []));
    else if (line !== '') lines.push(line);
  }
  return answers;
}
