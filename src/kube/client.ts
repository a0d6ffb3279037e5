import * as z from 'zod';
import { sh } from '../base/quote.ts';
import { KUBECTL } from '../components/topology.ts';
import type { Runner } from '../remote/runner.ts';
import { readAnswer } from './answer.ts';
import { KubeError, unlessMissing } from './errors.ts';
import { kubectlNameOf, pathOf, type ObjectRef, type Resource } from './resources.ts';

export interface ListOptions {
  /** Default: all namespaces. */
  namespace?: string | undefined;
  labelSelector?: string | undefined;
  fieldSelector?: string | undefined;
}

export interface ApplyOptions {
  fieldManager: string;
  /** Take over fields that another manager owns. */
  force?: boolean;
  /** Validate and merge on the server without storing. */
  dryRun?: boolean;
}

export interface DeleteOptions {
  gracePeriodSeconds?: number;
  propagationPolicy?: 'Background' | 'Foreground' | 'Orphan';
  /** Delete only this instance, not a later object of the same name. */
  preconditions?: { uid: string };
}

/** The Kubernetes API through kubectl on one control plane. Methods throw KubeError, ANSWER_INVALID, or what the Runner throws. */
export interface Kube {
  readonly host: string;
  /** Undefined if the object does not exist. */
  get<T>(object: ObjectRef, schema: z.ZodType<T>): Promise<T | undefined>;
  list<T>(resource: Resource, item: z.ZodType<T>, options?: ListOptions): Promise<T[]>;
  /** Applies complete objects on the server, in order. Returns them as the API server has merged them, with their managedFields. */
  apply<T>(objects: readonly object[], item: z.ZodType<T>, options: ApplyOptions): Promise<T[]>;
  /** An array is a JSON patch, an object a JSON merge patch. */
  patch(object: ObjectRef, patch: object): Promise<void>;
  /** Does not wait for finalizers. A missing object counts as deleted. */
  delete(object: ObjectRef, options?: DeleteOptions): Promise<void>;
  /** Throws a KubeError with the reason `TooManyRequests` while a PodDisruptionBudget forbids it. A missing pod counts as evicted. */
  evict(pod: { namespace: string; name: string }, options?: DeleteOptions): Promise<void>;
  /** The body of a GET request, such as `/readyz`. */
  raw(path: string): Promise<string>;
}

const PAGE_SIZE = 500;
/** Multiples of a script's usual output limit: 128 KiB for each object of a page. */
const OUTPUT_TIMES = 8;
const REQUEST_SECONDS = 30;
/** kubectl sends one request for each object that it applies. */
const APPLY_MS_PER_OBJECT = 500;

export function kubeOn(runner: Runner, signal?: AbortSignal): Kube {
  const { host } = runner;

  /** Bodies go through standard input, because they may hold secrets. */
  async function kubectl(request: string, words: readonly string[], body?: object, extraMs = 0): Promise<string> {
    const { code, stdout, stderr } = await runner.run(`${KUBECTL} ${sh`--request-timeout=${REQUEST_SECONDS}s ${words}`}`, {
      stdin: body && JSON.stringify(body),
      timeoutMs: 2000 * REQUEST_SECONDS + extraMs,
      outputTimes: OUTPUT_TIMES,
      signal,
    });
    if (code !== 0) throw new KubeError(request, { host, stderr });
    return stdout;
  }

  const raw = (path: string): Promise<string> => kubectl(`read ${path.split('?')[0]!}`, ['get', '--raw', path]);

  return {
    host,
    raw,

    async get(object, schema) {
      const text = await unlessMissing(raw(pathOf(object)));
      return text === undefined ? undefined : readAnswer(host, text, schema);
    },

    async list(resource, item, { namespace, labelSelector = '', fieldSelector = '' } = {}) {
      const page = z.object({ metadata: z.object({ continue: z.string().default('') }), items: z.array(item) });
      const objects = [];
      let next = '';
      do {
        const query = new URLSearchParams({ limit: String(PAGE_SIZE), labelSelector, fieldSelector, continue: next });
        const { metadata, items } = readAnswer(host, await raw(`${pathOf({ resource, namespace })}?${query.toString()}`), page);
        objects.push(...items);
        next = metadata.continue;
      } while (next !== '');
      return objects;
    },

    async apply(objects, item, { fieldManager, force = false, dryRun = false }) {
      if (objects.length === 0) return [];
      const words = [
        ...['apply', '--server-side', `--field-manager=${fieldManager}`, `--force-conflicts=${String(force)}`],
        ...[`--dry-run=${dryRun ? 'server' : 'none'}`, '--show-managed-fields', '--output=json', '--filename=-'],
      ];
      const list = { apiVersion: 'v1', kind: 'List', items: objects };
      const text = await kubectl('apply the objects', words, list, APPLY_MS_PER_OBJECT * objects.length);
      // kubectl prints a single object without a list around it.
      return objects.length === 1 ? [readAnswer(host, text, item)] : readAnswer(host, text, z.object({ items: z.array(item) })).items;
    },

    async patch(object, patch) {
      const scope = object.namespace === undefined ? [] : [`--namespace=${object.namespace}`];
      const options = [...scope, `--type=${Array.isArray(patch) ? 'json' : 'merge'}`, '--patch-file=/dev/stdin'];
      await kubectl(`patch ${pathOf(object)}`, ['patch', ...options, '--', kubectlNameOf(object.resource), object.name], patch);
    },

    async delete(object, options = {}) {
      const path = pathOf(object);
      const body = { apiVersion: 'v1', kind: 'DeleteOptions', propagationPolicy: 'Background', ...options };
      await unlessMissing(kubectl(`delete ${path}`, ['delete', '--raw', path, '--filename=-'], body));
    },

    async evict({ namespace, name }, deleteOptions = {}) {
      const path = `${pathOf({ resource: { apiVersion: 'v1', plural: 'pods' }, namespace, name })}/eviction`;
      const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { namespace, name }, deleteOptions };
      await unlessMissing(kubectl(`evict the pod ${namespace}/${name}`, ['create', '--raw', path, '--filename=-'], eviction));
    },
  };
}
