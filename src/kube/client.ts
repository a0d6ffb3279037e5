import * as z from 'zod';
import { isSlipwayError } from '../base/errors.ts';
import { sh } from '../base/quote.ts';
import { KUBECTL } from '../components/topology.ts';
import type { Runner, RunOptions } from '../remote/runner.ts';
import { readAnswer } from './answer.ts';
import { isKubeError, KubeError, unlessMissing } from './errors.ts';
import { pageOf } from './objects.ts';
import { kubectlNameOf, pathOf, resources, type Collection, type ObjectRef, type Resource } from './resources.ts';
import { followEvents } from './watch.ts';

export interface ListOptions {
  /** Default: all namespaces. */
  namespace?: string | undefined;
  labelSelector?: string | undefined;
  fieldSelector?: string | undefined;
}

export interface WatchOptions<T> extends ListOptions {
  seconds: number;
  /** Called with the objects by name after each event. The existing objects arrive one by one, so test for those that must be there. */
  until(objects: ReadonlyMap<string, T>): boolean;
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

/** An object as a manifest names it. */
export interface ObjectName {
  apiVersion: string;
  kind: string;
  namespace?: string;
  name: string;
}

/** The Kubernetes API through kubectl on one control plane. Methods throw KubeError, ANSWER_INVALID, or what the Runner throws. */
export interface Kube {
  readonly host: string;
  /** Undefined if the object does not exist. */
  get<T>(object: ObjectRef, schema: z.ZodType<T>): Promise<T | undefined>;
  list<T>(resource: Resource, item: z.ZodType<T>, options?: ListOptions): Promise<T[]>;
  /** The objects of one namespace, or cluster-scoped ones, as soon as `until` holds or the time is over. One kubectl serves any number of objects. */
  watch<T>(resource: Resource, item: z.ZodType<T>, options: WatchOptions<T>): Promise<T[]>;
  /** Throws a KubeError with the reason `AlreadyExists` if it does. */
  create(collection: Collection, object: object, options?: { dryRun?: boolean }): Promise<void>;
  /** Applies complete objects on the server, in order. Returns them as the API server has merged them, with their managedFields. */
  apply<T>(objects: readonly object[], item: z.ZodType<T>, options: ApplyOptions): Promise<T[]>;
  /** Those of the objects that exist. One kubectl reads hundreds. */
  getAll<T>(objects: readonly ObjectName[], item: z.ZodType<T>): Promise<T[]>;
  /** The same patch for hundreds of objects with one kubectl; all are tried before a failure is thrown. The patch is on a command line: no secrets. */
  patchAll(objects: readonly ObjectName[], patch: object): Promise<void>;
  /** An array is a JSON patch, an object a JSON merge patch. */
  patch(object: ObjectRef, patch: object): Promise<void>;
  /** Does not wait for finalizers. A missing object counts as deleted. */
  delete(object: ObjectRef, options?: DeleteOptions): Promise<void>;
  /** Deletes every object of the collection, without waiting. */
  deleteAll(collection: Collection, options?: Omit<DeleteOptions, 'preconditions'>): Promise<void>;
  /** Throws a KubeError with the reason `TooManyRequests` while a PodDisruptionBudget forbids it. A missing pod counts as evicted. */
  evict(pod: { namespace: string; name: string }, options?: DeleteOptions): Promise<void>;
  /** The body of a GET request, such as `/readyz`. */
  raw(path: string): Promise<string>;
}

const PAGE_SIZE = 500;
/** Multiples of a script's usual output limit: 128 KiB for each object of a page. */
const OUTPUT_TIMES = 8;
/** A watch prints an object each time that it changes. */
const WATCH_OUTPUT_TIMES = 4 * OUTPUT_TIMES;
const REQUEST_SECONDS = 30;
const SCRIPT_MS = 2000 * REQUEST_SECONDS;
/** kubectl sends one request for each object of a list. */
const MS_PER_OBJECT = 500;
/** Objects for one kubectl in getAll and patchAll. */
const BULK_SIZE = 200;
const PATCH_FROM_STDIN = '--patch-file=/dev/stdin';

/** Unlike names in arguments, objects in a file are not subject to kubectl's limit of five requests per second. */
const listsOf = (objects: readonly ObjectName[]): object[] =>
  Array.from({ length: Math.ceil(objects.length / BULK_SIZE) }, (_, i) => ({
    apiVersion: 'v1',
    kind: 'List',
    items: objects.slice(i * BULK_SIZE, (i + 1) * BULK_SIZE).map(({ apiVersion, kind, ...metadata }) => ({ apiVersion, kind, metadata })),
  }));

/** `requestSeconds` limits each request. */
export function kubeOn(runner: Runner, signal?: AbortSignal, requestSeconds = REQUEST_SECONDS): Kube {
  const { host } = runner;

  async function run(request: string, words: readonly string[], options: RunOptions): Promise<string> {
    // /dev/stdin cannot be opened if it is a socket, as some SSH servers and sudo's logging make it.
    const pipe = words.includes(PATCH_FROM_STDIN) ? 'cat | ' : '';
    const { code, stdout, stderr } = await runner.run(`${pipe}${KUBECTL} ${sh`${words}`}`, {
      outputTimes: OUTPUT_TIMES,
      signal,
      ...options,
    });
    if (code !== 0) throw new KubeError(request, { host, stderr });
    return stdout;
  }

  /** Bodies go through standard input, because they may hold secrets. */
  function kubectl(request: string, words: readonly string[], body?: object): Promise<string> {
    const objects = body && 'items' in body && Array.isArray(body.items) ? body.items.length : 0;
    const stdin = body && JSON.stringify(body);
    return run(request, [`--request-timeout=${requestSeconds}s`, ...words], { stdin, timeoutMs: SCRIPT_MS + MS_PER_OBJECT * objects });
  }

  async function remove(path: string, options: DeleteOptions = {}): Promise<void> {
    const body = { apiVersion: 'v1', kind: 'DeleteOptions', propagationPolicy: 'Background', ...options };
    await unlessMissing(kubectl(`delete ${path}`, ['delete', '--raw', path, '--filename=-'], body));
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
      const page = pageOf(item);
      const objects = [];
      let limit = PAGE_SIZE;
      for (let next = ''; ;) {
        const query = new URLSearchParams({ limit: String(limit), labelSelector, fieldSelector, continue: next });
        const text = await raw(`${pathOf({ resource, namespace })}?${query.toString()}`).catch((error: unknown) => {
          if (limit === 1 || !isSlipwayError(error) || error.code !== 'REMOTE_OUTPUT_EXCESSIVE') throw error;
        });
        if (text === undefined) {
          // Objects can have a megabyte each, and their authors must not be able to block the list.
          limit = Math.ceil(limit / 10);
          continue;
        }
        const { metadata, items } = readAnswer(host, text, page);
        objects.push(...items);
        next = metadata.continue;
        if (next === '') return objects;
      }
    },

    watch(resource, item, { namespace, labelSelector = '', fieldSelector = '', seconds, until }) {
      const path = pathOf({ resource, namespace });
      // The API takes 0 for its default, which is at least half an hour.
      const timeout = Math.max(1, Math.ceil(seconds));
      const query = new URLSearchParams({ watch: 'true', timeoutSeconds: String(timeout), labelSelector, fieldSelector });
      const words = [`--request-timeout=${timeout + requestSeconds}s`, 'get', '--raw', `${path}?${query.toString()}`];
      const limits = { timeoutMs: 1000 * timeout + SCRIPT_MS, outputTimes: WATCH_OUTPUT_TIMES };
      return followEvents((stream) => run(`watch ${path}`, words, { ...limits, ...stream }), { host, item, until, signal });
    },

    async create({ resource, namespace }, object, { dryRun = false } = {}) {
      const path = pathOf({ resource, namespace });
      await kubectl(`create an object in ${path}`, ['create', '--raw', dryRun ? `${path}?dryRun=All` : path, '--filename=-'], object);
    },

    async apply(objects, item, { fieldManager, force = false, dryRun = false }) {
      if (objects.length === 0) return [];
      const words = [
        ...['apply', '--server-side', `--field-manager=${fieldManager}`, `--force-conflicts=${String(force)}`],
        ...[`--dry-run=${dryRun ? 'server' : 'none'}`, '--show-managed-fields', '--output=json', '--filename=-'],
      ];
      const list = { apiVersion: 'v1', kind: 'List', items: objects };
      const text = await kubectl('apply the objects', words, list);
      // kubectl prints a single object without a list around it.
      return objects.length === 1 ? [readAnswer(host, text, item)] : readAnswer(host, text, z.object({ items: z.array(item) })).items;
    },

    async getAll(objects, item) {
      const words = ['get', '--ignore-not-found', '--output=json', '--filename=-'];
      // kubectl prints nothing if no object exists, and may print a single one without a list around it.
      const printed = z.union([z.object({ items: z.array(item) }), item.transform((one) => ({ items: [one] }))]);
      const found = [];
      for (const list of listsOf(objects)) {
        const text = await kubectl('read the objects', words, list);
        if (text !== '') found.push(...readAnswer(host, text, printed).items);
      }
      return found;
    },

    async patchAll(objects, patch) {
      const words = ['patch', `--type=${Array.isArray(patch) ? 'json' : 'merge'}`, `--patch=${JSON.stringify(patch)}`, '--filename=-'];
      let failure: KubeError | undefined;
      for (const list of listsOf(objects)) {
        await kubectl('patch the objects', words, list).catch((error: unknown) => {
          if (!isKubeError(error)) throw error;
          failure ??= error;
        });
      }
      if (failure) throw failure;
    },

    async patch(object, patch) {
      const scope = object.namespace === undefined ? [] : [`--namespace=${object.namespace}`];
      const options = [...scope, `--type=${Array.isArray(patch) ? 'json' : 'merge'}`, PATCH_FROM_STDIN];
      await kubectl(`patch ${pathOf(object)}`, ['patch', ...options, '--', kubectlNameOf(object.resource), object.name], patch);
    },

    delete: (object, options) => remove(pathOf(object), options),
    deleteAll: ({ resource, namespace }, options) => remove(pathOf({ resource, namespace }), options),

    async evict({ namespace, name }, deleteOptions = {}) {
      const path = `${pathOf({ resource: resources.pods, namespace, name })}/eviction`;
      const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { namespace, name }, deleteOptions };
      await unlessMissing(kubectl(`evict the pod ${namespace}/${name}`, ['create', '--raw', path, '--filename=-'], eviction));
    },
  };
}
