import { askerFor } from './asker.ts';
import type { Hops } from './hops.ts';
import { createLinkRunner, type RemoteLogEntry } from './link-runner.ts';
import type { Runner } from './runner.ts';
import type { Prompts, Target } from './target.ts';
import { dial, type Link } from './transport.ts';

export type { RemoteLogEntry };

export interface ConnectOptions {
  prompts?: Prompts | undefined;
  signal?: AbortSignal | undefined;
  log?: ((entry: RemoteLogEntry) => void) | undefined;
  /** Default: every 10 s; the connection is lost after 3 intervals with no data from the host. */
  keepalive?: { intervalMs: number; count: number } | undefined;
}

/**
 * Connects to a host: verifies its key, logs in, and checks that scripts can become root, so that any refusal comes before anything is
 * changed. Rejects with REMOTE_UNREACHABLE, HOST_KEY_*, AUTH_*, KEY_*, SUDO_*, LOGIN_SHELL_REFUSED, ABORTED.
 * Jump host connections are shared, so closing the runner leaves them open.
 */
export async function connectThrough(target: Target, hops: Hops, options: ConnectOptions): Promise<{ runner: Runner; link: Link }> {
  const asker = askerFor(options.prompts);
  const dialOptions = {
    asker,
    signal: options.signal,
    warn: (message: string) => options.log?.({ host: target.name, level: 'warn', message }),
    keepalive: options.keepalive ?? { intervalMs: 10_000, count: 3 },
  };
  const via = await hops.through(target.jump, dialOptions);
  const link = await dial(target, { ...dialOptions, via });
  try {
    return { link, runner: await createLinkRunner(link, { asker, signal: options.signal, log: options.log }) };
  } catch (error) {
    await link.close();
    throw error;
  }
}
