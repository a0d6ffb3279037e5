import { setTimeout as delay } from 'node:timers/promises';
import { isSlipwayError } from '../base/errors.ts';
import { sh } from '../base/quote.ts';
import { several } from '../base/words.ts';
import { cloudInit, isUnfinished } from '../checks/preflight/cloud-init.ts';
import type { Gathered } from '../engine/pipeline.ts';
import { plannedHosts, type Context } from '../phases/context/context.ts';
import type { OpenCluster, Whom } from './open/cluster.ts';

/** A first boot may update the whole operating system. */
const MINUTES = 10;
/** Milliseconds between attempts to reach a host that reboots. */
const PAUSE = 2000;
/** The errors that a rebooting host causes. Waiting does not fix a refused login or a changed host key. */
const REBOOTS = ['REMOTE_CONNECTION_LOST', 'REMOTE_UNREACHABLE', 'REMOTE_TIMEOUT'];

/** cloud-init writes status.json when it starts and result.json when it finishes, even if its last action was to request a reboot. */
const UNTIL_FINISHED = `while [ -e /run/cloud-init/status.json ] && [ ! -e /run/cloud-init/result.json ] || [ "$(systemctl is-system-running)" = stopping ]; do
  sleep 0.5
done`;

type Opened = Pick<OpenCluster, 'gather' | 'runner' | 'skipCheck' | 'emit' | 'stop'>;

/**
 * Reads the hosts after cloud-init has finished, including any reboot, because it changes names, disks and packages. After ten minutes they
 * are read as they are, and preflight refuses them. Throws as `open.gather`.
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
