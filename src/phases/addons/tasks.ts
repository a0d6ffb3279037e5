import type { Template } from '../../addons/addon.ts';
import { applySet, createSet, type ApplyOptions } from '../../addons/apply.ts';
import { applyChart, pruneChart } from '../../addons/chart-addon.ts';
import { entriesIn, type Session } from '../../addons/object-set.ts';
import { pruneSet } from '../../addons/prune.ts';
import { isSlipwayError, SlipwayError } from '../../base/errors.ts';
import { sh } from '../../base/quote.ts';
import type { Runner } from '../../remote/runner.ts';
import type { Context } from '../context/context.ts';
import { isRestore } from '../context/intent.ts';
import { isNotBootstrapped } from '../etcd.ts';
import { apiTask, type TaskTools } from '../steps/api-task.ts';
import { retry, waitUntil } from '../tasks/retry.ts';
import { enabledBuiltIns, textOf } from './built-in.ts';
import { prunings, wantedSets } from './compare.ts';
import { apiOn } from './read.ts';

const sessionOf = (tools: TaskTools): Session & TaskTools => ({
  ...tools,
  ...apiOn(tools.runner),
  waitUntil: (seconds, condition) => waitUntil(tools, seconds, condition),
});

export interface ApplyParameters extends Omit<ApplyOptions, 'ready' | 'now'> {
  /** The name of the object set. Its objects come from the context. */
  set: string;
  /** Ties a saved plan to the objects. */
  digest: string;
  /** A failure is only a warning. */
  optional?: true;
}

export const applyAddon = apiTask<ApplyParameters>('apply-addon', async (parameters, tools) => {
  try {
    await apply(parameters, tools);
  } catch (error) {
    if (!parameters.optional || !isSlipwayError(error) || !error.code.startsWith('ADDON_')) throw error;
    tools.warn(`${error.message}: ${error.evidence?.split('\n').at(-1) ?? ''}`, 'slipway apply tries again');
  }
});

async function apply({ set: name, ...options }: ApplyParameters, tools: TaskTools): Promise<void> {
  const { context, runner, clock } = tools;
  const sets = wantedSets(context);
  const set = sets.get(name)!;
  const chart = context.userAddons?.find((addon) => addon.set.name === name)?.chart;
  if (chart !== undefined) {
    const others = [...sets.values()].flatMap((other) => (other === set ? [] : other.entries.map(({ object }) => object)));
    return applyChart(sessionOf(tools), { set, chart, others, deleteData: context.deleteData });
  }
  const { addon, template } = enabledBuiltIns(context).find((one) => one.template.name === name && set.source === 'built-in') ?? {};
  const entries = template?.hostFiles ? entriesIn(textOf(context, template, await readHostFiles(runner, template))) : set.entries;
  const write = template !== undefined && createsCluster(context) ? createSet : applySet;
  return write(sessionOf(tools), { ...set, entries }, { ...options, ready: addon?.ready, now: new Date(clock.now()).toISOString() });
}

const createsCluster = (context: Context): boolean =>
  context.addonState?.api === 'unavailable' && isNotBootstrapped(context) && !isRestore(context);

async function readHostFiles(runner: Runner, { hostFiles = {}, summary }: Template): Promise<Record<string, string>> {
  const files = Object.entries(hostFiles);
  const { code, stdout, stderr } = await runner.run(
    sh`for s_file in ${files.map(([, { path }]) => path)}; do base64 -w0 "$s_file" || exit; echo; done`,
  );
  if (code !== 0)
    throw new SlipwayError(`could not ${summary}`, {
      code: 'ADDON_FAILED',
      category: 'failed',
      evidence: stderr.trim(),
      hint: 'slipway repair restores missing files',
    });
  const lines = stdout.split('\n');
  const valueOf = (encoded = '', encoding: string): string =>
    encoding === 'base64' ? encoded : Buffer.from(encoded, 'base64').toString().trimEnd();
  return Object.fromEntries(files.map(([name, { encoding }], i) => [name, valueOf(lines[i], encoding)]));
}

export interface PruneParameters {
  /** The name of the inventory. */
  set: string;
  /** Files on the control plane that are deleted with the set. */
  files: readonly string[];
}

export const pruneAddon = apiTask<PruneParameters>('prune-addon', async ({ set, files }, tools) => {
  const all = prunings(tools.context);
  const { inventory, ...planned } = all.find((one) => one.inventory.name === set)!;
  const options = {
    ...planned,
    deleteData: tools.context.deleteData,
    operatorsLeave: all.some((other) => other.inventory !== inventory && other.pruning.deleted.length > 0),
  };
  // Delete the files first: a later run retries this step only while the inventory exists.
  if (files.length > 0) await tools.runner.run(sh`rm -f ${files}`);
  await retry(tools, () => (inventory.source === 'chart' ? pruneChart : pruneSet)(sessionOf(tools), inventory, options));
});

export const addonTasks = [applyAddon, pruneAddon];
