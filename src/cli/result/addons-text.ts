import type { AddonHealth } from '../../addons/health.ts';
import { table } from '../style.ts';

/** A row for each add-on, then what is wrong with any of them. */
export function addonsText(addons: readonly AddonHealth[], columns: number): string {
  if (addons.length === 0) return 'No add-ons. Enable or list them under spec.addons in the cluster file.';
  const hasNotes = addons.some(({ note }) => note !== undefined);
  const header = ['NAME', 'SOURCE', 'OBJECTS', 'STATE', ...(hasNotes ? ['NOTE'] : [])];
  const rows = addons.map(({ name, source, chart, objects, state, note = '' }) =>
    [name, chart ? `chart ${chart}` : source, String(objects), state, note].slice(0, header.length),
  );
  const problems = addons.flatMap(({ name, problem, next }) =>
    problem === undefined ? [] : [`${name}: ${problem}`, ...(next === undefined ? [] : [`  next: ${next}`])],
  );
  return [table([header, ...rows], columns), ...(problems.length === 0 ? [] : ['', ...problems])].join('\n');
}

/** One line for `status`, which lists the problems separately. */
export const addonsLine = (addons: readonly AddonHealth[] = []): string[] =>
  addons.length === 0 ? [] : [`Add-ons: ${addons.map(({ name, state }) => `${name} (${state})`).join(', ')}`];
