import { resolve } from 'node:path';
import { lockPathOf, readLock } from '../../artifacts/lock-file.ts';
import { lockedIn } from '../../artifacts/locked.ts';
import type { Artifact } from '../../artifacts/types.ts';
import { list, several } from '../../base/words.ts';
import { plannedHosts, type Context } from '../../phases/context/context.ts';
import { isBundled, missingPackages } from '../../phases/deliver-artifacts.ts';
import { artifactsToFetch } from '../../phases/fetch-artifacts.ts';
import type { CheckTools } from '../tools.ts';
import type { Bundle } from '../../artifacts/bundle.ts';

/** Refuses a bundle that is damaged, is for other architectures, or does not match the lock file, before any host is changed. */
export async function checkBundle(context: Context, { bundle, store, file, emit, stop }: CheckTools): Promise<void> {
  if (bundle === undefined) return;
  const wanted = artifactsToFetch(context);
  if (wanted.length > 0) await requireAll(wanted, { bundle, store, file, emit, stop });
  warnOfUnbundled(context, { path: bundle.path, emit });
}

async function requireAll(
  wanted: readonly Artifact[],
  { bundle, store, file, emit, stop }: Pick<CheckTools, 'store' | 'file' | 'emit' | 'stop'> & { bundle: Bundle },
): Promise<void> {
  emit({ code: 'stage', stage: 'check', detail: `reading ${bundle.path}` });
  await bundle.verify({ signal: stop });
  // A bundle holds one version. Artifacts that are locked and already cached, such as the previous version, need not be in it.
  const [lock, absent] = [await readLock(lockPathOf(resolve(file))), await store.compare(wanted)];
  await bundle.require(wanted.filter((artifact) => !lockedIn(lock, artifact) || absent.includes(artifact)));
}

/** Works even if the bundle file is gone: installed hosts no longer need it. */
function warnOfUnbundled(context: Context, { path, emit }: Pick<CheckTools, 'emit'> & { path: string }): void {
  const lacking = plannedHosts(context).flatMap((host) =>
    missingPackages(context, host).flatMap(({ name }) => (isBundled(context, host, name) ? [] : [{ host: host.name, name }])),
  );
  if (lacking.length === 0) return;
  const all = (key: 'host' | 'name'): string[] => [...new Set(lacking.map((one) => one[key]))];
  emit({
    code: 'warning',
    message: `no ${list(all('name'))} for the operating system of ${several(all('host'))} in ${path}: the hosts’ package repositories will be used`,
    hint: 'if the hosts cannot reach them, recreate the bundle with --system and this cluster file',
  });
}
