import pLimit from 'p-limit';
import * as z from 'zod';
import { groupBy } from '../base/group.ts';
import { stringifyExactly } from '../base/json.ts';
import { sh } from '../base/quote.ts';
import { KUBECTL } from '../components/topology.ts';
import type { Runner } from '../remote/runner.ts';
import { readAnswer } from './answer.ts';
import { kubeOn, type ObjectName } from './client.ts';
import { KubeError, orUnavailable, unlessMissing } from './errors.ts';
import { apiPathOf } from './resources.ts';

/** A field set of metadata.managedFields: `f:NAME` for a key, `k:{...}` and `v:...` for list entries. */
export type OwnedFields = { [field: string]: OwnedFields };
const fieldsSchema: z.ZodType<OwnedFields> = z.lazy(() => z.record(z.string(), fieldsSchema));

const ownerSchema = z.object({
  manager: z.string().default(''),
  operation: z.string().default(''),
  subresource: z.string().default(''),
  fieldsV1: fieldsSchema.default({}),
});
export type Owner = z.output<typeof ownerSchema>;

const liveSchema = z.looseObject({
  apiVersion: z.string(),
  kind: z.string(),
  metadata: z.looseObject({
    name: z.string(),
    namespace: z.string().exactOptional(),
    uid: z.string().default(''),
    labels: z.record(z.string(), z.string()).exactOptional(),
    annotations: z.record(z.string(), z.string()).exactOptional(),
    managedFields: z.array(ownerSchema).default([]),
  }),
});
/** An object as the API server stores it. It may hold secrets. */
export type LiveObject = z.output<typeof liveSchema>;

const printedSchema = z.union([
  liveSchema.transform((one) => [one]),
  z.object({ items: z.array(liveSchema) }).transform(({ items }) => items),
]);

export interface ReadObjects {
  found: LiveObject[];
  /** Their API failed, so they may exist. Objects of a kind that the cluster does not serve count as missing. */
  unknown: ObjectName[];
}

/** Many objects of any kind at a time, with one kubectl call for each batch. Methods throw as those of Kube. */
export interface KubeObjects {
  read(objects: readonly ObjectName[]): Promise<ReadObjects>;
  /** Server-side apply in order, taking over conflicting fields. After an error, any of the objects may have been applied. */
  apply(objects: readonly object[], fieldManager: string): Promise<void>;
  /** Does not wait for finalizers. */
  delete(objects: readonly ObjectName[]): Promise<void>;
}

const BATCH_SIZE = 500;
const CONCURRENT_READS = 3;
/** Multiples of a script's usual output limit. */
const OUTPUT_TIMES = 48;
const REQUEST_SECONDS = 30;
/** kubectl sends one request for each object. */
const MS_PER_OBJECT = 500;

export const batchesOf = <T>(all: readonly T[]): T[][] =>
  Array.from({ length: Math.ceil(all.length / BATCH_SIZE) }, (_, i) => all.slice(i * BATCH_SIZE, (i + 1) * BATCH_SIZE));

const stubOf = ({ apiVersion, kind, namespace, name }: ObjectName): object => ({ apiVersion, kind, metadata: { namespace, name } });

export function objectsOn(runner: Runner, requestSeconds = REQUEST_SECONDS): KubeObjects {
  const { host } = runner;

  async function kubectl(request: string, words: readonly string[], objects: readonly object[]): Promise<string> {
    const { code, stdout, stderr } = await runner.run(`${KUBECTL} ${sh`--request-timeout=${requestSeconds}s ${words} --filename=-`}`, {
      stdin: objects.map((object) => `${stringifyExactly(object)}\n`).join(''),
      timeoutMs: 2000 * requestSeconds + MS_PER_OBJECT * objects.length,
      outputTimes: OUTPUT_TIMES,
    });
    if (code !== 0) throw new BatchError(request, { host, stderr });
    return stdout;
  }

  /** Undefined if kubectl fails for any of them. */
  async function tryToGet(objects: readonly ObjectName[]): Promise<LiveObject[] | undefined> {
    const words = ['get', '--ignore-not-found', '--show-managed-fields', '--output=json'];
    const text = await orUnavailable(kubectl('read the objects', words, objects.map(stubOf)));
    return text === undefined ? undefined : text.trim() === '' ? [] : readAnswer(host, text, printedSchema);
  }

  /** True unless discovery says that the kind does not exist. */
  async function mayBeServed({ apiVersion, kind }: ObjectName): Promise<boolean> {
    const discovery = z.object({ resources: z.array(z.object({ kind: z.string() })) });
    const path = apiPathOf(apiVersion);
    const kinds = await orUnavailable(
      unlessMissing(kubeOn(runner, undefined, requestSeconds).raw(path)).then((text) =>
        text === undefined ? [] : readAnswer(host, text, discovery).resources,
      ),
    );
    return kinds?.some((served) => served.kind.toLowerCase() === kind.toLowerCase()) ?? true;
  }

  /** One failing kind must not hide the others. */
  async function readBatch(objects: readonly ObjectName[]): Promise<ReadObjects> {
    const all = await tryToGet(objects);
    if (all !== undefined) return { found: all, unknown: [] };
    const result: ReadObjects = { found: [], unknown: [] };
    for (const same of groupBy(objects, ({ apiVersion, kind }) => `${apiVersion} ${kind}`).values()) {
      const found = await tryToGet(same);
      if (found !== undefined) result.found.push(...found);
      else if (await mayBeServed(same[0]!)) result.unknown.push(...same);
    }
    return result;
  }

  return {
    async read(objects) {
      const limit = pLimit(CONCURRENT_READS);
      const batches = await Promise.all(batchesOf(objects).map((batch) => limit(readBatch, batch)));
      return { found: batches.flatMap(({ found }) => found), unknown: batches.flatMap(({ unknown }) => unknown) };
    },

    async apply(objects, fieldManager) {
      // Server-side apply rejects unknown fields itself. To validate, kubectl would first download the schemas.
      const words = ['apply', '--server-side', '--force-conflicts', `--field-manager=${fieldManager}`, '--validate=false'];
      for (const batch of batchesOf(objects)) await kubectl('apply the objects', words, batch);
    },

    async delete(objects) {
      for (const batch of batchesOf(objects))
        await kubectl('delete the objects', ['delete', '--ignore-not-found', '--wait=false'], batch.map(stubOf));
    },
  };
}

/** The API server quotes rejected values, which may be secret, span lines or fill pages. Its error keeps only the words around them. */
class BatchError extends KubeError {
  constructor(request: string, { host, stderr }: { host: string; stderr: string }) {
    const quoted = stderr.search(/, got &/);
    const lines = (quoted === -1 ? stderr : stderr.slice(0, quoted)).split('\n').map(withoutValue);
    super(request, { host, stderr: lines.join('\n') });
  }
}

const INVALID_VALUE = 'Invalid value: ';

/** `FIELD: Invalid value: {...}: REASON` becomes `FIELD: REASON`. */
function withoutValue(line: string): string {
  const start = line.search(/Invalid value: (?:[{[]|[\w.]{1,80}\{)/);
  const end = Math.max(line.lastIndexOf('}: '), line.lastIndexOf(']: '));
  return start === -1 || end < start + INVALID_VALUE.length ? line : line.slice(0, start) + line.slice(end + 3);
}
