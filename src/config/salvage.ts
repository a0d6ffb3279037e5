import type { Path, Problem } from './problem.ts';

export interface Salvage {
  value: unknown;
  /** The original index of each remaining host. */
  hosts: readonly number[];
}

/** Copies the document without its invalid parts, so that the rest can be checked in the same run. */
export function salvage(root: unknown, problems: readonly Problem[]): Salvage {
  const value = structuredClone(root);
  for (const problem of problems) drop(value, problem.path);
  const hosts: number[] = [];
  const list = find(value, ['spec', 'hosts']);
  if (Array.isArray(list)) {
    const kept = list.flatMap((host: unknown, i) => (host === DROPPED ? [] : [{ host, i }]));
    list.splice(0, list.length, ...kept.map(({ host }): unknown => host));
    hosts.push(...kept.map(({ i }) => i));
  }
  return { value, hosts };
}

/** Maps the host indexes in a problem back to those of the original file. */
export function inFile(problem: Problem, hosts: readonly number[]): Problem {
  const mapped = (path: Path): Path => {
    const [spec, list, index, ...rest] = path;
    return spec === 'spec' && list === 'hosts' && typeof index === 'number' ? [spec, list, hosts[index] ?? index, ...rest] : path;
  };
  return { ...problem, path: mapped(problem.path), ...(problem.also !== undefined && { also: mapped(problem.also) }) };
}

const DROPPED = 'dropped';

/** Removes the value at the path. For a missing field it removes the parent, and for a list entry other than a host, the whole list. */
function drop(root: unknown, path: Path): void {
  const parent = find(root, path.slice(0, -1));
  const key = path.at(-1);
  if (key === undefined || typeof parent !== 'object' || parent === null) return;
  if (Array.isArray(parent)) {
    if (path.length === 3 && path[1] === 'hosts' && typeof key === 'number') parent[key] = DROPPED;
    else drop(root, path.slice(0, -1));
  } else if (Object.hasOwn(parent, key)) Reflect.deleteProperty(parent, key);
  else drop(root, path.slice(0, -1));
}

function find(root: unknown, path: Path): unknown {
  return path.reduce<unknown>(
    (value, part) =>
      typeof value === 'object' && value !== null && Object.hasOwn(value, part) ? (value as Record<string, unknown>)[part] : undefined,
    root,
  );
}
