import { isSlipwayError } from '../base/errors.ts';
import { SNAPSHOT_SERVICE } from '../components/snapshots.ts';
import { etcdMembers } from '../components/topology.ts';
import { wasRead, type Context } from '../phases/context/context.ts';
import type { OpenCluster } from './open/cluster.ts';

/** Not `start`, which would join a run that began before the change. */
const TAKE = `systemctl restart ${SNAPSHOT_SERVICE}`;

/** Longer than the service's own TimeoutStartSec. */
const TIMEOUT_MS = 3 * 3_600_000;

type Session = Pick<OpenCluster, 'runner' | 'emit' | 'stop'>;

/**
 * Takes a local snapshot on every etcd member, one at a time, after a change that has made the earlier ones unusable. The change itself has
 * succeeded, so a member that fails is only a warning.
 */
export async function takeLocalSnapshots(open: Session, context: Context): Promise<void> {
  for (const { name: host } of etcdMembers(context.cluster).filter((member) => wasRead(context, member))) {
    const failure = await failureOn(open, host);
    if (failure === undefined) continue;
    open.emit({
      code: 'warning',
      host,
      message: `could not take a new local etcd snapshot to replace the outdated ones: ${failure}`,
      hint: `on the host, journalctl -u ${SNAPSHOT_SERVICE} shows details; then run: systemctl start ${SNAPSHOT_SERVICE}`,
    });
  }
}

/** Undefined: the snapshot was taken. */
async function failureOn({ runner, stop }: Session, host: string): Promise<string | undefined> {
  try {
    const { code } = await (await runner(host)).run(TAKE, { timeoutMs: TIMEOUT_MS, signal: stop });
    return code === 0 ? undefined : `${SNAPSHOT_SERVICE} failed`;
  } catch (error) {
    if (!isSlipwayError(error) || error.category === 'aborted') throw error;
    return error.message;
  }
}
