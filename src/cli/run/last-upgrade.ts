import { join } from 'node:path';
import { saveEtcd } from '../../phases/upgrade/save-etcd.ts';
import type { Io } from '../io.ts';
import { seconds } from '../style.ts';
import { entriesOf, isRunLevelEntry, logDirectory, runLogs, type Entry } from './log-file.ts';

/** How many upgrade logs are searched, newest first. */
const MOST = 10;

const isBeginning = (entry: Entry): boolean => entry.code === 'step.done' && entry.step.phase === saveEtcd.id;

/** Describes how long the cluster's last complete upgrade took, according to this machine's logs. Undefined if they contain none. */
export async function lastUpgrade(io: Pick<Io, 'env'>, cluster: string): Promise<string | undefined> {
  const files = (await runLogs(io).catch(() => [])).filter((file) => /-upgrade-[0-9a-f]+\.ndjson$/.test(file));
  for (const file of files.slice(-MOST).reverse()) {
    const entries = await entriesOf(join(logDirectory(io), file), (entry) => isRunLevelEntry(entry) || isBeginning(entry));
    const started = entries.find((entry) => entry.code === 'run.started');
    const finished = entries.findLast((entry) => entry.code === 'run.finished');
    if (started?.cluster === cluster && finished?.ok === true && entries.some(isBeginning))
      return `The last upgrade took ${seconds(finished.ms)}, with ${started.hosts.length} hosts (${started.time.slice(0, 10)}).`;
  }
  return undefined;
}
