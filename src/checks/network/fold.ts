import { groupBy } from '../../base/group.ts';

/** A result for the path from one host to another. */
export interface Edge {
  from: string;
  to: string;
  /** The result. Equal results are reported together. */
  what: string;
}

/** Results shared by every path from a host in `from` to a different host in `to`. */
export interface Bundle {
  from: readonly string[];
  to: readonly string[];
  what: readonly string[];
  /** Also true in the reverse direction. `from` is then a single host. */
  both?: boolean;
}

/** Summarizes many paths in few groups: a full mesh, or by destination or by source, whichever gives fewer. Keeps the edges' order. */
export function fold(edges: readonly Edge[]): Bundle[] {
  const bundles = groups(edges, ({ what }) => what).flatMap((alike) => {
    const hosts = [...new Set(alike.flatMap(({ from, to }) => [from, to]))];
    const distinct = new Set(alike.map(({ from, to }) => JSON.stringify([from, to])));
    const what = [alike[0]!.what];
    if (hosts.length > 2 && distinct.size === hosts.length * (hosts.length - 1)) return [{ from: hosts, to: hosts, what }];
    const byTo = stars(alike, 'to', 'from').map(({ centres, others }) => ({ from: others, to: centres, what }));
    const byFrom = stars(alike, 'from', 'to').map(({ centres, others }) => ({ from: centres, to: others, what }));
    return byFrom.length < byTo.length ? byFrom : byTo;
  });
  const folded = groups(bundles, ({ from, to }) => JSON.stringify([from, to])).map((same) => ({
    from: same[0]!.from,
    to: same[0]!.to,
    what: same.flatMap(({ what }) => what),
  }));
  return mergeBack(folded);
}

/** Merges the paths to a host with the matching paths from it. */
function mergeBack(bundles: readonly Bundle[]): Bundle[] {
  const merged: Bundle[] = [];
  for (const bundle of bundles) {
    const back = merged.findIndex(
      ({ from, to, what }) => from !== to && sameSet(from, bundle.to) && sameSet(to, bundle.from) && sameSet(what, bundle.what),
    );
    const one = [bundle.from, bundle.to].findIndex(({ length }) => length === 1);
    if (back < 0 || one < 0) merged.push(bundle);
    else merged[back] = one === 0 ? { ...bundle, both: true } : { from: bundle.to, to: bundle.from, what: bundle.what, both: true };
  }
  return merged;
}

function sameSet(one: readonly string[], other: readonly string[]): boolean {
  return JSON.stringify([...one].sort()) === JSON.stringify([...other].sort());
}

/** Groups hosts whose edges lead to the same set of peers. */
function stars(edges: readonly Edge[], centre: 'from' | 'to', other: 'from' | 'to'): { centres: string[]; others: string[] }[] {
  const all = groups(edges, (edge) => edge[centre]).map((own) => ({
    centre: own[0]![centre],
    others: [...new Set(own.map((edge) => edge[other]))],
  }));
  return groups(all, ({ others }) => JSON.stringify([...others].sort())).map((same) => ({
    centres: same.map((one) => one.centre),
    others: same[0]!.others,
  }));
}

const groups = <T>(all: readonly T[], key: (one: T) => string): T[][] => [...groupBy(all, key).values()];
