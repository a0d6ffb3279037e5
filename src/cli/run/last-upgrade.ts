import { join } from 'node:path';
import { saveEtcd } from '../../phases/upgrade/save-etcd.ts';
import type { Io } from '../io.ts';
import { seconds } from '../style.ts';
import { entriesOf, isOfWholeRun, logDirectory, runLogs, type Entry } from './log-file.ts';

/** Logs of upgrades that are looked through, the last ones first. */
const MOST = 10;

const isBeginning = (entry: Entry): boolean => entry.code === 'step.done' && entry.step.phase === saveEtcd.id;

/** What the last upgrade of a cluster took that went from its beginning to its end, by the logs of this machine; undefined: they have none. */
export async function lastUpgrade(io: Pick<Io, 'env'>, cluster: string): Promise<string | undefined> {
  const files = (await runLogs(io).catch(() => [])).filter((file) => /-upgrade-[0-9a-f]+\.ndjson$/.test(file));
  for (const file of files.slice(-MOST).reverse()) {
    const entries = await entriesOf(join(logDirectory(io), file), (entry) => isOfWholeRun(entry) || isBeginning(entry));
    const started = entries.find((entry) => entry.code === 'run.started');
    const finished = entries.findLast((entry) => entry.code === 'run.finished');
    if (started?.cluster === cluster && finished?.ok === true && entries.some(isBeginning))
      return `The last upgrade took ${seconds(finished.ms)}, with ${started.hosts.length} hosts (${started.time.slice(0, 10)}).`;
  }
  return undefined;
}
