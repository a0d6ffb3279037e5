// Turns the arguments of test/run.mjs into the tests to run.
import { areas } from './areas.mjs';

const GATE = ['check', 'unit', 'integration', 'core'];
const LEVELS = [...GATE, 'area', 'soak'];

/** The levels whose tests run on lab hosts. */
export const onHosts = ['core', 'area', 'soak'];

/**
 * Reads `[full | LEVEL...] [AREA...] [JEST ARGUMENT...]`. No level selects the gate, and `full` adds every area to it. Area names follow `area` or `soak`.
 *
 * @returns {{ levels: string[], areas: string[], jestArguments: string[] }}
 * @throws Error for an unknown area, or `area` without one.
 */
export function readArguments(words) {
  const all = Object.keys(areas);
  if (words[0] === 'full') return { levels: [...GATE, 'area'], areas: all, jestArguments: words.slice(1) };
  const [levels, rest] = splitWhile(words, (word) => LEVELS.includes(word));
  if (levels.length === 0) return { levels: GATE, areas: [], jestArguments: rest };
  if (!levels.includes('area') && !levels.includes('soak')) return { levels, areas: [], jestArguments: rest };
  const [named, jestArguments] = splitWhile(rest, (word) => !word.startsWith('-'));
  const unknown = named.find((name) => !all.includes(name));
  if (unknown !== undefined) throw new Error(`There is no area "${unknown}". The areas are: ${all.join(', ')}.`);
  if (named.length === 0 && levels.includes('area')) throw new Error(`Name an area: ${all.join(', ')}.`);
  return { levels, areas: named.length > 0 ? named : all, jestArguments };
}

/** What test/hosts.mjs must prepare for a selection. Soak suites use older versions and other releases in every area. */
export function needsOf({ levels, areas: selected }) {
  const soak = levels.includes('soak') ? ['metrics-server', 'previous-minor', 'debian-releases'] : [];
  return [...new Set([...selected.flatMap((name) => areas[name]), ...soak])];
}

function splitWhile(words, test) {
  const end = words.findIndex((word) => !test(word));
  return end === -1 ? [words, []] : [words.slice(0, end), words.slice(end)];
}
