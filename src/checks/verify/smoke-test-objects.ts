import * as z from 'zod';
import { messageOf } from '../../base/errors.ts';
import type { Shell } from '../../base/quote.ts';
import { scriptOf } from '../../base/scripts.ts';
import { KUBECTL } from '../../components/topology.ts';
import { isIPv4 } from '../../config/addresses.ts';
import { RUN } from '../../engine/state.ts';
import type { Kube } from '../../kube/client.ts';
import { endpointSliceSchema, metadataSchema } from '../../kube/objects.ts';
import { resources } from '../../kube/resources.ts';
import type { Runner } from '../../remote/runner.ts';

/** The label of a smoke test's namespaces. Its value names the control plane that created them. */
export const OBSERVER_LABEL = 'slipway.dev/verify';

/** Seconds for creating the objects, with one more for each pod, and for each of the three deletions. */
const CREATION = 45;
const DELETION = 20;
/** Seconds that the script may need to end. */
const REMOVAL = 3 * DELETION + 10;

/** The smoke test's second namespace. It has no Pod Security label, and so gets the cluster's default. */
export const unlabelledNamespace = (namespace: string): string => `${namespace}-unlabelled`;

/** A label value has at most 63 characters, and ends with a letter or digit. */
export const observerLabel = (name: string): string => name.slice(0, 63).replace(/(?<![^A-Za-z0-9])[^A-Za-z0-9]+$/, '');

interface Objects {
  namespace: string;
  manifest: string;
  /** How many pods the manifest has. */
  pods: number;
}

export const objectsScript = ({ namespace, manifest, pods }: Objects): Shell =>
  scriptOf('checks/smoke-test-objects', { KUBECTL, RUN, MANIFEST: manifest, NAMESPACE: namespace, CREATION: CREATION + pods, DELETION });

export interface CreatedObjects {
  /** Why not all of them exist. */
  failure: { problem: string; evidence: string } | undefined;
  /** Deletes the objects that exist. Must be called even after a failure. */
  remove(): Promise<void>;
}

/** Creates the objects through a script that stays open, and that deletes them even if this program is killed. */
export async function createObjects(runner: Runner, { stop, ...objects }: Objects & { stop: AbortSignal }): Promise<CreatedObjects> {
  const errors: string[] = [];
  let settle!: (problem: string | undefined) => void;
  const settled = new Promise<string | undefined>((resolve) => (settle = resolve));
  const session = runner.open(objectsScript(objects), {
    onLine(line) {
      if (line === '@created') settle(undefined);
      else if (line.startsWith('@problem ')) settle(line.slice('@problem '.length));
      else if (!line.startsWith('Warning: ')) errors.push(line);
    },
  });
  const endedEarly = (): void => settle('the smoke test ended early');
  const ended = session.done.then(endedEarly, (error: unknown) => settle(messageOf(error)));
  stop.addEventListener('abort', endedEarly, { once: true });
  if (stop.aborted) endedEarly();
  const problem = await settled;
  return {
    failure: problem === undefined ? undefined : { problem, evidence: errors.slice(0, 2).join('\n') },
    async remove() {
      session.end();
      let timer: NodeJS.Timeout | undefined;
      await Promise.race([ended, new Promise((resolve) => (timer = setTimeout(resolve, REMOVAL * 1000)))]);
      clearTimeout(timer);
    },
  };
}

const serviceSchema = z.object({ metadata: metadataSchema, spec: z.object({ clusterIP: z.string().default('') }) });

export async function serviceAddresses(kube: Kube, namespace: string): Promise<{ echo: string; self: string }> {
  const services = await kube.list(resources.services, serviceSchema, { namespace });
  const addressOf = (name: string): string => {
    const address = services.find(({ metadata }) => metadata.name === name)?.spec.clusterIP ?? '';
    if (!isIPv4(address)) throw new Error(`the Service ${name} of the smoke test has no IPv4 address`);
    return address;
  };
  return { echo: addressOf('echo'), self: addressOf('self') };
}

/** Services route nowhere until the controller manager has written their endpoints. */
export async function waitForEndpoints(kube: Kube, { namespace, seconds }: { namespace: string; seconds: number }): Promise<void> {
  await kube.watch(resources.endpointSlices, endpointSliceSchema, {
    namespace,
    seconds,
    until: (slices) => [...slices.values()].some(({ endpoints }) => endpoints?.length),
  });
}
