import type { Playbook } from '../src/engine/phase.ts';
import type { Context } from '../src/phases/context/context.ts';
import type { CheckTools } from '../src/checks/tools.ts';
import { repair } from './repair.ts';

/**
 * Reissues certificates early. The current ones count as drift and are repaired with all other drift. Cluster file changes are left to
 * apply.
 */
export const renew: Playbook<Context, CheckTools> = { ...repair, verb: 'certs renew' };
