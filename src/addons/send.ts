import { kindOf } from '../config/manifests.ts';
import { isKubeError } from '../kube/errors.ts';
import { batchesOf } from '../kube/batches.ts';
import { isJob, type Change } from './changes.ts';
import { CRD, NAMESPACE } from './data.ts';
import { applyFailed, isRejection, notReady } from './failures.ts';
import type { Session } from './object-set.ts';
import { readinessOf } from './readiness.ts';
import { waitForReady } from './wait.ts';

/** By `kindOf`: what others refer to comes first, and what intercepts requests comes after the workloads that serve it. */
const EARLY = [NAMESPACE, CRD, 'priorityclass.scheduling.k8s.io', 'serviceaccount.', 'secret.', 'configmap.'];
const LATE = ['mutatingwebhookconfiguration.admissionregistration.k8s.io', 'validatingwebhookconfiguration.admissionregistration.k8s.io'];

function rankOf({ entry: { object } }: Change): number {
  const kind = kindOf(object);
  return EARLY.includes(kind) ? EARLY.indexOf(kind) : EARLY.length + 1 + LATE.indexOf(kind);
}

interface SendOptions {
  fieldManager: string;
  summary: string;
  retrySeconds: number;
  /** Called with each batch before it is sent. */
  onSend(batch: readonly Change[]): void;
}

/** Applies the changes in dependency order. Jobs start only when everything else was accepted, because no rollback undoes their work. */
export async function sendAll(session: Session, changes: readonly Change[], options: SendOptions): Promise<void> {
  const { fieldManager, summary, retrySeconds, onSend } = options;
  const send = async (stage: readonly Change[]): Promise<void> => {
    for (const batch of batchesOf(stage)) {
      onSend(batch);
      const attempt = async (): Promise<boolean> => {
        await session.objects
          .apply(
            batch.map(({ object }) => object),
            fieldManager,
          )
          .catch((error: unknown) => {
            throw isKubeError(error) && isRejection(error) ? applyFailed(error, batch, summary) : error;
          });
        return true;
      };
      await session.waitUntil(retrySeconds, attempt).catch((error: unknown) => {
        throw isKubeError(error) ? applyFailed(error, batch, summary) : error;
      });
    }
  };
  const sorted = changes.filter(({ entry }) => !isJob(entry)).toSorted((a, b) => rankOf(a) - rankOf(b));
  const definitions = sorted.filter(({ entry }) => kindOf(entry.object) === CRD).map(({ entry }) => entry);
  const split = sorted.findLastIndex(({ entry }) => kindOf(entry.object) === CRD) + 1;
  await send(sorted.slice(0, split));
  const unready = await waitForReady(session, definitions, { seconds: retrySeconds, ready: readinessOf });
  if (unready.length > 0) throw notReady(unready, { summary, pods: [] });
  await send(sorted.slice(split));
  await send(changes.filter(({ entry }) => isJob(entry)));
}
