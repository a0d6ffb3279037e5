import { connectThrough, type ConnectOptions } from '../../src/remote/connect.ts';
import { createHops } from '../../src/remote/hops.ts';
import type { Runner } from '../../src/remote/runner.ts';
import type { Target } from '../../src/remote/target.ts';

/** One host, with jump hosts of its own that are closed with it. */
export async function connect(target: Target, options: ConnectOptions = {}): Promise<Runner> {
  const hops = createHops();
  const closeHops = (): Promise<void> => hops.close();
  const { runner } = await connectThrough(target, hops, options).catch(async (error: unknown) => {
    await closeHops();
    throw error;
  });
  return { ...runner, close: () => runner.close().then(closeHops) };
}
