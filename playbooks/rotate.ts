import type { Playbook } from '../src/engine/phase.ts';
import type { Context } from '../src/phases/context/context.ts';
import { rotation } from '../src/phases/rotation.ts';
import type { CheckTools } from '../src/checks/tools.ts';
import { apply } from './apply.ts';

/** Runs one stage of a CA and key rotation. Hosts receive the new files from the state directory as in any apply. */
export const rotate: Playbook<Context, CheckTools> = { ...apply, verb: 'rotate', phases: [rotation, ...apply.phases] };
