import { resolve } from 'node:path';
import { lockedIn, readLock } from '../../artifacts/lock-file.ts';
import { plannedHosts, type Context } from '../../phases/context/context.ts';
import { bundledPackages, missingPackages } from '../../phases/deliver-artifacts.ts';
import { artefactsToFetch } from '../../phases/fetch-artifacts.ts';
import type { OpenCluster } from '../open/cluster.ts';
import { lockPathOf } from '../open/store.ts';

/** A bundle that is damaged, for other processors, not what the lock says or unknown to it is refused before a host is touched. */
export async function checkBundle(context: Context, { bundle, store, file, emit, stop }: OpenCluster): Promise<void> {
  const wanted = artefactsToFetch(context);
  if (bundle === undefined || wanted.length === 0) return;
  emit({ code: 'stage', stage: 'check', detail: `reading ${bundle.path}` });
  await bundle.verify({ signal: stop });
  // A bundle has one version: what is locked and here already, such as the one before, need not be in it.
  const [lock, absent] = [await readLock(lockPathOf(resolve(file))), await store.compare(wanted)];
  await bundle.require(wanted.filter((artefact) => !lockedIn(lock, artefact) || absent.includes(artefact)));
  const bare = plannedHosts(context).filter((host) => missingPackages(context, host).length > 0 && !bundledPackages(context, host));
  if (bare.length > 0)
    emit({
      code: 'warning',
      message: `${bundle.path} has no packages for the system of ${bare.map(({ name }) => name).join(', ')}: ${[...new Set(bare.flatMap((host) => missingPackages(context, host).map(({ name }) => name)))].join(', ')} will come from the package sources of the hosts`,
      hint: 'without a way to them, make the bundle anew with --system',
    });
}
