import { setTimeout as delay } from 'node:timers/promises';
import { isSlipwayError } from '../base/errors.ts';
import { sh } from '../base/quote.ts';
import { several } from '../base/words.ts';
import { cloudInit, isUnfinished } from '../checks/preflight/cloud-init.ts';
import type { Gathered } from '../engine/pipeline.ts';
import { plannedHosts, type Context } from '../phases/context/context.ts';
import type { OpenCluster, Whom } from './open/cluster.ts';

/** A first boot may bring a whole system up to date. */
const MINUTES = 10;
/** Milliseconds between attempts to reach a host that reboots. */
const PAUSE = 2000;
/** How a host answers that reboots. A refused login or another host key does not get better by waiting. */
const REBOOTS = ['REMOTE_CONNECTION_LOST', 'REMOTE_UNREACHABLE', 'REMOTE_TIMEOUT'];

/** cloud-init writes its status when it begins and its result when it has ended, also where the last thing that it did was to order a reboot. */
const UNTIL_FINISHED = `while [ -e /run/cloud-init/status.json ] && [ ! -e /run/cloud-init/result.json ] || [ "$(systemctl is-system-running)" = stopping ]; do
  sleep 0.5
done`;

type Opened = Pick<OpenCluster, 'gather' | 'runner' | 'skipCheck' | 'emit' | 'stop'>;

/**
 * Reads the hosts as they are when cloud-init is done with them, be it after a reboot: names, disks and packages are others before. Where that takes longer than
 * ten minutes they are read as they are, and preflight refuses them. Throws as `open.gather`.
 */
export async function gatherFinished(open: Opened, whom: Whom): Promise<Gathered<Context>> {
  const gathered = await open.gather(whom);
  const { context } = gathered;
  const unfinished = plannedHosts(context).flatMap(({ name }) => (isUnfinished(context.facts[name]) ? [name] : []));
  if (unfinished.length === 0 || open.skipCheck.includes(cloudInit.id)) return gathered;
  open.emit({
    code: 'stage',
    stage: 'check',
    detail: `waiting up to ${MINUTES} minutes for cloud-init on ${several(unfinished, 'hosts')}`,
  });
  const deadline = Date.now() + MINUTES * 60_000;
  await Promise.all(unfinished.map((host) => untilFinished(open, host, deadline)));
  open.emit({ code: 'stage', stage: 'gather' });
  return open.gather(whom);
}

async function untilFinished({ runner, stop }: Opened, host: string, deadline: number): Promise<void> {
  for (; Date.now() < deadline; await delay(PAUSE)) {
    const seconds = Math.ceil((deadline - Date.now()) / 1000);
    try {
      const { code } = await (await runner(host)).run(sh`timeout ${seconds} sh -c ${UNTIL_FINISHED}`, { signal: stop });
      if (code === 0) return;
    } catch (error) {
      if (!isSlipwayError(error) || !REBOOTS.includes(error.code)) throw error;
    }
  }
}
