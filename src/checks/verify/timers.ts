import type { Shell } from '../../base/quote.ts';
import { scriptOf } from '../../base/scripts.ts';
import type { Component } from '../../components/component.ts';
import { BIN } from '../../components/topology.ts';
import type { Host } from '../../config/cluster.ts';
import { declared, failing, list, type VerifyContext, type VerifyFinding } from './verify.ts';

/** A component that saves etcd's data on a timer. */
export interface Scheduled {
  component: Component;
  timer: string;
  /** What it makes, in the plural. */
  makes: string;
}

/** Shell text that prints whether the timer will fire, and which of the component's files are missing. */
export function timerProbe(context: VerifyContext, host: Host, { component, timer }: Scheduled): Shell {
  const { files = [], links = {}, artifacts = [] } = declared(context, host).find((one) => one.component === component)!.declaration;
  const needed = [...files.map(({ path }) => path), ...Object.keys(links), ...artifacts.map((name) => `${BIN}/${name}`)];
  return scriptOf('checks/timer', { TIMER: timer, FILES: needed });
}

/** The problems that prevent the next run, from the output of `timerProbe`. */
export function cannotRun(host: string, lines: readonly string[], { timer, makes }: Scheduled): VerifyFinding[] {
  const missing = lines.flatMap((line) => /^missing (\/\S{1,300})$/.exec(line)?.[1] ?? []);
  if (missing.length > 0) return [failing(host, `${makes} cannot run without ${list(missing, 2)}`, { hint: 'slipway apply' })];
  if (lines.includes('schedule elapsed'))
    return [failing(host, `the schedule of ${timer} has no future date`, { hint: 'correct the schedule, then run slipway apply' })];
  if (lines.includes('schedule waiting') || lines.includes('schedule running')) return [];
  return [failing(host, `${timer} is not running, so no ${makes} are made`, { hint: 'slipway repair' })];
}

/**
 * At the end of a command that changed the cluster, missing backups are warnings: that command has done its own work, and may even have
 * fixed the cause. They fail `status` and `verify`.
 */
export const warnOnlyAfterRun = ({ statesAreCurrent }: VerifyContext, findings: readonly VerifyFinding[]): VerifyFinding[] =>
  findings.map((finding) => (statesAreCurrent ? finding : { ...finding, ok: 'warn' }));
