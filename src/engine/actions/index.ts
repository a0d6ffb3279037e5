import type { Shell } from '../../base/quote.ts';
import type { Action } from '../step.ts';
import type { HostState } from '../state.ts';
import type { Kind } from './action.ts';
import { artifact } from './artifact.ts';
import { directory } from './directory.ts';
import { file } from './file.ts';
import { link } from './link.ts';
import { packages } from './package.ts';
import { script } from './script.ts';
import { sysctl } from './sysctl.ts';
import { unit } from './unit.ts';
import { user } from './user.ts';
import { wait } from './wait.ts';

const local: Kind<Extract<Action, { kind: 'local' }>> = {
  reason: ({ done }) => (done === undefined ? 'to be done' : done ? undefined : 'not done'),
  shell: () => {
    throw new Error('local work has no shell text');
  },
};

const kinds: { [K in Action['kind']]: Kind<Extract<Action, { kind: K }>> } = {
  directory,
  file,
  link,
  user,
  sysctl,
  package: packages,
  artefact: artifact,
  unit,
  script,
  wait,
  local,
};

export function reasonFor(action: Action, state: HostState): string | undefined {
  return (kinds[action.kind] as Kind<Action>).reason(action, state);
}

/** The functions that these actions call, each once. */
export function functionsFor(actions: readonly Action[]): Shell[] {
  return [...new Set(actions.flatMap(({ kind }) => kinds[kind].functions ?? []))].map((functions) => functions());
}

export const claimsOf = (action: Action): readonly string[] | undefined => (kinds[action.kind] as Kind<Action>).claims?.(action);

export function shellFor(action: Action, bytes: readonly Buffer[]): Shell {
  return (kinds[action.kind] as Kind<Action>).shell(action, bytes);
}
