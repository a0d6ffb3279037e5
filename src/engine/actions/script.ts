import { sh } from '../../base/quote.ts';
import { andMore } from '../../base/words.ts';
import type { ScriptAction } from '../step.ts';
import type { Kind } from './action.ts';

/** The most missing lines that a reason lists: one new label adds a line for each of hundreds of nodes. */
const NAMED = 5;

export const script: Kind<ScriptAction> = {
  reason({ done }, state) {
    if (!done) return 'to be done';
    const found = new Set((state.probes[done.probe] ?? '').split('\n'));
    const absent = done.lines.filter((line) => !found.has(line));
    if (absent.length === 0) return undefined;
    const named = absent.filter((line) => line.split(' ')[0] !== done.stamp);
    return named.length === 0 || absent.length === done.lines.length ? 'not done' : `missing: ${andMore(named, NAMED)}`;
  },
  shell: ({ script, each }) => (each === undefined ? '' : sh`set -- ${each}\n`) + script,
};
