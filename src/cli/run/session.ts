import { hostname } from 'node:os';
import { resolve } from 'node:path';
import { isSlipwayError, SlipwayErrors } from '../../base/errors.ts';
import { ownVersion } from '../../base/package-root.ts';
import { loadCluster } from '../../config/load.ts';
import type { LoadedCluster } from '../../config/parse.ts';
import type { Emit } from '../../engine/events.ts';
import { localUser } from '../../remote/local-user.ts';
import { openCluster, type OpenCluster } from '../../verbs/open/cluster.ts';
import { knownHosts, limitTo } from '../../verbs/open/limit.ts';
import { askPassphrase } from '../ask/backup-keys.ts';
import { prompts } from '../ask/prompts.ts';
import { refuseUnwritable, type GlobalOptions } from '../commands/options.ts';
import type { Io } from '../io.ts';
import { createRenderer } from '../render/create.ts';
import { errorDocument } from '../result/error-document.ts';
import { told } from '../result/error-text.ts';
import { exitCodes } from '../result/exit-code.ts';
import { eventSinks } from './events.ts';
import { stopOnInterrupt } from './interrupt.ts';
import { openLogFile, reportPathOf, type Failure, type LogFile, type Opened } from './log-file.ts';
import { dropReport, keepReport } from './report.ts';

export interface SessionOptions {
  options: GlobalOptions;
  io: Io;
  /** The cluster after the edit, for commands that change the cluster file. Default: loaded from the file. */
  loaded?: LoadedCluster;
  /** Save an HTML report of the run, even if it fails. Errors then include its path. */
  reported?: boolean;
  /** Marks a dry run, which is logged as `VERB plan`. `ahead`: it prepares another session, whose events go to --events instead. */
  looking?: 'only' | 'ahead' | undefined;
}

/** One run of a command: the opened cluster and the progress display. */
export interface CommandSession extends OpenCluster {
  verb: string;
  logPath: string;
  /** Pauses the progress display. Call it before writing anything else to the terminal. */
  settleDisplay(): Promise<void>;
  /** Pauses the display before the closing message, and returns the elapsed milliseconds. */
  end(): Promise<number>;
}

/**
 * Opens a cluster for one command, displays and logs its events, and closes everything afterwards. `work` returns the exit code. The log
 * path is attached to any error that it throws.
 */
export async function withSession(
  verb: string,
  { options, io, loaded: given, reported = false, looking }: SessionOptions,
  work: (session: CommandSession) => Promise<number>,
): Promise<number> {
  const loaded = given ?? (await loadCluster(options.file));
  const limit = limitTo(await knownHosts(loaded.cluster, { file: options.file, given: options.limit }), options.limit);
  if (options.events !== undefined && options.events !== '-') await refuseUnwritable(options.events, '--events');
  const log = openLogFile(io, { verb: looking ? `${verb} plan` : verb, now: new Date() });
  log.write({ code: 'opened', verb, cluster: loaded.cluster.name, file: resolve(options.file), version: ownVersion() } satisfies Opened);
  const renderer = await createRenderer(io, { ...options, onFault: (message) => log.write({ code: 'display', message }) });
  const outlets = eventSinks({ renderer, log, events: options.events, stdout: io.events ?? io.stdout, preliminary: looking === 'ahead' });
  const reportPath = reportPathOf(loaded.cluster.name, io);
  let hasPage = false;
  const emit: Emit = (event) => {
    if (reported && !hasPage && event.code === 'step.started') {
      hasPage = true;
      dropReport(reportPath);
    }
    outlets.emit(event);
  };
  const interrupt = stopOnInterrupt(io, { stopping: () => renderer.stopping(), logPath: log.path });
  const begun = performance.now();
  let open: OpenCluster | undefined;
  let outcome: { ok: boolean; error?: string } = { ok: false };
  let failure: object | undefined;
  try {
    open = await openCluster({
      ...{ loaded, verb, limit, given: options.limit, file: options.file, skipCheck: options.skipCheck },
      env: io.env,
      secrets: io.secrets,
      emit,
      stop: interrupt.signal,
      operator: `${localUser().username}@${hostname()}`,
      prompts: prompts(io, { options, settle: () => renderer.settle() }),
      passphrase: () => askPassphrase('known', { options, io, of: 'state' }),
      log: (entry) => log.write({ code: 'remote', ...entry }),
    });
    const { start } = open;
    const settleDisplay = (): Promise<void> => renderer.settle();
    const end = (): Promise<number> => settleDisplay().then(() => performance.now() - start);
    const session: CommandSession = { ...open, verb, logPath: log.path, settleDisplay, end };
    const code = await work(session);
    log.write({ code: 'ended' });
    outcome = { ok: code === exitCodes.ok || code === exitCodes.pending };
    return code;
  } catch (error) {
    outcome = { ok: false, error: errorDocument(told(error), log.path).error.code };
    logError(log, error);
    failure = Object.assign(error as object, { logPath: log.path });
    throw error;
  } finally {
    await renderer.stop();
    await open?.close();
    outlets.emit({ code: 'run.finished', ...outcome, ms: Math.round(performance.now() - begun), stats: open?.stats ?? {} });
    interrupt.end();
    await outlets.close();
    await log.close();
    const isKept = hasPage && (await keepReport(reportPath, log.path));
    if (isKept && failure) Object.assign(failure, { reportPath });
  }
}

function logError(log: LogFile, error: unknown): void {
  for (const each of error instanceof SlipwayErrors ? [error, ...error.errors] : [error]) {
    const stack = String(each instanceof Error ? each.stack : each);
    const known = told(each);
    const about: Failure = isSlipwayError(known)
      ? { message: known.message, host: known.where.host, hint: known.hint, evidence: known.evidence, stack }
      : { message: stack };
    log.write({ code: 'error', ...about });
  }
}
