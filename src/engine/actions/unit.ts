import { sh } from '../../base/quote.ts';
import { scriptOf } from '../../base/scripts.ts';
import { NEVER, WANTS } from '../state.ts';
import type { UnitAction } from '../step.ts';
import type { Kind } from './action.ts';

export const unit: Kind<UnitAction> = {
  reason({ name, path, digest, running = true, readEdited }, state) {
    const found = state.units[name];
    if (found?.masked) return 'is masked';
    if (!found?.loaded) return 'new';
    if (!found.enabled) return 'not enabled';
    if (running && found.active !== 'active') return `is ${found.active}`;
    if (running && found.digest !== digest) return 'runs with other settings';
    if (running && readEdited) return `was started with an edited ${readEdited.join(', ')}`;
    if (running && found.replaced) return 'runs a program that was replaced';
    if (found.path !== undefined && found.path !== path) return `systemd has read ${found.path}`;
    if (found.needsReload) return 'systemd has not read the changed unit';
    return undefined;
  },
  functions: () => scriptOf('engine/unit', { WANTS }),
  shell: ({ name, path, digest, running = true, creates = [], clients = [], readEdited }) =>
    sh`claim ${creates}\n` +
    creates.map((made) => sh`own ${made}\n`).join('') +
    sh`s_unit ${name} ${path} ${clients}\n` +
    (running ? sh`s_restart ${name} ${readEdited ? NEVER : digest} ${clients}\n` : ''),
};
