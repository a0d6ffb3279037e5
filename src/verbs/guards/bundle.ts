import { resolve } from 'node:path';
import { readLock } from '../../artifacts/lock-file.ts';
import { lockedIn } from '../../artifacts/locked.ts';
import type { Artefact } from '../../artifacts/types.ts';
import { list, several } from '../../base/words.ts';
import { plannedHosts, type Context } from '../../phases/context/context.ts';
import { isBundled, missingPackages } from '../../phases/deliver-artifacts.ts';
import { artefactsToFetch } from '../../phases/fetch-artifacts.ts';
import type { OpenCluster } from '../open/cluster.ts';
import { lockPathOf, type Bundle } from '../open/store.ts';

/** A bundle that is damaged, for other processors, not what the lock says or unknown to it is refused before a host is touched. */
export async function checkBundle(context: Context, { bundle, store, file, emit, stop }: OpenCluster): Promise<void> {
  if (bundle === undefined) return;
  const wanted = artefactsToFetch(context);
  if (wanted.length > 0) await requireAll(wanted, { bundle, store, file, emit, stop });
  warnOfUnbundled(context, { path: bundle.path, emit });
}

async function requireAll(
  wanted: readonly Artefact[],
  { bundle, store, file, emit, stop }: Pick<OpenCluster, 'store' | 'file' | 'emit' | 'stop'> & { bundle: Bundle },
): Promise<void> {
  emit({ code: 'stage', stage: 'check', detail: `reading ${bundle.path}` });
  await bundle.verify({ signal: stop });
  // A bundle has one version: what is locked and here already, such as the one before, need not be in it.
  const [lock, absent] = [await readLock(lockPathOf(resolve(file))), await store.compare(wanted)];
  await bundle.require(wanted.filter((artefact) => !lockedIn(lock, artefact) || absent.includes(artefact)));
}

/** Also where the bundle is gone: what is installed needs it no longer. */
function warnOfUnbundled(context: Context, { path, emit }: Pick<OpenCluster, 'emit'> & { path: string }): void {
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
