import { API_VERSION } from '../base/api-version.ts';
import { messageOf } from '../base/errors.ts';
import { readLimited } from '../base/read-limited.ts';
import { size } from '../base/words.ts';
import { migrateClusterFile } from '../formats/migrations.ts';
import type { Cluster } from './cluster.ts';
import { readDocument } from './document.ts';
import { MAX_COREFILE_BYTES } from './input-limits.ts';
import { show, toProblems, valueAt, withoutMisspelledFields } from './issues.ts';
import { resolvePath } from './paths.ts';
import { type Locate, type Problem, problemsError, toWarning, type Warning } from './problem.ts';
import { toCluster } from './resolve.ts';
import { explainRetired } from './retired.ts';
import { checkRules } from './rules/rules.ts';
import { inFile, salvage } from './salvage.ts';
import { clusterFileSchema, KIND } from './schema.ts';
import { allowedAt, examplesAt, keysAt } from './shape.ts';
import { refuseWrongKind } from './wrong-kind.ts';

export interface LoadedCluster {
  cluster: Cluster;
  warnings: readonly Warning[];
  /** Finds a field's position in the file, for problems that are detected later. */
  locate: Locate;
}

/**
 * Parses the text of a cluster file. `path` is used in messages and to resolve relative paths. The only file it opens is a referenced
 * Corefile. Throws SlipwayErrors (CLUSTER_FILE_INVALID, usage) with every problem and its position.
 */
export function parseCluster(text: string, path: string): LoadedCluster {
  refuseWrongKind(text, path);
  const { value: whole, written, locate } = readDocument(text, path);
  const value = withoutOwnKeys(whole);
  const foreign = foreignFile(value);
  if (foreign.length > 0) throw problemsError(foreign, path, locate);
  migrateClusterFile(value);
  const unread = readCorefile(value, path);
  const parsed = checkSchema(value);
  if (parsed === undefined) throw problemsError(sampleOfProblems(value, written), path, locate);
  if (!parsed.success) {
    const problems = toProblems(parsed.error.issues, value, { keysAt, examplesAt, allowedAt, written });
    const explained = withoutMisspelledFields(problems, value).map((problem) => explainRetired(problem, value));
    throw problemsError([...unread, ...explained, ...problemsOfRest(value, problems, path)], path, locate);
  }
  const cluster = toCluster(parsed.data, (relative) => resolvePath(relative, path));
  const problems = checkRules(cluster, parsed.data);
  const errors = [...unread, ...problems.filter((problem) => problem.warning === undefined)];
  if (errors.length > 0) throw problemsError(errors, path, locate);
  return { cluster, warnings: problems.map((problem) => toWarning(problem, locate)), locate };
}

/** Undefined if there are so many problems (over 100,000) that zod, which passes them as arguments, overflows the stack. */
function checkSchema(value: unknown): ReturnType<typeof clusterFileSchema.safeParse> | undefined {
  try {
    // A schema that is used once is not worth compiling.
    return clusterFileSchema.safeParse(value, { jitless: true });
  } catch (error) {
    if (messageOf(error).includes('call stack')) return undefined;
    throw error;
  }
}

/** The problems in the first entries of every list. */
function sampleOfProblems(value: unknown, written: unknown): Problem[] {
  const sample: unknown = JSON.parse(JSON.stringify(value, (_, inner: unknown) => (Array.isArray(inner) ? inner.slice(0, 5) : inner)));
  const problems = toProblems(checkSchema(sample)?.error?.issues ?? [], sample, { keysAt, examplesAt, allowedAt, written });
  return [
    { path: [], message: 'the file has too many problems to list, so only the first entries of each list were checked' },
    ...problems,
  ];
}

/** Drops top-level extension keys (`x-...`), which are user-defined and can hold YAML anchors. */
function withoutOwnKeys(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).filter(([key]) => !key.startsWith('x-')));
}

const COREFILE = ['spec', 'addons', 'coredns', 'corefile', 'file'] as const;

/** Replaces a reference to a Corefile with its text, so that it is validated like an inline one. */
function readCorefile(value: unknown, path: string): Problem[] {
  const name = valueAt(value, COREFILE);
  if (typeof name !== 'string') return [];
  const coredns = valueAt(value, COREFILE.slice(0, 3)) as Record<string, unknown>;
  delete coredns['corefile'];
  try {
    const bytes = readLimited(resolvePath(name, path), MAX_COREFILE_BYTES);
    if (bytes === undefined)
      return [{ path: COREFILE, message: `the Corefile is larger than ${size(MAX_COREFILE_BYTES)}, the limit of a ConfigMap` }];
    coredns['corefile'] = bytes.toString('utf8');
    return [];
  } catch (error) {
    const message = `the Corefile cannot be read: ${messageOf(error)}`;
    return [{ path: COREFILE, message, hint: 'The path is relative to the directory of this file.' }];
  }
}

/** Runs the rules on the part of the file that passed the schema. */
function problemsOfRest(value: unknown, problems: readonly Problem[], path: string): Problem[] {
  let rest = salvage(value, problems);
  let parsed = clusterFileSchema.safeParse(rest.value);
  if (!parsed.success) {
    // Also drop whatever required a dropped field, such as a host without its address.
    const { hosts } = rest;
    const incomplete = toProblems(parsed.error.issues, rest.value, { keysAt, examplesAt, allowedAt }).map((one) => inFile(one, hosts));
    problems = [...problems, ...incomplete.map((one) => ({ ...one, path: one.path.slice(0, -1) }))];
    rest = salvage(value, problems);
    parsed = clusterFileSchema.safeParse(rest.value);
  }
  if (!parsed.success) return [];
  const cluster = toCluster(parsed.data, (relative) => resolvePath(relative, path));
  const unreadable = problems.map((problem) => problem.path);
  return checkRules(cluster, parsed.data, unreadable)
    .filter((problem) => problem.warning === undefined)
    .map((problem) => inFile(problem, rest.hosts));
}

/** Reports a file that is not a Slipway cluster file as one problem, instead of one for each field. */
function foreignFile(value: unknown): Problem[] {
  if (value === null || value === undefined) return [{ path: [], message: 'the file is empty', hint: 'slipway init writes one for you.' }];
  if (typeof value !== 'object' || Array.isArray(value))
    return [
      { path: [], message: `the file holds ${show(value)}, not a mapping with the key spec`, hint: 'slipway init writes one for you.' },
    ];
  const apiVersion = valueAt(value, ['apiVersion']);
  const kind = valueAt(value, ['kind']);
  if (apiVersion !== undefined && apiVersion !== API_VERSION) {
    const newer = typeof apiVersion === 'string' && apiVersion.startsWith('slipway.dev/');
    return [
      {
        path: ['apiVersion'],
        message: newer
          ? `${show(apiVersion)} is not known to this version of Slipway, which reads ${API_VERSION}`
          : `${show(apiVersion)} is not a Slipway cluster file; Slipway reads ${API_VERSION}`,
        hint: newer ? 'Use the version of Slipway that the file was written for.' : 'slipway init writes a new one.',
      },
    ];
  }
  if (kind !== undefined && kind !== KIND)
    return [{ path: ['kind'], message: `${show(kind)} is not known; the kind of a cluster file is ${KIND}` }];
  return [];
}
